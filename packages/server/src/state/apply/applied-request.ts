/**
 * The response type of each applied request, keyed by InternalRaftRequest field name. Headers contain only the
 * revision. The responding member fills in the rest, because the state machine does not depend on a member's identity.
 */

import type {
  AlarmResponse,
  LeaseCheckpointResponse,
  LeaseGrantResponse,
  LeaseRevokeResponse,
  raw,
} from "@etcd-ts/proto";
import { DecodeError, EtcdError, type InternalRequestView } from "@etcd-ts/proto";
import type { AppliedTxn } from "../mvcc/index.ts";
import type { V2Result } from "../v2/index.ts";
import type { AuthResponses } from "./auth-machine.ts";

/** Response types by request field. Key-values in them stay in their stored, encoded form. */
export interface AppliedResponses extends AuthResponses {
  put: raw.PutResponseRaw;
  deleteRange: raw.DeleteRangeResponseRaw;
  txn: AppliedTxn;
  compaction: CompactionApplied;
  leaseGrant: LeaseGrantResponse;
  leaseRevoke: LeaseRevokeResponse;
  leaseCheckpoint: LeaseCheckpointResponse;
  alarm: AlarmResponse;
  clusterVersionSet: undefined;
  clusterMemberAttrSet: undefined;
  downgradeInfoSet: undefined;
  /** The response to an extension request. Its type depends on the extension's kind; see `extension.ts`. */
  extension: unknown;
  /** The result of a v2 request. Such a request is stored in the log without an InternalRaftRequest wrapper. */
  v2: V2Result;
}

/** Names of the requests that may be proposed. */
export type RequestField = keyof AppliedResponses;

/** The result of applying a compaction. The space is reclaimed asynchronously. */
export interface CompactionApplied {
  /** The store's current revision when the compaction was applied. */
  readonly revision: number;
  /** Resolves when the compacted revisions are gone from the store (`physical` compactions wait for it). */
  readonly done: Promise<void>;
}

/** The outcome of one applied entry: the error, or else the response, if its request has one. */
export interface Outcome {
  readonly error: Error | undefined;
  readonly response: unknown;
}

/** The result of applying an entry. */
export interface AppliedRequest {
  /** The ID under which the entry was proposed. */
  readonly id: bigint;
  readonly outcome: Outcome;
  /** The v3 field or the v2 method; empty if the entry holds no request. */
  readonly kind: string;
  /** The decoded entry of a v3 request. */
  readonly view?: InternalRequestView;
}

/** The outcome of an entry that succeeds without a response. */
export const noResponse: Outcome = { error: undefined, response: undefined };

/**
 * Converts a protocol error into an outcome. Rethrows anything else: it is a bug, and continuing could make this member
 * diverge.
 */
export function refused(error: unknown): Outcome {
  if (error instanceof EtcdError || error instanceof DecodeError) return { error, response: undefined };
  throw error;
}
