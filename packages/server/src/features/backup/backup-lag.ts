/**
 * Measures how long changes have waited to become restorable. It uses the monotonic clock, so that steps of the wall
 * clock have no effect.
 */
import type { Clock } from "../../ports/index.ts";

const resolutionMs = 50;
/**
 * The maximum length of `#marks`. Once it is reached, later changes get the time of the last mark, which overstates the
 * lag.
 */
const marksMax = 4_096;

/** Tracks when the entries that are not yet restorable were applied, to compute the backup's lag. */
export class BackupLag {
  readonly #clock: Clock;
  /** Apply times, oldest first. Each mark gives the time for the entries from its index up to the next mark. */
  readonly #marks: { readonly index: number; readonly atMs: number }[] = [];
  #lastIndex = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The age of the oldest change that is not restorable; 0 if there is none. */
  get ms(): number {
    const oldest = this.#marks[0];
    return oldest === undefined ? 0 : Math.max(1, this.#clock.nowMs() - oldest.atMs);
  }

  /** Records a range of entries as applied now. */
  applied(firstIndex: number, lastIndex: number): void {
    const atMs = this.#clock.nowMs();
    const newest = this.#marks.at(-1);
    this.#lastIndex = lastIndex;
    if (newest === undefined || (atMs - newest.atMs >= resolutionMs && this.#marks.length < marksMax))
      this.#marks.push({ index: firstIndex, atMs });
  }

  /**
   * Records the index of the newest restorable entry. If the index has moved back, the lag of the lost entries is
   * measured from now.
   */
  restorable(index: number): void {
    const marks = this.#marks;
    if (index >= this.#lastIndex) marks.length = 0;
    else if (marks.length === 0) marks.push({ index: index + 1, atMs: this.#clock.nowMs() });
    else
      marks.splice(
        0,
        Math.max(
          0,
          marks.findLastIndex((mark) => mark.index <= index + 1),
        ),
      );
  }
}
