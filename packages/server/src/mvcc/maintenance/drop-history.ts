/**
 * Deletes all old revisions and tombstones of an offline store, so that a restore needs memory only for its live keys. Unlike a
 * compaction it leaves the compacted revision alone, which decides whether a replayed transaction may read an old revision.
 *
 * Reads of old revisions are wrong afterwards. The caller must bump the revision and mark it compacted before the store serves any.
 */
import { type Backend, buckets } from "../../ports/index.ts";
import type { KeyIndex } from "../key-index/key-index.ts";
import { encodeRevisionKey } from "../records/revision-key.ts";
import { IndexBuilder, type RestoredIndex } from "../restore.ts";
import { DroppedRevisions } from "./dropped-revisions.ts";

/** Deletions per commit, which bounds the memory for staged writes. */
const commitRecords = 32_768;

/** Drops the history if it has more revisions than `historyMax` and than there are live keys, so the cost per revision is constant. */
export async function dropLongHistory(index: KeyIndex, backend: Backend, historyMax: number): Promise<void> {
  if (!hasLongHistory(index, historyMax)) return;
  const dropped = new DroppedRevisions();
  index.compact(new Uint8Array(0), {
    revision: Number.MAX_SAFE_INTEGER,
    workMax: Number.POSITIVE_INFINITY,
    drop: (main, sub, tombstone) => dropped.add(main, sub, tombstone),
  });
  let deleted = 0;
  for (const change of dropped.drain()) {
    backend.delete(buckets.key, encodeRevisionKey(change));
    if (++deleted % commitRecords === 0) await backend.commit();
  }
  await backend.commit();
}

/**
 * Builds the index of a store while that store is being written, which saves reading it again. Records cannot be deleted meanwhile, so
 * once the history is too long, the remaining ones are left to `finish`.
 */
export class BoundedIndexBuilder {
  readonly #builder = new IndexBuilder();
  readonly #historyMax: number;
  #count = 0;
  #firstSkipped: Uint8Array | undefined;

  /** `historyMax` is as in `dropLongHistory`; infinity keeps all history. */
  constructor(historyMax: number) {
    this.#historyMax = historyMax;
  }

  /** Adds the next record of bucket "key". */
  add(revisionKey: Uint8Array, record: Uint8Array): void {
    if (this.#firstSkipped !== undefined) return;
    const isLong =
      ++this.#count % this.#historyMax === 0 && hasLongHistory(this.#builder.flush().index, this.#historyMax);
    if (isLong) this.#firstSkipped = new Uint8Array(revisionKey);
    else this.#builder.add(revisionKey, record);
  }

  /** Returns the index of `backend`, which must hold the added records by now, and drops its history as needed. */
  async finish(backend: Backend): Promise<RestoredIndex> {
    for (let start = this.#firstSkipped; start !== undefined; ) {
      await dropLongHistory(this.#builder.flush().index, backend, this.#historyMax);
      const view = backend.view();
      try {
        start = view.scan(buckets.key, { start, limit: this.#historyMax, omitsValues: true }, this.#builder.add);
      } finally {
        view.close();
      }
    }
    return this.#builder.flush();
  }
}

function hasLongHistory({ changeCount, liveCount }: KeyIndex, historyMax: number): boolean {
  return changeCount - liveCount > Math.max(liveCount, historyMax);
}
