/** The arguments of `MvccStore.open`: the store's dependencies and its settings. */
import type { Backend, Clock, Logger, Metrics } from "../../ports/index.ts";
import type { RestoredIndex } from "./restore.ts";

/** The dependencies of the store. The caller keeps ownership of the backend. */
export interface StoreParts {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
}

/** Settings of the store, each with a default. */
export interface StoreOptions {
  /** Size of the cache of recently read or written records. Default 16 MiB. */
  readonly cacheBytesMax?: number;
  /** Pause between two batches of a compaction. Default 2 ms. */
  readonly compactionPauseMs?: number;
  /** The number of records that a compaction deletes between two pauses. Default 1000. */
  readonly compactionBatchMax?: number;
  /**
   * If true, a compaction is recorded, but does not run until `runDeferredCompaction` is called or the store is next
   * opened. Use it for stores that serve no requests.
   */
  readonly defersCompaction?: boolean;
  /**
   * Maximum number of keys that a write transaction reads or deletes before it yields to the event loop. Default 2048.
   * It also caps the slices of compactions and KV hashes, which are smaller than that default.
   */
  readonly sliceKeys?: number | undefined;
  /**
   * The key index for the backend's records, if the caller has already built it. By default, the store builds it by
   * scanning the records.
   */
  readonly restored?: RestoredIndex;
}

/**
 * Maximum revision that a revision bump may produce. Revisions are exact up to 2^53 - 1, so this leaves 7 * 10^12
 * revisions, which last 22 years at 10,000 writes a second.
 */
export const bumpedRevisionMax = 9e15;
