/**
 * Handles HTTP requests from peers: the member list, versions, downgrade state, key hashes, and the leader-only lease
 * and promotion requests. Paths, status codes and messages match etcd's. Only `holdsV2Path` is specific to this
 * implementation.
 */
import {
  EtcdError,
  encodeText,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  leasepb,
  type ResponseHeader,
} from "@etcd-ts/proto";
import { textLine } from "../../lib/text-line.ts";
import type { PeerRequest, PeerResponse } from "../../ports/index.ts";
import { encodeMembers, type Membership } from "../../state/membership/index.ts";
import type { MvccStore } from "../../state/mvcc/index.ts";
import type { V2Store } from "../../state/v2/index.ts";
import { hashKvPath, serveHashKv } from "../integrity/peer-hashes.ts";
import { catchUp } from "../requests/catch-up.ts";
import type { ReadDone } from "../requests/read-queue.ts";
import { holdsV2Path } from "../snapshot/missing-v2.ts";
import type { LeaseCalls } from "./lease-calls.ts";
import type { MembershipChanges } from "./membership-changes.ts";

/** The state and operations that the peer request handlers use. */
export interface PeerResponseParts {
  readonly membership: Pick<Membership, "members" | "clusterVersion" | "downgrade">;
  /** The version that this member reports. */
  readonly version: string;
  readonly store: MvccStore;
  readonly v2: V2Store;
  linearizableRead(done: ReadDone): void;
  readonly leases: LeaseCalls;
  readonly changes: Pick<MembershipChanges, "promoteHere">;
}

const promotePrefix = "/members/promote/";
const noHeader: ResponseHeader = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

/** Handles one request from a peer. An unknown path returns status 404. */
export async function servePeer(parts: PeerResponseParts, request: PeerRequest): Promise<PeerResponse> {
  const { method, path, body } = request;
  const { membership, version } = parts;
  if (method === "GET") {
    if (path === "/members") return json(200, encodeMembers(membership.members));
    if (path === "/version") {
      const cluster = membership.clusterVersion ?? "not_decided";
      return json(200, JSON.stringify({ etcdserver: version, etcdcluster: cluster, storage: cluster }));
    }
    if (path === "/downgrade/enabled") {
      // Use a linearizable read: a member of the older release decides from this value whether it may join.
      const failure = await catchUp(parts);
      if (failure !== undefined) return textLine(500, `failed linearized read: ${failure.message}`);

      // No trailing newline: etcd parses the whole body as a boolean.
      const word = encodeText(String(membership.downgrade.enabled));
      return { status: 200, headers: { "Content-Type": "text/plain" }, body: word };
    }
    if (path === holdsV2Path) return textLine(200, String(parts.v2.hasKeys));
    if (path === hashKvPath) return serveHashKv(parts.store, body);
    return textLine(404, "404 page not found");
  }
  if (path === "/leases") return keepAlive(parts, body);
  if (path === "/leases/internal") return timeToLive(parts, body);
  if (path.startsWith(promotePrefix)) return promote(parts, path.slice(promotePrefix.length));
  return textLine(404, "404 page not found");
}

async function keepAlive({ leases }: PeerResponseParts, body: Uint8Array): Promise<PeerResponse> {
  const { id } = LeaseKeepAliveRequest.decode(body);
  const renewal = await leases.renewHere(id);
  if (renewal === "notLeader") return textLine(400, "not a primary lessor");
  if (renewal === "leaseNotFound") return textLine(404, "lease not found");
  return protobuf(LeaseKeepAliveResponse.encode({ header: noHeader, id, ttl: renewal.ttl }));
}

async function timeToLive({ leases }: PeerResponseParts, body: Uint8Array): Promise<PeerResponse> {
  const { leaseTimeToLiveRequest: request } = leasepb.LeaseInternalRequest.decode(body);
  if (request === undefined) return textLine(400, "error unmarshalling request");

  const here = await leases.timeToLiveHere(request.id, { keys: request.keys });
  if (here === undefined) return textLine(500, "not a primary lessor");

  const { lease } = here;
  if (lease === undefined) return textLine(404, "lease not found");

  const response = { header: noHeader, id: request.id, ttl: lease.ttl, grantedTtl: lease.grantedTtl, keys: lease.keys };
  return protobuf(leasepb.LeaseInternalResponse.encode({ leaseTimeToLiveResponse: response }));
}

async function promote({ changes }: PeerResponseParts, idText: string): Promise<PeerResponse> {
  if (!/^\d{1,20}$/.test(idText)) return textLine(404, `member ${idText} not found in cluster`);
  const outcome = await changes.promoteHere(BigInt(idText));
  if (!(outcome instanceof Error)) return json(200, encodeMembers(outcome));
  if (!(outcome instanceof EtcdError)) return textLine(500, "Internal Server Error");
  return textLine(promoteStatuses[outcome.text] ?? 500, promoteTexts[outcome.text] ?? outcome.text);
}

const promoteStatuses: Readonly<Record<string, number>> = {
  "etcdserver: member not found": 404,
  "etcdserver: can only promote a learner member": 412,
  "etcdserver: can only promote a learner member which is in sync with leader": 412,
  "etcdserver: request timed out": 408,
};

/** Map from a client-facing error message to the message of etcd's membership package, which peer responses use. */
const promoteTexts: Readonly<Record<string, string>> = {
  "etcdserver: member not found": "membership: ID not found",
  "etcdserver: can only promote a learner member": "membership: can only promote a learner member",
};

function json(status: number, body: string): PeerResponse {
  return { status, headers: { "Content-Type": "application/json" }, body: encodeText(`${body}\n`) };
}

function protobuf(body: Uint8Array): PeerResponse {
  return { status: 200, headers: { "Content-Type": "application/protobuf" }, body };
}
