/** The keys of a past revision, from a cluster or from a backup archive. */
import type { RangeRequest, RangeResponse } from "@etcd-ts/proto";

/** Serves one page of keys. */
export type ReadPage = (request: Partial<RangeRequest>) => Promise<Pick<RangeResponse, "kvs" | "more">>;

/** The archive and the revision to read from it. */
export interface ArchiveReading {
  readonly url: string;
  readonly keyFile: string | undefined;
  readonly timeline: string | undefined;
  readonly toRevision: number;
  /** If set, reading rejects with an error named `UnrelatedArchiveError` unless the revision is part of this cluster's history. */
  readonly cluster: { readonly id: bigint; readonly timeline: string | undefined } | undefined;
  warn(message: string): void;
}
