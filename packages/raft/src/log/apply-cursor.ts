// Tracks which entries were given to the application, and which it has applied. The total size of the entries that are
// given out but not yet applied is limited across all Readys, so that a slow application is not flooded. Invariant:
// applied <= applying <= the log's commit index.

/** Tracks applied entries, and limits how many are handed to the application at once. */
export class ApplyCursor {
  readonly #limitBytes: number;
  #outstandingBytes = 0;
  applying: number;
  applied: number;
  /** True when no more entries are returned until earlier ones are reported as applied. */
  paused = false;

  constructor(applied: number, limitBytes: number) {
    this.#limitBytes = limitBytes;
    this.applying = applied;
    this.applied = applied;
  }

  /** Whether a size limit is set. Without one, callers do not compute entry sizes. */
  get limited(): boolean {
    return this.#limitBytes !== Number.POSITIVE_INFINITY;
  }

  get limitBytes(): number {
    return this.#limitBytes;
  }

  /** Number of bytes of entries that may still be handed to the application. It is positive unless `paused` is set. */
  get roomBytes(): number {
    return this.#limitBytes - this.#outstandingBytes;
  }

  /**
   * Records that the entries up to `index` were given to the application. `more` means that further committed entries
   * did not fit.
   */
  accept(index: number, { sizeBytes, more }: { sizeBytes: number; more: boolean }): void {
    this.applying = index;
    this.#outstandingBytes += sizeBytes;
    this.paused = this.#outstandingBytes >= this.#limitBytes || more;
  }

  /** Records that everything up to an index was applied. */
  confirm(index: number, sizeBytes: number): void {
    this.applied = index;
    this.applying = Math.max(this.applying, index);
    this.#outstandingBytes = Math.max(0, this.#outstandingBytes - sizeBytes);
    this.paused = this.#outstandingBytes >= this.#limitBytes;
  }
}
