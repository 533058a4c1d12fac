/**
 * Builds the v2 requests for the records that the v2 tree holds besides clients' keys. These are the cluster's members
 * and version, under `/0`, and for releases before 2.0 the machines and the configuration, among the clients' keys.
 * etcd members write these records when they apply a membership or attribute change. The records are part of snapshots,
 * and each write increments the v2 index.
 *
 * The requests that add, update and remove a member are applied locally together with the membership change, and do not
 * go through the Raft log.
 */

import { Request } from "@etcd-ts/proto";
import { quote } from "../../lib/go-json.ts";
import { namespaces } from "./paths.ts";

/** The member attributes that are stored in the tree. */
export interface RecordedMember {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

/** Returns the request that records a member who joined. */
export function recordAddedMember(member: Pick<RecordedMember, "id" | "peerUrls" | "isLearner">): Request {
  return Request.create({ method: "PUT", path: raftAttributes(member.id), val: raftValue(member), prevExist: false });
}

/** Returns the request that records a member's new peer URLs, or its promotion. */
export function recordUpdatedMember(member: Pick<RecordedMember, "id" | "peerUrls" | "isLearner">): Request {
  return Request.create({ method: "PUT", path: raftAttributes(member.id), val: raftValue(member), prevExist: true });
}

/** Returns the requests that record a member's permanent removal. */
export function recordRemovedMember(id: bigint): Request[] {
  return [
    Request.create({ method: "DELETE", path: memberPath(id), dir: true, recursive: true }),
    Request.create({ method: "PUT", path: removedPath(id), prevExist: false }),
  ];
}

/** Returns the request that writes the record of a member's removal again. Its only effect is on the v2 index. */
export function recordRemovalAgain(id: bigint): Request {
  return Request.create({ method: "PUT", path: removedPath(id) });
}

/**
 * Returns the v2 request with which a member publishes its name and client URLs. The request is proposed through the
 * Raft log.
 */
export function recordAttributes({
  id,
  name,
  clientUrls,
}: Pick<RecordedMember, "id" | "name" | "clientUrls">): Request {
  const fields = [
    ...(name === "" ? [] : [`"name":${quote(name)}`]),
    ...(clientUrls.length === 0 ? [] : [`"clientURLs":[${clientUrls.map(quote).join(",")}]`]),
  ];
  return Request.create({ method: "PUT", path: `${memberPath(id)}/attributes`, val: `{${fields.join(",")}}` });
}

/**
 * Returns the v2 request that sets the cluster version, such as `3.4.0`. The request is proposed through the Raft log.
 */
export function recordClusterVersion(version: string): Request {
  return Request.create({ method: "PUT", path: `${namespaces.members}/version`, val: version });
}

/**
 * Returns the v2 request that registers a machine in the pre-2.0 format, with one peer URL and one client URL. The
 * request is proposed through the Raft log.
 */
export function recordMachine({
  dialect,
  name,
  peerUrl,
  clientUrl,
}: {
  dialect: "0.2" | "0.3" | "0.4";
  name: string;
  peerUrl: string;
  clientUrl: string;
}): Request {
  const peer = encodeURIComponent(peerUrl);
  const client = encodeURIComponent(clientUrl);
  const val = dialect === "0.2" ? `raft=${peerUrl}&etcd=${clientUrl}` : `etcd=${client}&raft=${peer}`;
  return Request.create({ method: "PUT", path: `${machinesPath}/${name}`, val });
}

/** Returns the request that unregisters a machine. It is proposed through the log. */
export function recordMachineGone(name: string): Request {
  return Request.create({ method: "DELETE", path: `${machinesPath}/${name}` });
}

/** The v2 directory in which releases before 2.0 store their machines (members). */
export const machinesPath: string = `${namespaces.keys}/_etcd/machines`;
/** The v2 path at which etcd 0.4 stores the cluster's configuration. */
export const clusterConfigPath: string = `${namespaces.keys}/_etcd/config`;

function memberPath(id: bigint): string {
  return `${namespaces.members}/members/${id.toString(16)}`;
}

function removedPath(id: bigint): string {
  return `${namespaces.members}/removed_members/${id.toString(16)}`;
}

function raftAttributes(id: bigint): string {
  return `${memberPath(id)}/raftAttributes`;
}

function raftValue({ peerUrls, isLearner }: Pick<RecordedMember, "peerUrls" | "isLearner">): string {
  return `{"peerURLs":[${peerUrls.map(quote).join(",")}]${isLearner ? ',"isLearner":true' : ""}}`;
}
