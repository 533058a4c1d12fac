/**
 * Tracks the revisions that incremental reads are using. A compaction waits until no read is pinned below its revision.
 * No new read can be pinned there, because reads of compacted revisions are rejected.
 */
import { required } from "../../../lib/assert.ts";

/** Counts open reads by revision. */
export class Pins {
  readonly #counts = new Map<number, number>();
  /** The pinned revision of each read that wants to know when it delays a compaction, by its listener. */
  readonly #listeners = new Map<(waitedMs: number) => void, number>();

  /** Number of reads in progress. */
  get size(): number {
    let sum = 0;
    for (const count of this.#counts.values()) sum += count;
    return sum;
  }

  /** Returns whether any read in progress is pinned at a revision below `revision`. */
  anyBelow(revision: number): boolean {
    for (const pinned of this.#counts.keys()) if (pinned < revision) return true;
    return false;
  }

  /** Notifies the reads below `revision` that its compaction has waited for `waitedMs`. */
  reportWait(revision: number, waitedMs: number): void {
    for (const [onWait, pinned] of this.#listeners) if (pinned < revision) onWait(waitedMs);
  }

  /**
   * Pins a revision for a read, and returns a function that unpins it. The function must be called only once. `onWait`
   * is called repeatedly while a compaction waits for the read; no two reads may share it.
   */
  pin(revision: number, onWait?: (waitedMs: number) => void): () => void {
    this.#counts.set(revision, (this.#counts.get(revision) ?? 0) + 1);
    if (onWait !== undefined) this.#listeners.set(onWait, revision);

    return () => {
      if (onWait !== undefined) this.#listeners.delete(onWait);
      const count = required(this.#counts.get(revision), "a read is unpinned only once") - 1;
      if (count === 0) this.#counts.delete(revision);
      else this.#counts.set(revision, count);
    };
  }
}
