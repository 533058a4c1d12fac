/**
 * The revisions that are being read in slices. Compaction waits for those below its own; none are added below it, since
 * such reads are refused.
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

  /** Begins a read at a revision and returns how to end it; ending it twice is a bug. */
  pin(revision: number): () => void {
    this.#counts.set(revision, (this.#counts.get(revision) ?? 0) + 1);
    return () => {
      const count = this.#counts.get(revision)! - 1;
      if (count === 0) this.#counts.delete(revision);
      else this.#counts.set(revision, count);
    };
  }
}
