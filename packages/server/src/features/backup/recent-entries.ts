/**
 * The applied entries that are not known to be archived, and when they were applied. Every member keeps them, so that
 * any member can continue the archive. The oldest entries are dropped at a size limit; their timestamps stay, in case
 * they are reread from the log.
 *
 * Entries are copied into blocks of bytes. As objects they would take twice the memory, and outlive V8's young
 * generation.
 */

import type { Entry } from "@etcd-ts/raft";
import { assert, required } from "../../lib/assert.ts";
import { type EntryBuffer, entryHeaderBytes, readEntries, type Stamp, writeEntry } from "./archive/index.ts";

/** Limits of `RecentEntries`; simulations use small ones. */
export interface RecentLimits {
  readonly bytesMax: number;
  readonly stampsMax: number;
}

/** Consecutive encoded entries, in the first `usedBytes` of the buffer. */
interface Block extends EntryBuffer {
  readonly firstIndex: number;
  usedBytes: number;
}

/** The number of blocks into which `bytesMax` is divided. A large entry gets a block of exactly its own size. */
const blocksMax = 64;

/** A bounded queue of consecutive entries. */
export class RecentEntries {
  readonly #limits: RecentLimits;
  readonly #blocks: Block[] = [];
  #stamps: Stamp[] = [];
  #bytes = 0;
  #lastIndex = 0;
  #isComplete = true;
  /** The index of the first entry that the oldest timestamp covers. */
  #stampedFrom = 0;
  /**
   * The index of the last entry that the member skipped by installing a snapshot; 0 if it has skipped none since its
   * start.
   */
  #lastSkippedIndex = 0;

  constructor(limits: RecentLimits) {
    this.#limits = limits;
  }

  /** The index of the oldest buffered entry; `lastIndex + 1` if none is. */
  get firstIndex(): number {
    return this.#blocks[0]?.firstIndex ?? this.#lastIndex + 1;
  }

  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** Whether half of the size limit is used, so that an upload should not wait for the interval. */
  get isHalfFull(): boolean {
    return 2 * this.#bytes >= this.#limits.bytesMax;
  }

  /** Whether every entry from index 1 on was added, and none was removed by `dropBefore`. */
  get hasSeenAll(): boolean {
    return this.#isComplete && this.#stampedFrom === 0;
  }

  /**
   * Appends a batch whose last entry has the index of `stamp`. If there is a gap before the batch, all earlier entries
   * are dropped.
   */
  add(entries: readonly Entry[], stamp: Stamp): void {
    const firstIndex = stamp.index + 1 - entries.length;
    assert(entries[0]?.index === firstIndex, "a batch is consecutive, and ends at its stamp");

    if (firstIndex !== this.#lastIndex + 1) {
      while (this.#blocks.length > 0) this.#dropBlock();
      this.#isComplete = false;
      if (this.#lastIndex > 0) this.#lastSkippedIndex = firstIndex - 1;
    }

    for (const entry of entries) {
      const block = this.#blockFor(entry);
      block.usedBytes = writeEntry(block, block.usedBytes, entry);
    }

    this.#lastIndex = stamp.index;
    const previous = this.#stamps.at(-1);
    if (previous?.timeMs === stamp.timeMs && previous.isLate === stamp.isLate) this.#stamps.pop();
    this.#stamps.push(stamp);
    while (this.#bytes > this.#limits.bytesMax) this.#dropBlock();
    if (this.#stamps.length > this.#limits.stampsMax) this.#thinStamps();
  }

  /**
   * Returns whether the member has skipped an entry after `index` by installing a snapshot, so that its log lacks that
   * entry.
   */
  hasSkippedAfter(index: number): boolean {
    return this.#lastSkippedIndex > index;
  }

  /** Removes the timestamps before `index`, and the blocks that end before it. */
  dropBefore(index: number): void {
    while ((this.#blocks[1]?.firstIndex ?? Number.POSITIVE_INFINITY) <= index) this.#dropBlock();
    const lastDropped = this.#stamps.splice(0, Math.min(this.#stampPosition(index), this.#stamps.length - 1)).at(-1);
    if (lastDropped !== undefined) this.#stampedFrom = lastDropped.index + 1;
  }

  /**
   * Returns the entries from `index` on, at least one and up to about `bytesMax`; none if entry `index` is not
   * buffered.
   */
  from(index: number, bytesMax: number): Entry[] {
    const first = this.#blocks.findLastIndex(({ firstIndex }) => firstIndex <= index);
    const found: Entry[] = [];
    let foundBytes = 0;
    for (const { bytes, usedBytes, firstIndex } of first < 0 ? [] : this.#blocks.slice(first)) {
      const entries = required(readEntries(bytes.subarray(0, usedBytes), firstIndex), "a block holds whole entries");
      for (const entry of entries) {
        if (entry.index < index) continue;
        found.push(entry);
        foundBytes += entryHeaderBytes + entry.data.length;
        if (foundBytes >= bytesMax) return found;
      }
    }

    return found;
  }

  /** Returns the timestamp that covers entry `index`; undefined if that entry is not applied yet. */
  stampOf(index: number): Stamp | undefined {
    return this.#stamps[this.#stampPosition(index)];
  }

  /** Returns the timestamps of a range of applied entries. The last timestamp has the index `lastIndex`. */
  stampsOf(firstIndex: number, lastIndex: number): Stamp[] {
    const stamps = this.#stamps.slice(this.#stampPosition(firstIndex), this.#stampPosition(lastIndex) + 1);
    const first = required(stamps[0], "every applied entry has a stamp");
    if (firstIndex < this.#stampedFrom) stamps[0] = { ...first, isLate: true };

    const last = stamps.at(-1) ?? first;
    return last.index === lastIndex ? stamps : stamps.with(-1, { ...last, index: lastIndex, revision: 0 });
  }

  #stampPosition(index: number): number {
    let low = 0;
    let high = this.#stamps.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#stamps[middle]!.index < index) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the last block if it has room for the entry, or else appends one. */
  #blockFor({ index, data }: Entry): Block {
    const entryBytes = entryHeaderBytes + data.length;
    const last = this.#blocks[this.#blocks.length - 1];
    if (last !== undefined && last.usedBytes + entryBytes <= last.bytes.length) return last;

    const blockBytes = Math.floor(this.#limits.bytesMax / blocksMax);
    // Give a large entry a block of exactly its size, because a block for several large entries would often stay half
    // empty.
    const bytes = new Uint8Array(entryBytes > blockBytes / 4 ? entryBytes : blockBytes);
    const block = { bytes, view: new DataView(bytes.buffer), firstIndex: index, usedBytes: 0 };
    this.#blocks.push(block);
    this.#bytes += bytes.length;
    return block;
  }

  #dropBlock(): void {
    this.#bytes -= required(this.#blocks.shift(), "the counted bytes belong to blocks").bytes.length;
  }

  /** Merges the older half of the timestamps in pairs. Their entries then have only an upper bound for their time. */
  #thinStamps(): void {
    const older = this.#stamps.splice(0, 2 * Math.ceil(this.#stamps.length / 4));
    const merged = older.filter((_, at) => at % 2 === 1).map((stamp) => ({ ...stamp, isLate: true }));
    this.#stamps = merged.concat(this.#stamps);
  }
}
