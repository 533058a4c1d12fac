/**
 * Tracks the remaining budget for reading one slice of a range. The byte and key limits bound a slice whose records are
 * in the page cache. The time limit bounds a slice whose records are not, because each record then blocks the event
 * loop for a disk read.
 */
import type { Clock } from "../../../ports/index.ts";

const sliceMsMax = 5;
const recordsPerClockRead = 4;

/** The bounds of one slice of work. */
export interface SliceBudget {
  /** Limit on the total size of the records to read, in bytes. The last record may exceed it. */
  readonly bytesMax: number;
  /** The approximate maximum number of keys to scan. */
  readonly keysMax: number;
}

/** Tracks the remaining budget of the current slice. A `VersionSource` reads it again after each yield. */
export class SliceWork {
  /** The approximate maximum number of keys to examine, or of items to sort, in the current slice. */
  keysMax = 0;
  readonly #clock: Clock | undefined;
  #bytesLeft = 0;
  #records = 0;
  #endMs = 0;

  /** Without a clock, slices have no time limit. */
  constructor(clock: Clock | undefined) {
    this.#clock = clock;
  }

  get isSpent(): boolean {
    return this.#bytesLeft <= 0;
  }

  /** Resets the budget for the next slice. A slice without a byte limit has no time limit either. */
  begin({ bytesMax, keysMax }: SliceBudget): void {
    this.keysMax = keysMax;
    this.#bytesLeft = bytesMax;
    this.#records = 0;
    this.#endMs = Number.isFinite(bytesMax) ? (this.#clock?.nowMs() ?? 0) + sliceMsMax : Number.POSITIVE_INFINITY;
  }

  /**
   * Deducts a record's size from the budget. Once the slice's time limit has passed, the whole budget counts as spent.
   */
  spend(bytes: number): void {
    this.#bytesLeft -= bytes;
    if (++this.#records % recordsPerClockRead === 0 && (this.#clock?.nowMs() ?? 0) > this.#endMs) this.#bytesLeft = 0;
  }
}
