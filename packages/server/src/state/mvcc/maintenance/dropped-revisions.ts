/**
 * Collects the changes that a compaction drops from the index in key order, so that they can be deleted from the
 * backend in revision order. Records are stored by revision, so each page is then rewritten once, instead of once for
 * every record in it. Each collected change takes eight bytes.
 */

import { assert, required } from "../../../lib/assert.ts";
import { type Backend, buckets } from "../../../ports/index.ts";
import { encodeRevisionKey, type RevisionKey } from "../records/revision-key.ts";

/** Number of consecutive main revisions per group. Each group is sorted separately. */
const groupRevisions = 4096;
/**
 * The factor that packs a change into one number: `(main revision within the group) * markScale + sub * 2 + tombstone`.
 */
const markScale = 2 ** 33;

/** Collects dropped revisions in any order, and deletes their records in revision order. */
export class DroppedRevisions {
  readonly #groups = new Map<number, number[]>();
  #undeleted: Generator<RevisionKey, undefined> | undefined;
  #deletedCount = 0;
  count = 0;

  /** Whether the deletion of every record has been staged. */
  get isDeleted(): boolean {
    return this.#deletedCount === this.count;
  }

  add(main: number, sub: number, tombstone: boolean): void {
    assert(this.#undeleted === undefined, "a revision was dropped after the deletion of records had begun");
    const group = Math.floor(main / groupRevisions);
    const change = (main - group * groupRevisions) * markScale + sub * 2 + (tombstone ? 1 : 0);
    const changes = this.#groups.get(group);
    if (changes === undefined) this.#groups.set(group, [change]);
    else changes.push(change);
    this.count++;
  }

  /**
   * Stages the deletion of up to `countMax` records, oldest first. Returns true if fewer than `countMax` were left,
   * which means that all are deleted.
   */
  deleteRecords(backend: Backend, countMax: number): boolean {
    this.#undeleted ??= this.#drain();
    for (let deleted = 0; deleted < countMax; deleted++) {
      const { value: change } = this.#undeleted.next();
      if (change === undefined) return true;
      backend.delete(buckets.key, encodeRevisionKey(change));
      this.#deletedCount++;
    }
    return false;
  }

  /** Yields the dropped revisions, oldest first, and frees each group's memory as it is reached. */
  *#drain(): Generator<RevisionKey, undefined> {
    for (const group of Float64Array.from(this.#groups.keys()).sort()) {
      const changes = new Float64Array(required(this.#groups.get(group), "each group is drained once")).sort();
      this.#groups.delete(group);
      for (const change of changes) {
        const main = Math.floor(change / markScale);
        const mark = change - main * markScale;
        yield { main: group * groupRevisions + main, sub: Math.floor(mark / 2), tombstone: mark % 2 === 1 };
      }
    }
  }
}
