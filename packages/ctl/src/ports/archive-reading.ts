/** The keys of a past revision, from a cluster or from a backup archive. */
import type { RangeRequest, RangeResponse } from "@etcd-ts/proto";

/** Serves one page of keys. */
export type ReadPage = (
  request: Partial<RangeRequest>,
) => Promise<Pick<RangeResponse, "kvs" | "more"> & { readonly count?: number }>;

/** The archive and the revision to read from it. */
export interface ArchiveReading {
  readonly url: string;
  readonly keyFile: string | undefined;
  readonly timeline: string | undefined;
  /** Without a revision or a time, the newest point is read. */
  readonly toRevision: number | undefined;
  readonly toTimeMs?: number | undefined;
  /** If set, reading rejects with an error named `UnrelatedArchiveError` unless the revision is part of this cluster's history. */
  readonly cluster: { readonly id: bigint; readonly timeline: string | undefined } | undefined;
  onProgress?(progress: { readonly done: number; readonly total?: number | undefined }): void;
  warn(message: string): void;
}

/** Reads a restored point. `ttlOf` returns the seconds for which a lease was granted, or 0 if it did not exist. */
export type UseArchive<Result> = (
  read: ReadPage,
  point?: { readonly revision: number; ttlOf(lease: bigint): number },
) => Promise<Result>;
