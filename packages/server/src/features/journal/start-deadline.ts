/** Decides when the start of an embedded server gives up on a failing database. */

/** The state of a start at one tick. */
export interface StartProgress {
  readonly nowMs: number;
  readonly appliedIndex: number;
  /** The time of the last failed database operation, if there was one. */
  readonly failedMs: number | undefined;
}

/**
 * A start fails once operations have been failing for `timeoutMs`, in which it has replayed nothing. Entries after
 * `replayIndex` do not count, because other servers can keep writing them while this one is unable to.
 */
export class StartDeadline {
  readonly #timeoutMs: number;
  readonly #replayIndex: number;
  #appliedIndex = 0;
  #progressMs = Number.NEGATIVE_INFINITY;
  #firstFailedMs: number | undefined;

  constructor({ timeoutMs, replayIndex }: { readonly timeoutMs: number; readonly replayIndex: number }) {
    this.#timeoutMs = timeoutMs;
    this.#replayIndex = replayIndex;
  }

  /** Returns whether the start must fail. Call it on every tick. */
  hasPassed({ nowMs, appliedIndex, failedMs }: StartProgress): boolean {
    const replayedIndex = Math.min(appliedIndex, this.#replayIndex);
    if (replayedIndex > this.#appliedIndex) {
      this.#appliedIndex = replayedIndex;
      this.#progressMs = nowMs;
      this.#firstFailedMs = undefined;
    }
    if (failedMs === undefined || failedMs < this.#progressMs) return false;

    this.#firstFailedMs ??= failedMs;
    return failedMs - this.#firstFailedMs >= this.#timeoutMs;
  }
}
