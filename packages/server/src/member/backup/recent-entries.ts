/**
 * The applied entries that are not known to be archived, and when they were applied. Every member keeps them, so that any member can
 * continue the archive. The oldest entries are dropped at a size limit; their timestamps stay, in case they are reread from the log.
 */
import type { Entry } from "@etcd-ts/raft";
import type { Stamp } from "../../archive/index.ts";

/** Limits of `RecentEntries`; simulations use small ones. */
export interface RecentLimits {
  readonly bytesMax: number;
  readonly stampsMax: number;
}

/** The memory that an entry takes in addition to its data. */
const entryOverheadBytes = 200;

/** A bounded queue of consecutive entries. */
export class RecentEntries {
  readonly #limits: RecentLimits;
  readonly #entries: Entry[] = [];
  #stamps: Stamp[] = [];
  #bytes = 0;
  #lastIndex = 0;
  #isComplete = true;
  /** The index of the first entry that the oldest timestamp covers. */
  #stampedFrom = 0;

  constructor(limits: RecentLimits) {
    this.#limits = limits;
  }

  /** The index of the oldest buffered entry; `lastIndex + 1` if none is. */
  get firstIndex(): number {
    return this.#lastIndex + 1 - this.#entries.length;
  }

  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** Whether every entry from index 1 on was added, and none was removed by `dropBefore`. */
  get hasSeenAll(): boolean {
    return this.#isComplete && this.#stampedFrom === 0;
  }

  /** Appends a batch whose last entry has the index of `stamp`. If it does not follow the previous batch, that one is dropped. */
  add(entries: readonly Entry[], stamp: Stamp): void {
    if (entries[0]!.index !== this.#lastIndex + 1) {
      this.#drop(this.#entries.length);
      this.#isComplete = false;
    }
    for (const entry of entries) {
      this.#entries.push(entry);
      this.#bytes += entry.data.length + entryOverheadBytes;
    }
    this.#lastIndex = stamp.index;
    const previous = this.#stamps.at(-1);
    if (previous?.timeMs === stamp.timeMs && previous.isLate === stamp.isLate) this.#stamps.pop();
    this.#stamps.push(stamp);
    while (this.#bytes > this.#limits.bytesMax) this.#drop(Math.ceil(this.#entries.length / 8));
    if (this.#stamps.length > this.#limits.stampsMax) this.#thinStamps();
  }

  /** Removes the entries before `index`. */
  dropBefore(index: number): void {
    this.#drop(Math.min(index - this.firstIndex, this.#entries.length));
    const dropped = this.#stamps.splice(0, Math.min(this.#stampPosition(index), this.#stamps.length - 1));
    if (dropped.length > 0) this.#stampedFrom = dropped.at(-1)!.index + 1;
  }

  /** Returns the entries from `index` on, at least one and up to about `bytesMax`; none if entry `index` is not buffered. */
  from(index: number, bytesMax: number): Entry[] {
    const start = index - this.firstIndex;
    if (start < 0) return [];
    let end = start;
    for (let bytes = 0; end < this.#entries.length && bytes < bytesMax; end++) bytes += this.#entries[end]!.data.length;
    return this.#entries.slice(start, end);
  }

  /** Returns the timestamp that covers entry `index`; undefined if that entry is not applied yet. */
  stampOf(index: number): Stamp | undefined {
    return this.#stamps[this.#stampPosition(index)];
  }

  /** Returns the timestamps of a range of applied entries. The last one has the index `lastIndex`. */
  stampsOf(firstIndex: number, lastIndex: number): Stamp[] {
    const stamps = this.#stamps.slice(this.#stampPosition(firstIndex), this.#stampPosition(lastIndex) + 1);
    if (firstIndex < this.#stampedFrom) stamps[0] = { ...stamps[0]!, isLate: true };
    const last = stamps.at(-1)!;
    return last.index === lastIndex ? stamps : stamps.with(-1, { ...last, index: lastIndex, revision: 0 });
  }

  #stampPosition(index: number): number {
    let [low, high] = [0, this.#stamps.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#stamps[middle]!.index < index) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #drop(count: number): void {
    for (const { data } of this.#entries.splice(0, count)) this.#bytes -= data.length + entryOverheadBytes;
  }

  /** Merges the older half of the timestamps in pairs. Their entries then have only an upper bound for their time. */
  #thinStamps(): void {
    const older = this.#stamps.splice(0, 2 * Math.ceil(this.#stamps.length / 4));
    const merged = older.filter((_, at) => at % 2 === 1).map((stamp) => ({ ...stamp, isLate: true }));
    this.#stamps = merged.concat(this.#stamps);
  }
}
