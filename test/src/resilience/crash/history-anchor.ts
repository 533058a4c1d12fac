/**
 * Checks that a crash does not change the history: the compacted revision never decreases, and the hash at one revision
 * is the same before and after, unless a compaction has removed part of the hashed history.
 */
import type { EtcdClient } from "../../harness/index.ts";

interface Anchor {
  readonly revision: number;
  readonly hash: string;
  readonly compactRevision: string;
}

/**
 * Remembers a HashKV result and the last acknowledged compaction, to check after a crash that the history has not
 * changed.
 */
export class HistoryAnchor {
  #anchor: Anchor | undefined;
  /** The revision of the latest acknowledged compaction. */
  #compacted = 0;
  hashesCompared = 0;
  compactions = 0;

  /** Records the result of HashKV at a revision, for `check` to compare after the crash. */
  async drop(client: EtcdClient, revision: number): Promise<void> {
    const { hash, compactRevision } = await client.call("Maintenance.HashKV", { revision });
    this.#anchor = { revision, hash: String(hash), compactRevision };
  }

  /** Compacts the store. The caller may kill the server before it responds. */
  async compact(client: EtcdClient, options: { revision: number; physical: boolean }): Promise<void> {
    if (options.revision <= this.#compacted) return;
    await client.call("KV.Compact", options);
    this.#compacted = options.revision;
    this.compactions++;
  }

  /** Checks the recorded hash and compacted revision against a restarted server, and returns the violations. */
  async check(client: EtcdClient): Promise<string[]> {
    return [...(await this.#checkHash(client)), ...(await this.#checkCompaction(client))];
  }

  async #checkHash(client: EtcdClient): Promise<string[]> {
    const anchor = this.#anchor;
    if (anchor === undefined) return [];
    this.#anchor = undefined;
    const now = await client.call("Maintenance.HashKV", { revision: anchor.revision }).catch((error) => error);
    if (now.code === grpcOutOfRange) return [];
    if (now.hash === undefined) return [`HashKV(${anchor.revision}) failed: ${String(now)}`];
    if (now.compactRevision !== anchor.compactRevision) return [];
    this.hashesCompared++;
    const isSame = String(now.hash) === anchor.hash;
    return isSame ? [] : [`HashKV(${anchor.revision}) was ${anchor.hash} and is ${now.hash} after the restart`];
  }

  async #checkCompaction(client: EtcdClient): Promise<string[]> {
    if (this.#compacted < 2) return [];
    const read = (revision: number): Promise<{ code?: number }> =>
      client.call("KV.Range", { key: Buffer.from([0]), revision }).catch((error) => error);
    const below = await read(this.#compacted - 1);
    const at = await read(this.#compacted);
    const complaints: string[] = [];
    if (below.code !== grpcOutOfRange) complaints.push(`revision ${this.#compacted - 1} is readable though compacted`);
    // A later compaction whose response was lost may have removed this revision too, so a "compacted" error is
    // acceptable, but no other error.
    if (at.code !== undefined && at.code !== grpcOutOfRange)
      complaints.push(`Range at ${this.#compacted}: ${String(at)}`);
    return complaints;
  }
}

const grpcOutOfRange = 11;
