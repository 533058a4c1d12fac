/**
 * Deletes the old revisions and tombstones of an offline store, so that a restore needs memory only for its live keys.
 * Unlike a compaction, it does not change the compacted revision, because that decides whether a replayed transaction
 * may read an old revision.
 *
 * It works in two steps. The first drops revisions from the index, which is fast, and reduces the memory per revision
 * from about ninety bytes to eight. The second deletes their records. That is slow, so it waits until there are more
 * dropped revisions than live keys. The member deletes the remaining records when it starts.
 *
 * Afterwards, reads of old revisions return wrong results. The caller must bump the revision and mark it compacted
 * before the store serves any read.
 */
import { successor } from "../../../lib/bytes.ts";
import { type Backend, buckets } from "../../../ports/index.ts";
import type { KeyIndex } from "../key-index/key-index.ts";
import { IndexBuilder, type RestoredIndex } from "../restore.ts";
import { DroppedRevisions } from "./dropped-revisions.ts";

/** Maximum number of records deleted per backend commit. It limits the memory used for staged writes. */
const commitRecords = 8192;
/**
 * The number of live keys per old revision at which history is dropped: there must be more than one old revision for
 * every this many live keys. Dropping visits every key, so this ratio keeps the cost per dropped revision constant.
 */
const keysPerDroppedRevision = 16;

/** Limits the number of old revisions in a key index, and deletes their records from the backend. */
export class HistoryDropper {
  readonly #index: KeyIndex;
  readonly #historyMax: number;
  #dropped = new DroppedRevisions();

  /**
   * `historyMax` is the number of old revisions that may accumulate before they are dropped. Pass infinity to keep all
   * history.
   */
  constructor(index: KeyIndex, historyMax: number) {
    this.#index = index;
    this.#historyMax = historyMax;
  }

  /**
   * Drops all old revisions from the index if there are too many. Returns whether enough have been dropped that the
   * caller should call `deleteRecords`.
   */
  trimIndex(): boolean {
    const { changeCount, liveCount } = this.#index;
    if (changeCount - liveCount > Math.max(liveCount / keysPerDroppedRevision, this.#historyMax)) {
      this.#index.compact(new Uint8Array(0), {
        revision: Number.MAX_SAFE_INTEGER,
        workMax: Number.POSITIVE_INFINITY,
        drop: (main, sub, tombstone) => this.#dropped.add(main, sub, tombstone),
      });
    }
    return this.#dropped.count > Math.max(liveCount, this.#historyMax);
  }

  /**
   * Deletes the records of all dropped revisions. Call it before every compaction. Otherwise the compaction could
   * delete a tombstone while an older version of the key is still stored, and the key would reappear after a restart.
   */
  async deleteRecords(backend: Backend): Promise<void> {
    const dropped = this.#dropped;
    if (dropped.count === 0) return;
    this.#dropped = new DroppedRevisions();
    while (!dropped.deleteRecords(backend, commitRecords)) await backend.commit();
    await backend.commit();
  }
}

/**
 * Builds the key index of a store while that store is being written, which avoids reading the store again. Records
 * cannot be deleted during the write. So once old revisions need to be deleted, `add` stops indexing, and `finish`
 * indexes the remaining records.
 */
export class BoundedIndexBuilder {
  /**
   * The dropper that holds the revisions dropped during the build. The owner of the index must keep using this
   * instance.
   */
  readonly dropper: HistoryDropper;
  readonly #builder = new IndexBuilder();
  readonly #historyMax: number;
  #count = 0;
  #firstSkipped: Uint8Array | undefined;

  /** `historyMax` is the number of old revisions that may accumulate before they are dropped. */
  constructor(historyMax: number) {
    this.#historyMax = historyMax;
    this.dropper = new HistoryDropper(this.#builder.flush().index, historyMax);
  }

  /** Adds the next record of bucket "key". */
  add(revisionKey: Uint8Array, record: Uint8Array): void {
    if (this.#firstSkipped !== undefined) return;
    this.#builder.add(revisionKey, record);
    if (++this.#count % this.#historyMax === 0 && this.#trimIndex()) this.#firstSkipped = successor(revisionKey);
  }

  /**
   * Indexes the records that `add` skipped, dropping old revisions as needed, and returns the complete index. `backend`
   * must already hold all added records.
   */
  async finish(backend: Backend): Promise<RestoredIndex> {
    for (let start = this.#firstSkipped; start !== undefined; ) {
      if (this.#trimIndex()) await this.dropper.deleteRecords(backend);
      const view = backend.view();
      try {
        start = view.scan(buckets.key, { start, limit: this.#historyMax, omitsValues: true }, this.#builder.add);
      } finally {
        view.close();
      }
    }
    return this.#builder.flush();
  }

  #trimIndex(): boolean {
    this.#builder.flush();
    return this.dropper.trimIndex();
  }
}
