/**
 * Deletes the old revisions and tombstones of an offline store, so that a restore needs memory only for its live keys. Unlike a
 * compaction it leaves the compacted revision alone, which decides whether a replayed transaction may read an old revision.
 *
 * It works in two steps. Dropping revisions from the index is fast, and leaves eight bytes for each instead of about ninety. Deleting their
 * records is slow, so that waits until there are more of them than live keys. The member deletes the rest when it starts.
 *
 * Reads of old revisions are wrong afterwards. The caller must bump the revision and mark it compacted before the store serves any.
 */
import { successor } from "../../../lib/bytes.ts";
import { type Backend, buckets } from "../../../ports/index.ts";
import type { KeyIndex } from "../key-index/key-index.ts";
import { IndexBuilder, type RestoredIndex } from "../restore.ts";
import { DroppedRevisions } from "./dropped-revisions.ts";

/** Deletions per commit, which bounds the memory for staged writes. */
const commitRecords = 8192;
/**
 * History is dropped only when there is more than one old revision per this number of live keys. Dropping visits every key, so this
 * ratio keeps the cost per dropped revision constant.
 */
const keysPerDroppedRevision = 16;

/** Limits the number of old revisions in a key index, and deletes their records from the backend. */
export class HistoryDropper {
  readonly #index: KeyIndex;
  readonly #historyMax: number;
  #dropped = new DroppedRevisions();

  /** `historyMax` is the number of old revisions that may accumulate before they are dropped. Pass infinity to keep all history. */
  constructor(index: KeyIndex, historyMax: number) {
    this.#index = index;
    this.#historyMax = historyMax;
  }

  /** Drops the history from the index if it is long, and returns whether `deleteRecords` is due. */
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
   * Deletes the records of all dropped revisions. Must precede every compaction: that could otherwise delete a tombstone while an older
   * version is still stored, and the key would be back after a restart.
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
 * Builds the index of a store while that store is being written, which saves reading it again. Records cannot be deleted meanwhile, so
 * once a deletion is due, `add` stops indexing, and `finish` indexes the remaining records.
 */
export class BoundedIndexBuilder {
  /** The dropper that holds the revisions dropped during the build. The owner of the index must keep using this instance. */
  readonly dropper: HistoryDropper;
  readonly #builder = new IndexBuilder();
  readonly #historyMax: number;
  #count = 0;
  #firstSkipped: Uint8Array | undefined;

  /** `historyMax` is as in `HistoryDropper`. */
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

  /** Returns the index of `backend`, which must hold the added records by now, and drops its history as needed. */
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
