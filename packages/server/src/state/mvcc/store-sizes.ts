/** The sizes of a store's keys and history. All come from the key index, so no record is read. */
import type { Slices } from "../../lib/slices.ts";
import { type Excess, historyCost, liveCost, revisionFreeing } from "./key-index/history-cost.ts";
import type { KeyIndex } from "./key-index/key-index.ts";
import { liveBytesIn, scanSizes, type VisitSizes } from "./key-index/key-sizes.ts";
import type { KeyInterval } from "./key-interval.ts";

/** The most that partly filled pages enlarge records. Space beyond that belongs to other data, such as v2 keys. */
const pageOverheadMax = 3;
const boltPageBytes = 4096;

/** Estimates for the parts of a bbolt file. Holes are what compactions leave between the current records. */
export interface BoltSizes {
  readonly currentBytes: number;
  readonly historyBytes: number;
  readonly holeBytesMax: number;
}

/** Measures one key index. Do not keep it, because a snapshot replaces the store's index. */
export class StoreSizes {
  readonly #index: KeyIndex;

  constructor(index: KeyIndex) {
    this.#index = index;
  }

  /** Returns the total size in bytes of the current keys and values in an interval. */
  liveBytesIn(interval: KeyInterval): number {
    return liveBytesIn(this.#index, interval);
  }

  /**
   * Calls `visit` with the sizes of each key in an interval, including deleted keys, and stops after about `keysMax`
   * keys. Returns the key to resume from, or undefined at the end.
   */
  scan(slice: { interval: KeyInterval; keysMax: number }, visit: VisitSizes): Uint8Array | undefined {
    return scanSizes(this.#index, slice, visit);
  }

  /**
   * The space that the same keys can take in the database of Go etcd, which neither compresses nor defragments by
   * itself. Its real size cannot be read over the peer protocol.
   */
  get inBolt(): BoltSizes {
    const { liveCount, changeCount } = this.#index;
    const { currentBytes } = this;
    return {
      currentBytes: packedBoltBytes(currentBytes, liveCount),
      historyBytes: packedBoltBytes(historyCost(this.#index, "store"), changeCount - liveCount),
      // bbolt merges a page only if it has one record, or is less than a quarter full.
      holeBytesMax: Math.min(3 * currentBytes, (boltPageBytes / 2) * liveCount),
    };
  }

  /** The estimated size of the records of the current keys, before compression. */
  get currentBytes(): number {
    return liveCost(this.#index);
  }

  /** The estimated memory that the history takes in the key index. */
  get historyMemoryBytes(): number {
    return historyCost(this.#index, "memory");
  }

  /** Estimates how many of the `usedBytes` that the backend's records take are history. */
  historyBytesOf(usedBytes: number): number {
    const history = historyCost(this.#index, "store");
    const scale = usedBytes / Math.max(1, history + this.currentBytes);
    return Math.round(history * Math.min(scale, pageOverheadMax));
  }

  /** Searches for the revision to compact to: see `revisionFreeing`. */
  revisionFreeing(excess: Excess, current: number): Slices<number | undefined> {
    return revisionFreeing(this.#index, excess, current);
  }
}

/**
 * Returns the most that records of mixed sizes take when written. etcd fills a page to 90 %, with whole records
 * and at least two, so those of half a page waste the most.
 */
function packedBoltBytes(bytes: number, count: number): number {
  if (bytes === 0 || count === 0) return 0;

  const halfPages = bytes / count / (boltPageBytes / 2);
  return Math.round(bytes * (1 / 0.9 + Math.min(halfPages, 1 / halfPages)));
}
