/**
 * Hashes of the key space, taken at each compaction. All members compact at the same revisions, so they can compare
 * these hashes without coordination. As in etcd, the newest ten are kept in memory.
 */
import type { Logger } from "../../../ports/index.ts";
import type { HashKv } from "./hash-kv.ts";

/** Maximum number of hashes to keep. */
const hashesMax = 10;

/** Stores the KV hashes that were computed during the most recent compactions. */
export class CompactionHashes {
  readonly #log: Logger;
  /** The retained hashes, newest first. The array is never modified in place. */
  #kept: readonly HashKv[] = [];

  constructor(log: Logger) {
    this.#log = log;
  }

  /** The retained hashes, newest first. The returned array is never modified. */
  get newestFirst(): readonly HashKv[] {
    return this.#kept;
  }

  /** Returns the hash that was taken at a revision, if it is still kept. */
  at(revision: number): HashKv | undefined {
    return this.#kept.find(({ hashRevision }) => hashRevision === revision);
  }

  /**
   * Adds a hash, and drops the oldest one if there are more than `hashesMax`. The new hash must be for a later revision
   * than all earlier hashes.
   */
  keep(taken: HashKv): void {
    const { hash, hashRevision: revision, compactRevision } = taken;
    this.#log.info("storing new hash", { hash, revision, "compact-revision": compactRevision });
    this.#kept = [taken, ...this.#kept.slice(0, hashesMax - 1)];
  }

  /** Discards all hashes, because the content that they describe has been replaced. */
  clear(): void {
    this.#kept = [];
  }
}
