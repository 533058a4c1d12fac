/** Types for reading the keys of a past revision, from a cluster or from a backup archive. */
import type { ReadPage } from "@etcd-ts/client";

/**
 * A callback that reads the state restored from an archive. `ttlOf` returns a lease's granted TTL in seconds, or 0 if
 * it is unknown.
 */
export type UseArchive<Result> = (
  read: ReadPage,
  point?: { readonly revision: number; ttlOf(lease: bigint): number },
) => Promise<Result>;
