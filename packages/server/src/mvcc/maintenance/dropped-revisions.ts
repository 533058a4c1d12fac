/**
 * The changes that a compaction has dropped from the index, in key order, to be deleted from the backend in revision order. Records are
 * stored by revision, so each page is then rewritten once, and not once for every record in it. A change takes eight bytes here.
 */
import type { RevisionKey } from "../records/revision-key.ts";

/** Main revisions of one group, which is sorted on its own. */
const groupRevisions = 4096;
/** A change is one number: its main revision within the group, above `sub * 2 + tombstone`. */
const markScale = 2 ** 33;

/** Collects changes in any order. */
export class DroppedRevisions {
  readonly #groups = new Map<number, number[]>();
  count = 0;

  add(main: number, sub: number, tombstone: boolean): void {
    const group = Math.floor(main / groupRevisions);
    const change = (main - group * groupRevisions) * markScale + sub * 2 + (tombstone ? 1 : 0);
    const changes = this.#groups.get(group);
    if (changes === undefined) this.#groups.set(group, [change]);
    else changes.push(change);
    this.count++;
  }

  /** Yields the changes, oldest first, and releases their memory on the way. */
  *drain(): Generator<RevisionKey, undefined> {
    for (const group of Float64Array.from(this.#groups.keys()).sort()) {
      const changes = new Float64Array(this.#groups.get(group)!).sort();
      this.#groups.delete(group);
      for (const change of changes) {
        const main = Math.floor(change / markScale);
        const mark = change - main * markScale;
        yield { main: group * groupRevisions + main, sub: Math.floor(mark / 2), tombstone: mark % 2 === 1 };
      }
    }
  }
}
