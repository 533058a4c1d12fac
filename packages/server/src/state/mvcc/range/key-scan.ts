/**
 * Walks and counts the keys of a range at its revision, in key order and in slices. Every range starts with this walk,
 * regardless of its sort order.
 */
import type { KeyIndex, VisitVersion } from "../key-index/key-index.ts";
import type { RangePlan } from "./range-plan.ts";

/** Collects the versions that a scan finds. */
export interface VersionSink {
  push(...version: Parameters<VisitVersion>): void;
}

/** A scan of the keys in an interval, which can be restarted from the beginning. */
export class KeyScan {
  readonly #index: KeyIndex;
  readonly #plan: RangePlan;
  readonly #start: Uint8Array;
  /**
   * Whether the scan starts in the middle of the interval, because a descending range with a limit needs only the last
   * keys.
   */
  readonly skipsKeys: boolean;
  /** Number of keys in the interval; `undefined` until the index or a complete walk has counted them. */
  #count: number | undefined;
  #from: Uint8Array | undefined;
  #seen = 0;
  /** Maximum number of versions to collect in this walk. Any further keys are only counted. */
  #wanted = 0;

  constructor(index: KeyIndex, plan: RangePlan) {
    this.#index = index;
    this.#plan = plan;
    // At the current revision the index has the count without a scan. Read it now, before the store changes.
    if (plan.isIndexed) this.#count = index.count(plan.interval);
    const page = this.#startOfPage();
    this.skipsKeys = page !== undefined;
    this.#start = page ?? plan.interval.start;
    this.restart();
  }

  /** True when no keys remain to be scanned. */
  get done(): boolean {
    return this.#from === undefined;
  }

  /** The number of keys in the interval, ignoring filters and limit. It is final when the scan is done. */
  get count(): number {
    return this.#count ?? this.#seen;
  }

  /** Restarts at the first key, and keeps the count if it is already known. */
  restart(): void {
    if (this.#seen > 0 && this.done) this.#count ??= this.#seen;
    this.#from = this.#start;
    this.#seen = 0;
    this.#wanted = this.#plan.takeMax;
    if (this.#plan.countOnly) this.stop();
  }

  /** Stops reading versions. The rest of the walk only counts keys, if a count is needed. */
  stop(): void {
    this.#wanted = 0;
    if (this.#count !== undefined) this.#from = undefined;
  }

  /** Scans about `keysMax` keys and adds the versions found to a list. */
  take<List extends VersionSink>(keysMax: number, found: List): List {
    const { interval, revision } = this.#plan;
    const isCounted = this.#count !== undefined;
    const rest = { start: this.#from!, end: interval.end };
    this.#from = this.#index.scan(rest, { revision, keysMax }, (main, sub, leaf, slot) => {
      if (this.#seen++ < this.#wanted) found.push(main, sub, leaf, slot);
      return !isCounted || this.#seen < this.#wanted;
    });
    return found;
  }

  /**
   * Returns the smallest key that a descending range with a limit returns, or undefined if the whole interval must be
   * scanned.
   */
  #startOfPage(): Uint8Array | undefined {
    const { descending, countOnly, keep, limit, interval } = this.#plan;
    if (!descending || countOnly || keep !== undefined || this.#count === undefined || this.#count <= limit)
      return undefined;
    return this.#index.keyOfRank(this.#index.rank(interval.start) + this.#count - limit);
  }
}
