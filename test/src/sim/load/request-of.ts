/**
 * Converts a schedule step into a request and its RPC method. Steps specify revisions relative to the latest revision
 * that a client has seen.
 */
import {
  CompactionRequest,
  HashKVRequest,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseLeasesRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  type MethodInfo,
  services,
} from "@etcd-ts/proto";
import type { CallKind, CallTypes } from "../checks/v3/history.ts";
import type { CallSpec, RevisionBase, UnrecordedSpec } from "../models/schedule/step.ts";
import { deleteOf, leaseId, putOf, rangeOf, txnOf } from "./build-request.ts";

/** A request and its kind. */
export type Request = { [Kind in CallKind]: { kind: Kind; request: CallTypes[Kind][0] } }[CallKind];

const { KV, Lease, Maintenance } = services;
/** The gRPC method for each kind of call. */
export const methods: { [Kind in CallKind]: MethodInfo<CallTypes[Kind][0], CallTypes[Kind][1]> } = {
  range: KV.Range,
  put: KV.Put,
  delete: KV.DeleteRange,
  txn: KV.Txn,
  compact: KV.Compact,
  grant: Lease.LeaseGrant,
  revoke: Lease.LeaseRevoke,
  keepAlive: Lease.LeaseKeepAlive,
  timeToLive: Lease.LeaseTimeToLive,
  leases: Lease.LeaseLeases,
  hashKv: Maintenance.HashKV,
};

/**
 * The offset from the latest revision for a compaction of a future revision. It is so large that the store never
 * reaches it.
 */
const farAhead = 100_000;

/** The revisions that clients have seen. Steps specify revisions relative to them. */
export interface Seen {
  /** The highest revision that any client has seen. */
  readonly latest: number;
  /** The highest revision that the observer (the watch on all keys) has received. No valid compaction exceeds it. */
  readonly observed: number;
  /** The highest existing revision at which a client has requested a compaction. */
  readonly compacted?: number;
}

/** Returns the revision from which a request counts back. */
export function baseOf({ isFromCompaction }: RevisionBase, { latest, compacted = 1 }: Seen): number {
  return isFromCompaction ? compacted : latest;
}

/** Builds the v3 request that a schedule step specifies. */
export function requestOf(spec: Exclude<CallSpec, UnrecordedSpec>, seen: Seen): Request {
  const { latest, observed } = seen;
  switch (spec.kind) {
    case "range":
      return { kind: "range", request: rangeOf(spec, baseOf(spec, seen)) };
    case "put":
      return { kind: "put", request: putOf(spec) };
    case "delete":
      return { kind: "delete", request: deleteOf(spec) };
    case "txn":
      return { kind: "txn", request: txnOf(spec, latest) };
    case "compact": {
      const revision = spec.back < 0 ? latest + farAhead : Math.max(1, observed - spec.back);
      return { kind: "compact", request: CompactionRequest.create({ revision, physical: spec.physical }) };
    }
    case "hashKv":
      return {
        kind: "hashKv",
        request: HashKVRequest.create({
          revision: spec.back === 0 && !spec.isFromCompaction ? 0 : baseOf(spec, seen) - spec.back,
        }),
      };
    default:
      return leaseRequestOf(spec);
  }
}

function leaseRequestOf(
  spec: Extract<CallSpec, { kind: "grant" | "revoke" | "keepAlive" | "timeToLive" | "leases" }>,
): Request {
  switch (spec.kind) {
    case "grant":
      return { kind: "grant", request: LeaseGrantRequest.create({ id: leaseId(spec.lease), ttl: spec.ttl }) };
    case "revoke":
      return { kind: "revoke", request: LeaseRevokeRequest.create({ id: leaseId(spec.lease) }) };
    case "keepAlive":
      return { kind: "keepAlive", request: LeaseKeepAliveRequest.create({ id: leaseId(spec.lease) }) };
    case "timeToLive":
      return { kind: "timeToLive", request: LeaseTimeToLiveRequest.create({ id: leaseId(spec.lease), keys: true }) };
    case "leases":
      return { kind: "leases", request: LeaseLeasesRequest.create() };
    default:
      return spec satisfies never;
  }
}
