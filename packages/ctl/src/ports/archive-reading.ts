/** Types for reading the keys of a past revision, from a cluster or from a backup archive. */
import type { RangeRequest, RangeResponse } from "@etcd-ts/proto";

/** A function that executes a Range request, and resolves to one page of keys. */
export type ReadPage = (
  request: Partial<RangeRequest>,
) => Promise<Pick<RangeResponse, "kvs" | "more"> & { readonly count?: number }>;

/** The archive and the revision to read from it. */
export interface ArchiveReading {
  readonly url: string;
  readonly keyFile: string | undefined;
  readonly timeline: string | undefined;
  /** The revision to read. If neither this nor `toTimeMs` is set, the archive's newest state is read. */
  readonly toRevision: number | undefined;
  readonly toTimeMs?: number | undefined;
  /**
   * The expected cluster. If it is set and the revision is not in its history, reading rejects with an
   * `UnrelatedArchiveError`.
   */
  readonly cluster: { readonly id: bigint; readonly timeline: string | undefined } | undefined;
  onProgress?(progress: { readonly done: number; readonly total?: number | undefined }): void;
  warn(message: string): void;
}

/**
 * A callback that reads the state restored from an archive. `ttlOf` returns a lease's granted TTL in seconds, or 0 if
 * it is unknown.
 */
export type UseArchive<Result> = (
  read: ReadPage,
  point?: { readonly revision: number; ttlOf(lease: bigint): number },
) => Promise<Result>;
