/**
 * Hashes of the key space taken when it is compacted. All members compact at the same revisions, so these are what they can compare
 * without stopping for each other. Kept in memory, as etcd keeps them: the newest ten.
 */
import type { Logger } from "../../../ports/index.ts";
import type { HashKv } from "./hash-kv.ts";

/** Most hashes kept at a time. */
const hashesMax = 10;

/** The hashes of the last compactions. */
export class CompactionHashes {
  readonly #log: Logger;
  /** The newest first; never changed in place. */
  #kept: readonly HashKv[] = [];

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Returns the hashes that are kept, newest first. The list never changes. */
  get newestFirst(): readonly HashKv[] {
    return this.#kept;
  }

  /** Returns the hash that was taken at a revision, if it is still kept. */
  at(revision: number): HashKv | undefined {
    return this.#kept.find(({ hashRevision }) => hashRevision === revision);
  }

  /** Keeps a hash of a newer revision than all before. */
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
