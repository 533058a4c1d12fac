/** Handles the peer port requests with which machines joined and left a cluster in releases before 2.0. */
import { EtcdError } from "@etcd-ts/proto";
import { parseObject } from "../../lib/parse-json.ts";
import type { HttpRequest, HttpResponse } from "../../ports/index.ts";
import { machinesPath, recordMachine, recordMachineGone } from "../../state/v2/index.ts";
import { plainError } from "../http/index.ts";
import { type ClusterMember, propose, type V2Member } from "../v2/index.ts";
import type { LegacyParts } from "./legacy-dialect.ts";
import { parameterError } from "./legacy-responses.ts";

interface JoinRequest {
  readonly name: string;
  readonly peerUrl: string;
  readonly clientUrl: string;
  /**
   * The ID of the member that the joining machine replaces: one that served at the same address and has lost its disk.
   */
  readonly replaces: string | undefined;
}

/** Handles a join request at the leader, even if the machine is already a member. Responds with the Raft index. */
export async function takeIn(
  request: HttpRequest,
  { activeSize, ...parts }: LegacyParts & { readonly activeSize: number },
): Promise<HttpResponse> {
  const wanted = joinRequestIn(request.body);
  if (wanted === undefined) return plainError(500, "a join request must include name, raftURL and etcdURL");

  const { member } = parts;
  const members = member.members();
  const own = members.find(({ peerUrls }) => peerUrls.includes(wanted.peerUrl));
  const hasSameName = own !== undefined && (own.name === wanted.name || own.name === "");
  if (own === undefined ? members.some(({ name }) => name === wanted.name) : !hasSameName) {
    return parameterError(109, wanted.clientUrl, parts);
  }

  const isLost = own !== undefined && wanted.replaces === own.id.toString(16);
  if (own !== undefined && !isLost) return indexResponse(member);
  if (own === undefined && members.length >= activeSize) return parameterError(103, "", parts);

  return told(member, async () => {
    if (isLost) await member.removeMember(own.id);
    // Record the machine before it becomes a voter, because the cluster may then lack a quorum until it has started.
    const { failure } = await propose(recordMachine({ ...wanted, dialect: parts.dialect }), member);
    if (failure !== undefined) return failure.cause;
    const outcome = await member.addMember([wanted.peerUrl]);
    if (typeof outcome !== "string") return undefined;
    await propose(recordMachineGone(wanted.name), member);
    return outcome;
  });
}

/**
 * Removes a machine from the cluster and from the machine list. Resolves to a response with the Raft index, or to
 * undefined if the machine was already removed.
 */
export function dismiss(member: V2Member, machine: ClusterMember): Promise<HttpResponse | undefined> {
  let isThere = true;
  const response = told(member, async () => {
    isThere = (await member.removeMember(machine.id)) === "done";
    const name = machineName(member, machine);
    if (!isThere || name === "") return undefined;
    const { failure } = await propose(recordMachineGone(name), member);
    // A missing record is not a failure.
    return failure === undefined || failure.code === 100 ? undefined : failure.cause;
  });
  return response.then((one) => (isThere ? one : undefined));
}

/**
 * Returns a machine's name. For one that has joined but not started, it is looked up in the record of its join request.
 */
export function machineName(member: V2Member, { name, peerUrls }: Pick<ClusterMember, "name" | "peerUrls">): string {
  if (name !== "") return name;
  // etcd 0.2 stored the URL unescaped, and later releases percent-encoded it.
  const url = peerUrls[0] ?? "";
  const fields = [`raft=${url}`, `raft=${encodeURIComponent(url)}`];
  const records = member.peek(machinesPath)?.nodes ?? [];
  const record = records.find(({ value }) => value?.split("&").some((field) => fields.includes(field)));
  return record?.key.replace(/^.*\//, "") ?? "";
}

async function told(member: V2Member, change: () => Promise<string | undefined>): Promise<HttpResponse> {
  try {
    const failure = await change();
    return failure === undefined ? indexResponse(member) : plainError(500, failure);
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return plainError(500, error.message);
  }
}

/** Returns a response whose body is the member's Raft index, as a varint padded to eight bytes. */
function indexResponse(member: V2Member): HttpResponse {
  const body = new Uint8Array(8);
  let rest = member.raftIndex();
  let at = 0;
  for (; rest >= 128 && at < 7; at++) {
    body[at] = (rest % 128) + 128;
    rest = Math.floor(rest / 128);
  }

  body[at] = rest;
  return { status: 200, headers: { "Content-Type": "application/octet-stream" }, body };
}

function joinRequestIn(body: Uint8Array): JoinRequest | undefined {
  const { name, raftURL: peerUrl, etcdURL: clientUrl, replaces } = parseObject(body) ?? {};
  if (typeof name !== "string" || name === "" || name.includes("/") || typeof clientUrl !== "string") return undefined;
  if (typeof peerUrl !== "string" || !/^https?:\/\/[^/]+$/.test(peerUrl)) return undefined;
  return { name, peerUrl, clientUrl, replaces: typeof replaces === "string" ? replaces : undefined };
}
