/**
 * A range read in slices at one revision. `next` does a bounded amount of work and returns the key-values found so far;
 * `visit` does the same without copies. An open cursor blocks the compaction of its revision, so read it to the end or
 * close it. `version-sources.ts` orders the versions; this file loads their records, and applies the filter and the
 * limit.
 */
import { KeyValue, withoutValue } from "@etcd-ts/proto";
import type { Clock, LocatedRecord, SharedStore } from "../../../ports/index.ts";
import type { KeyIndex, Revision } from "../key-index/key-index.ts";
import type { Pins } from "../maintenance/pins.ts";
import type { Records } from "../records/records.ts";
import { KeyScan } from "./key-scan.ts";
import type { RangePlan } from "./range-plan.ts";
import { type SliceBudget, SliceWork } from "./slice-work.ts";
import {
  ascendingVersions,
  descendingVersions,
  sortedVersions,
  type VersionSource,
  type Versions,
} from "./version-sources.ts";

/** The parts of a store that a range is read from. */
export interface RangeSource {
  readonly index: KeyIndex;
  readonly records: Records;
  /** The clock that limits the duration of a slice. Without it, slices have no time limit. */
  readonly clock?: Clock;
  /** Protects the revision from compaction. It is needed only if the cursor stays open beyond the current turn. */
  readonly pins?: Pins;
}

export type { SliceBudget };

/** A budget without limits, which reads the whole range at once. */
export const wholeRange: SliceBudget = { bytesMax: Number.POSITIVE_INFINITY, keysMax: Number.POSITIVE_INFINITY };

/** A cursor that reads a range in slices at one revision. Read it to the end or close it. */
export class RangeCursor {
  readonly #records: Records;
  readonly #plan: RangePlan;
  readonly #onClose: () => void;
  readonly #unpin: (() => void) | undefined;
  readonly #scan: KeyScan;
  readonly #work: SliceWork;
  #source: VersionSource;
  /** The source's latest batch of versions. Those from `#at` on are unread. */
  #versions: Versions = [];
  #at = 0;
  /** Whether `#versions` is the last batch from the source. */
  #isLast: boolean;
  #answered = 0;
  #isClosed = false;
  /** Whether the limit excluded some keys; final once `done` is true. */
  more: boolean;
  /** Called repeatedly while a compaction waits for this cursor, with the time since the compaction was requested. */
  onCompactionWait: ((waitedMs: number) => void) | undefined = undefined;

  /** `onClose` is called once, when the cursor is closed or `next` has reached the end. */
  constructor({ index, records, clock, pins }: RangeSource, plan: RangePlan, onClose: () => void) {
    this.#records = records;
    this.#work = new SliceWork(clock);
    this.#plan = plan;
    this.#onClose = onClose;
    this.#scan = new KeyScan(index, plan);
    this.#source = this.#openSource();
    this.#isLast = this.#scan.done;
    this.more = this.#scan.skipsKeys;
    this.#unpin = pins?.pin(plan.revision, (waitedMs) => this.onCompactionWait?.(waitedMs));
  }

  /** The store's revision when the range was opened, which the header of the response carries. */
  get headerRevision(): number {
    return this.#plan.current;
  }

  /** True when every key-value has been returned; `count` and `more` are then final. */
  get done(): boolean {
    return this.#isLast && this.#at === this.#versions.length;
  }

  /** The number of keys in the interval, ignoring filters and limit. */
  get count(): number {
    return this.#scan.count;
  }

  /**
   * The number of keys known so far to be in the interval, up to the limit. For a read at an earlier revision, it may
   * still grow.
   */
  get expectedCount(): number {
    return Math.min(this.#scan.count, this.#plan.limit);
  }

  /**
   * Returns the next encoded key-values; the result may be empty even if more follow. Reaching the end closes the
   * cursor.
   */
  next(budget: SliceBudget): Uint8Array[] {
    const found: Uint8Array[] = [];
    const read = (revision: Revision) => this.#records.oneOfMany(revision);
    if (this.#plan.keysOnly) this.visit(budget, (kv) => found.push(kv));
    else this.#read(budget, { read, emit: (record) => found.push(record) });
    if (this.done) this.close();
    return found;
  }

  /**
   * Calls `visit` for each of the next key-values, within `budget`. Each key-value is valid only during its call.
   * Reaching the end does not close the cursor.
   */
  visit(budget: SliceBudget, visit: (kv: Uint8Array) => void): void {
    const emit = this.#plan.keysOnly ? (record: Uint8Array) => visit(keyPart(record)) : visit;
    this.#read(budget, { read: (revision) => this.#records.peek(revision), emit });
  }

  /**
   * Whether `locate` may be used. That needs a store with a file, and a range in key order without filters or
   * `keysOnly`.
   */
  get isLocatable(): boolean {
    const { keep, order, keysOnly } = this.#plan;
    return this.#records.sharing !== undefined && keep === undefined && order === undefined && !keysOnly;
  }

  /**
   * Like `next`, but for a record that is not in memory, it returns the backend key instead of the record. Reaching the
   * end does not close the cursor.
   */
  locate(budget: SliceBudget): LocatedRecord[] {
    const found: LocatedRecord[] = [];
    this.#read(budget, { read: (revision) => this.#records.locate(revision), emit: (one) => found.push(one) });
    return found;
  }

  /** Opens the store's file for another thread, which can then read the records whose keys `locate` returned. */
  share(): SharedStore {
    return this.#records.sharing!.open();
  }

  /** Restarts from the beginning, to return the same key-values again. An earlier sort is reused. */
  rewind(): void {
    this.#at = 0;
    this.#answered = 0;
    this.more = this.#scan.skipsKeys;
    const { descending, order } = this.#plan;
    if (this.#isLast && (descending || order !== undefined)) return;
    this.#scan.restart();
    this.#source = this.#openSource();
    this.#versions = [];
    this.#isLast = this.#scan.done;
  }

  /** Unblocks compaction and discards the unread results. The cursor cannot be read afterwards. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (!this.done) {
      this.#source.return([]);
      this.#versions = [];
      this.#at = 0;
    }
    this.#unpin?.();
    this.#onClose();
  }

  #openSource(): VersionSource {
    const { descending, order, keep, limit } = this.#plan;
    if (order !== undefined)
      return sortedVersions(this.#scan, this.#work, { records: this.#records, order, keep, limit });
    return descending ? descendingVersions(this.#scan, this.#work) : ascendingVersions(this.#scan, this.#work);
  }

  #read<Found extends LocatedRecord>(
    budget: SliceBudget,
    { read, emit }: { read: (revision: Revision) => Found; emit: (record: Found) => void },
  ): void {
    if (this.#isClosed) return;
    const work = this.#work;
    work.begin(budget);
    if (this.#at === this.#versions.length && !this.#isLast) {
      const { value, done } = this.#source.next();
      this.#versions = value ?? [];
      this.#at = 0;
      this.#isLast = done === true;
    }
    const { limit, order } = this.#plan;
    // Sorted versions have been filtered already.
    const keep = order === undefined ? this.#plan.keep : undefined;
    while (this.#at < this.#versions.length && !work.isSpent) {
      if (this.#answered === limit && keep === undefined) return this.#cutOff();
      const record = read(this.#versions.at(this.#at++)!);
      work.spend("storedAt" in record ? 0 : record.length);
      if (keep !== undefined && !keep(KeyValue.decode(record as Uint8Array))) continue;
      if (this.#answered === limit) return this.#cutOff();
      this.#answered++;
      emit(record);
    }
  }

  /**
   * Stops returning key-values, because the limit is reached. The scan continues only if it must still count the
   * remaining keys.
   */
  #cutOff(): void {
    this.more = true;
    this.#at = this.#versions.length;
    this.#scan.stop();
    this.#isLast ||= this.#scan.done;
  }
}

/** Returns a copy of an encoded KeyValue without its value. The copy shares no memory with `record`. */
function keyPart(record: Uint8Array): Uint8Array {
  const part = withoutValue(record);
  return part === record ? record.slice() : part;
}
