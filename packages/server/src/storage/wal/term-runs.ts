/** The terms of a stretch of the log, stored as the first index of each run of equal terms. */
import type { SnapshotPoint } from "./log-collector.ts";

/** Remembers the terms of the consecutive indexes that were added last. */
export class TermRuns {
  readonly #starts: SnapshotPoint[] = [];
  #lastIndex = 0;

  /** The first index whose term is known; 0 if there is none. */
  get firstIndex(): number {
    return this.#starts[0]?.index ?? 0;
  }

  /** Makes this position the last one. After a gap, the earlier terms are forgotten. */
  add({ index, term }: SnapshotPoint): void {
    const starts = this.#starts;
    if (index > this.#lastIndex + 1) starts.length = 0;
    while ((starts.at(-1)?.index ?? -1) >= index) starts.pop();

    if (starts.at(-1)?.term !== term) starts.push({ index, term });
    this.#lastIndex = index;
  }

  termAt(index: number): number | undefined {
    return index > this.#lastIndex ? undefined : this.#starts.findLast((start) => start.index <= index)?.term;
  }

  /** Returns the highest index at or below `index` whose term is not known to exceed `term`. */
  findConflict({ index, term }: SnapshotPoint): number {
    const later = this.#starts.find((start) => start.term > term);
    return later === undefined ? index : Math.min(index, later.index - 1);
  }
}
