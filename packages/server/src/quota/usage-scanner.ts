/**
 * Adds up the keys and bytes below a prefix by directory, like `du`. It reads only the key index, in slices between which the
 * member keeps serving, so a write during the scan may or may not be counted.
 *
 * Bounds: memory is proportional to the row limit, however many directories there are. One scan runs at a time.
 */
import { etcdError, type quotapb } from "@etcd-ts/proto";
import { compareBytes } from "../lib/bytes.ts";
import { hasPrefix, prefixRange } from "../lib/prefix.ts";
import { Semaphore } from "../lib/semaphore.ts";
import { endOfTurn } from "../lib/wait.ts";
import type { MvccStore } from "../mvcc/index.ts";
import type { Clock } from "../ports/index.ts";

/** The prefix to scan, and how to group its keys. */
export interface UsageQuery {
  readonly prefix: Uint8Array;
  /** Levels of directories below the prefix; a directory's figures include its subdirectories. */
  readonly depth: number;
  /** The byte that ends a directory name. Default: `/`. */
  readonly separator?: number | undefined;
  /** Maximum number of rows. Default: 1,000. */
  readonly limit?: number | undefined;
  /** The scan rejects once this returns false. */
  readonly isWanted?: () => boolean;
}

/** The total, the largest directories (largest first), and the number of the others. */
export interface UsageReport {
  readonly total: quotapb.PrefixUsage;
  readonly rows: quotapb.PrefixUsage[];
  readonly omitted: number;
}

/** A slice ends after this time, which is checked every `batchKeys` keys, or after `sliceBatchesMax` checks. */
const sliceMs = 2;
const batchKeys = 512;
const sliceBatchesMax = 64;

/** Runs the usage scans of one member. */
export class UsageScanner {
  readonly #store: Pick<MvccStore, "scanSizes">;
  readonly #clock: Pick<Clock, "nowMs" | "endOfTurn">;
  readonly #turns = new Semaphore({
    runningMax: 1,
    waitingMax: 256,
    tooMany: () => etcdError("requestTooManyRequests"),
  });

  constructor(store: Pick<MvccStore, "scanSizes">, clock: Pick<Clock, "nowMs" | "endOfTurn">) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Resolves with the usage of a prefix. Rejects if too many scans are waiting. */
  scan(query: UsageQuery): Promise<UsageReport> {
    return this.#turns.run(async () => {
      const totals = new DirectoryTotals(query);
      const range = prefixRange(query.prefix);
      for (let start: Uint8Array | undefined = range.start; start !== undefined; await endOfTurn(this.#clock)) {
        if (query.isWanted?.() === false) throw etcdError("canceled");
        const dueMs = this.#clock.nowMs() + sliceMs;
        for (let left = sliceBatchesMax; start !== undefined && left > 0 && this.#clock.nowMs() < dueMs; left--)
          start = this.#store.scanSizes({ interval: { start, end: range.end }, keysMax: batchKeys }, totals.add);
      }
      return totals.finish();
    });
  }
}

/** Takes keys in order. The keys of a directory are adjacent, so only the directories of the current key are open. */
class DirectoryTotals {
  readonly #depth: number;
  readonly #separator: number;
  readonly #limit: number;
  /** The queried prefix, then the directories of the last key. Each is added to its parent when it is closed. */
  readonly #open: quotapb.PrefixUsage[];
  #largest: quotapb.PrefixUsage[] = [];
  /** Once `#largest` has been cut to the limit: the size of its smallest row. */
  #cutoffBytes = -1;
  #count = 0;

  constructor({ prefix, depth, separator = 0x2f, limit = 1000 }: UsageQuery) {
    this.#depth = depth;
    this.#separator = separator;
    this.#limit = limit;
    this.#open = [emptyRow(prefix)];
  }

  readonly add = (key: Uint8Array, liveBytes: number, historyBytes: number): void => {
    const open = this.#open;
    while (open.length > 1 && !hasPrefix(key, open[open.length - 1]!.prefix)) this.#close();
    let row = open[open.length - 1]!;
    // A separator right after the queried prefix does not end a directory: in "/a/b", the first one is "/a/".
    for (
      let at = row.prefix.length + (open.length === 1 ? 1 : 0);
      at < key.length && open.length <= this.#depth;
      at++
    ) {
      if (key[at] !== this.#separator) continue;
      row = emptyRow(key.slice(0, at + 1));
      open.push(row);
    }
    if (liveBytes > 0) row.keys++;
    row.liveBytes += liveBytes;
    row.historyBytes += historyBytes;
  };

  finish(): UsageReport {
    while (this.#open.length > 1) this.#close();
    this.#cut();
    return { total: this.#open[0]!, rows: this.#largest, omitted: this.#count - this.#largest.length };
  }

  #close(): void {
    const row = this.#open.pop()!;
    const parent = this.#open[this.#open.length - 1]!;
    parent.keys += row.keys;
    parent.liveBytes += row.liveBytes;
    parent.historyBytes += row.historyBytes;
    this.#count++;
    if (sizeOf(row) > this.#cutoffBytes && this.#largest.push(row) >= 2 * this.#limit) this.#cut();
  }

  #cut(): void {
    this.#largest.sort((a, b) => sizeOf(b) - sizeOf(a) || compareBytes(a.prefix, b.prefix));
    if (this.#largest.length <= this.#limit) return;
    this.#largest.length = this.#limit;
    this.#cutoffBytes = sizeOf(this.#largest.at(-1)!);
  }
}

function emptyRow(prefix: Uint8Array): quotapb.PrefixUsage {
  return { prefix, keys: 0, liveBytes: 0, historyBytes: 0 };
}

function sizeOf({ liveBytes, historyBytes }: quotapb.PrefixUsage): number {
  return liveBytes + historyBytes;
}
