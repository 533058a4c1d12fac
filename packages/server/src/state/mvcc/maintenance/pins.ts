/**
 * Tracks the revisions that incremental reads are using. A compaction waits until no read is pinned below its revision.
 * No new read can be pinned there, because reads of compacted revisions are rejected.
 */

/** Counts open reads by revision. */
export class Pins {
  readonly #counts = new Map<number, number>();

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

  /** Pins a revision for a read, and returns a function that unpins it. The function must be called only once. */
  pin(revision: number): () => void {
    this.#counts.set(revision, (this.#counts.get(revision) ?? 0) + 1);
    return () => {
      const count = this.#counts.get(revision)! - 1;
      if (count === 0) this.#counts.delete(revision);
      else this.#counts.set(revision, count);
    };
  }
}
