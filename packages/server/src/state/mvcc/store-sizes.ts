/** The sizes of a store's keys and history. All come from the key index, so no record is read. */
import type { Slices } from "../../lib/slices.ts";
import { type Excess, historyCost, liveCost, revisionFreeing } from "./key-index/history-cost.ts";
import type { KeyIndex } from "./key-index/key-index.ts";
import { liveBytesIn, scanSizes, type VisitSizes } from "./key-index/key-sizes.ts";
import type { KeyInterval } from "./key-interval.ts";

/** The most that partly filled pages enlarge records. Space beyond that belongs to other data, such as v2 keys. */
const pageOverheadMax = 3;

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

  /** The estimated size of the records of all keys and their history, before compression. */
  get recordBytes(): number {
    return historyCost(this.#index, "store") + liveCost(this.#index);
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
    const scale = usedBytes / Math.max(1, this.recordBytes);
    return Math.round(history * Math.min(scale, pageOverheadMax));
  }

  /** Searches for the revision to compact to: see `revisionFreeing`. */
  revisionFreeing(excess: Excess, current: number): Slices<number | undefined> {
    return revisionFreeing(this.#index, excess, current);
  }
}
