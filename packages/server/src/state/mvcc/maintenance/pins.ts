/**
 * The revisions that sliced reads are using. A compaction waits for those below its revision. No new ones are added
 * there, because such reads are rejected.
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

  /** Returns whether something below the revision is still being read. */
  anyBelow(revision: number): boolean {
    for (const pinned of this.#counts.keys()) if (pinned < revision) return true;
    return false;
  }

  /** Pins a revision for a read, and returns the function that unpins it. Calling that twice is a bug. */
  pin(revision: number): () => void {
    this.#counts.set(revision, (this.#counts.get(revision) ?? 0) + 1);
    return () => {
      const count = this.#counts.get(revision)! - 1;
      if (count === 0) this.#counts.delete(revision);
      else this.#counts.set(revision, count);
    };
  }
}
