/**
 * Records that the v2 tree holds besides the keys of clients: the members of the cluster and the cluster's version, below `/0`, and for
 * releases before 2.0 the machines and the configuration below the keys themselves. etcd's members write these when a
 * change of membership or an attribute is applied; they are part of snapshots, and each increments the v2 index.
 * The functions return the requests. Those for adding, updating and removing a member are applied with the change, and are not logged.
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
    Request.create({
      method: "PUT",
      path: `${namespaces.members}/removed_members/${id.toString(16)}`,
      prevExist: false,
    }),
  ];
}

/** Returns the request by which a member publishes its name and client URLs; this one goes through the log. */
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

/** Returns the request by which the cluster agrees on a version, `3.4.0`; this one goes through the log. */
export function recordClusterVersion(version: string): Request {
  return Request.create({ method: "PUT", path: `${namespaces.members}/version`, val: version });
}

/** Returns the request that registers a machine in the pre-2.0 format, with one URL of each kind. This one is proposed through the log. */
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

/** Where releases before 2.0 keep their machines. */
export const machinesPath: string = `${namespaces.keys}/_etcd/machines`;
/** Where 0.4 keeps the cluster's configuration. */
export const clusterConfigPath: string = `${namespaces.keys}/_etcd/config`;

function memberPath(id: bigint): string {
  return `${namespaces.members}/members/${id.toString(16)}`;
}

function raftAttributes(id: bigint): string {
  return `${memberPath(id)}/raftAttributes`;
}

function raftValue({ peerUrls, isLearner }: Pick<RecordedMember, "peerUrls" | "isLearner">): string {
  return `{"peerURLs":[${peerUrls.map(quote).join(",")}]${isLearner ? ',"isLearner":true' : ""}}`;
}
