/** Defines `KeyRecord`, the form of a key that files and the cluster have in common, and the sort order of keys. */

/** etcd's `KeyValue`, with the TTL of its lease. Revisions and the version are 0 if the source has none. */
export interface KeyRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** The ID of the key's lease, or 0 if the key has none. */
  readonly lease: bigint;
  /**
   * The TTL in seconds with which the key's lease was granted. It is 0 if the lease has expired, and undefined if the
   * TTL is unknown.
   */
  readonly ttl?: number | undefined;
}

/** Records in ascending order of their keys, each key once. */
export type SortedRecords = AsyncIterable<KeyRecord> | Iterable<KeyRecord>;

export { compareBytes } from "@etcd-ts/proto";

/** Returns whether a key begins with a prefix. Every key has the empty prefix. */
export function hasPrefix(key: Uint8Array, prefix: Uint8Array): boolean {
  for (let i = 0; i < prefix.length; i++) if (key[i] !== prefix[i]) return false;
  return true;
}
