/**
 * The requests that members send each other about the witness. A release without one of the routes responds with 404.
 */

import { DecodeError, witnesspb } from "@etcd-ts/proto";
import { type Message, MessageType } from "@etcd-ts/raft";
import { within } from "../../lib/wait.ts";
import type { Member } from "../../member/index.ts";
import type { PeerRequest, PeerResponse } from "../../ports/index.ts";
import { formatId, parseId } from "../../state/membership/index.ts";

/**
 * The witness's sections of the peer report. `checked` checks the witness before it reports, and `last` reports the
 * result of the last check.
 */
export const witnessSections = {
  checked: { name: "witness", codec: witnesspb.WitnessReport },
  last: { name: "witness-last", codec: witnesspb.WitnessReport },
} as const;

/** The witness's routes on the peer port. */
export const witnessRoutes = {
  /** Returns the checksum of the sender's token, as the receiver reads it from the store. */
  read: { method: "POST", path: "/raft/witness/read" },
  /** Announces the sender's shutdown to the leader. */
  depart: { method: "POST", path: "/raft/witness/depart" },
} as const;

/** The name of a route in `witnessRoutes`. */
export type WitnessRoute = keyof typeof witnessRoutes;

/**
 * The HTTP statuses of the routes. `pending`: repeat the request. `unable`: the receiver cannot use the witness, or is
 * stopping.
 */
export const statuses = { ok: 200, pending: 202, unknownRoute: 404, unable: 503 } as const;

/** Sends a request to a peer. Resolves with undefined if it fails or times out. */
export async function askPeer(
  member: Member,
  { id, route, timeoutMs }: { id: bigint; route: WitnessRoute; timeoutMs: number },
): Promise<PeerResponse | undefined> {
  const { network, ports, memberId, membership } = member;
  const { method, path } = witnessRoutes[route];
  const sender = { witnessId: formatId(membership.witness?.id ?? 0n), memberId: formatId(memberId) };
  const body = witnesspb.WitnessPeerRequest.encode(sender);

  return await within(ports.clock, timeoutMs, network.request!(id, { method, path, body })).catch(() => undefined);
}

/** Returns the route of a request, or undefined if it is not about the witness. */
export function routeOf({ method, path }: PeerRequest): WitnessRoute | undefined {
  const routes = Object.keys(witnessRoutes) as WitnessRoute[];
  return routes.find((route) => witnessRoutes[route].method === method && witnessRoutes[route].path === path);
}

/** Returns the member that sent a request, or undefined unless it is a known member with the same witness. */
export function senderOf({ membership }: Member, { body }: PeerRequest): bigint | undefined {
  const sender = unlessMalformed(() => witnesspb.WitnessPeerRequest.decode(body));
  if (sender === undefined || membership.witness === undefined) return undefined;
  if (sender.witnessId !== formatId(membership.witness.id)) return undefined;

  return membership.member(parseId(sender.memberId) ?? 0n)?.id;
}

/** Builds a peer response from the name of a status and an optional protobuf body. */
export function responseOf(status: keyof typeof statuses, body: Uint8Array = new Uint8Array(0)): PeerResponse {
  return { status: statuses[status], headers: { "Content-Type": "application/protobuf" }, body };
}

/** Returns the IDs of the other voters to which the member is connected. */
export function connectedVoters({ membership, memberId, cluster }: Member): bigint[] {
  return membership.voters.map(({ id }) => id).filter((id) => id !== memberId && cluster.connectionOf(id).isConnected);
}

/** Resolves with the IDs of the voters that do not respond in time. */
export async function absentVoters(member: Member, timeoutMs: number): Promise<bigint[]> {
  const others = member.membership.voters.filter(({ id }) => id !== member.memberId);

  const requests = others.map(async ({ id }) => {
    const result = await within(member.ports.clock, timeoutMs, member.reportOf(id, witnessSections.last));
    return result === undefined || result.state === "failed" ? [id] : [];
  });
  return (await Promise.all(requests)).flat();
}

/** Returns whether the member is a voter, and the number of voters is even. */
export function isInHalf({ membership: { voters }, memberId }: Member): boolean {
  return voters.length % 2 === 0 && voters.some(({ id }) => id === memberId);
}

function unlessMalformed<Message>(decode: () => Message): Message | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

/** Returns whether this member and the voters that it is connected to are a majority. */
export function isMajorityConnected(member: Member): boolean {
  return 2 * (connectedVoters(member).length + 1) > member.membership.voters.length;
}

/** Returns whether a Raft message requests or grants a vote. */
export function isElectionMessage({ type }: Message): boolean {
  const { preVote, preVoteResp, vote, voteResp } = MessageType;
  return type === preVote || type === preVoteResp || type === vote || type === voteResp;
}
