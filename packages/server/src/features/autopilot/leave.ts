/**
 * Both sides of `etcd leave`: a request on the peer port that asks the leader to remove members. It is authenticated
 * like a join, so it grants no new privilege: a member that may join gets all data and a vote.
 *
 * The requester repeats the request until the members are gone. The leader keeps no lasting state, so a change of
 * leader loses nothing.
 */

import * as v from "valibot";
import { fieldsOf, listOf } from "../../lib/json-schema.ts";
import { waitMs } from "../../lib/wait.ts";
import { confirmLeadership, type Member } from "../../member/index.ts";
import type { Clock, Logger, PeerClient, PeerResponse } from "../../ports/index.ts";
import { json, jsonResponse, type PeerAuth } from "../joining/index.ts";

/** The peer endpoint that takes requests to leave. */
export const leavePath = "/cluster/leave";

const statuses = { gone: 200, waiting: 202, malformed: 400, denied: 403, impossible: 409, notLeader: 503 } as const;
const refusals: ReadonlySet<number> = new Set([statuses.malformed, statuses.denied, statuses.impossible]);
const retryMs = 250;
/** The timeout of `requestLeave`. It is shorter than the 120 s that the Helm chart gives a pod to stop. */
const leaveTimeoutMs = 100_000;
/** Maximum number of URLs that `requestLeave` keeps to try, including the leader URLs that other members return. */
const urlsMax = 64;

/** The member that handles a request to leave, its peer authentication, and the callback that starts the removal. */
export interface LeaveServer {
  readonly member: Member;
  readonly auth: PeerAuth;
  askToLeave(ids: readonly bigint[]): void;
}

/** Handles one request to leave. */
export async function answerLeave(server: LeaveServer, body: Uint8Array): Promise<PeerResponse> {
  const { member } = server;
  const { membership } = member;
  const { members, token } = fieldsOf(body);
  const refusal = await server.auth.refusal(member, token);
  if (refusal !== undefined) return jsonResponse(statuses.denied, { message: refusal });
  const names = v.parse(listOf(v.string()), members);
  if (names.length === 0 || names.includes(""))
    return jsonResponse(statuses.malformed, { message: "give the name or peer URL of each member that is to leave" });
  // Only a leader confirmed by a quorum can be sure that no member has this name.
  if (!(await confirmLeadership(member))) {
    const leaderUrls = membership.member(member.leaderId)?.peerUrls ?? [];
    return jsonResponse(statuses.notLeader, { message: "no leader with a quorum has responded", leaderUrls });
  }
  const named = (text: string) =>
    membership.members.filter(({ name, peerUrls }) => name === text || peerUrls.includes(text));
  const ambiguous = names.find((name) => named(name).length > 1);
  if (ambiguous !== undefined)
    return jsonResponse(statuses.impossible, { message: `several members are named ${ambiguous}; give a peer URL` });
  const leaving = names.flatMap(named);
  if (leaving.length === 0) {
    const names = membership.members.map(({ name, peerUrls }) => name || peerUrls[0]);
    const message = `the members are now: ${names.join(", ")}`;
    return jsonResponse(statuses.gone, { message });
  }
  if (membership.voters.every((voter) => leaving.includes(voter)))
    return jsonResponse(statuses.impossible, { message: "no voter would remain; to end a cluster, stop its members" });
  server.askToLeave(leaving.map(({ id }) => id));
  const message = "the leader removes a voter only while a majority of the remaining voters is healthy";
  return jsonResponse(statuses.waiting, { message, found: names.filter((name) => named(name).length > 0) });
}

/** The members to remove, the peer URLs to send the request to, and the join token that authenticates it. */
export interface LeaveRequest {
  /** Peer URLs to which the request may be sent. They can belong to any members, and some may be unreachable. */
  readonly urls: readonly string[];
  /** The names or peer URLs of the members to remove. A value that matches no member counts as already removed. */
  readonly members: readonly string[];
  readonly token: string;
}

/** Resolves once the leader confirms that the members are gone. Rejects if it refuses, or after 100 s. */
export async function requestLeave(
  { client, clock, log }: { readonly client: PeerClient; readonly clock: Clock; readonly log: Logger },
  { urls, members, token }: LeaveRequest,
): Promise<void> {
  const request = { method: "POST", path: leavePath, body: json({ members, token }) } as const;
  const deadlineMs = clock.nowMs() + leaveTimeoutMs;
  /** The remaining URLs, with the next one to try first. */
  let queue = [...new Set(urls)];
  /** The values that have matched no member so far. */
  let unknown = members;
  const outcomes = new Map<string, string>();
  while (clock.nowMs() < deadlineMs) {
    const url = queue[0]!;
    const { status, message, leaderUrls, found } = await client
      .ask(url, request)
      .then(outcomeOf, (error: Error) => failure(error.message));
    unknown = unknown.filter((name) => !found.includes(name));
    if (status === statuses.gone) {
      const left = members.filter((name) => !unknown.includes(name));
      if (left.length > 0) log.info(`left the cluster; ${message}`, { members: left });
      if (unknown.length > 0) log.warn(`no member has this name or peer URL; ${message}`, { members: unknown });
      return;
    }
    if (refusals.has(status)) throw new Error(`${url}: ${message}`);
    if (outcomes.get(url) !== message) log.info("waiting to leave the cluster", { url, reason: message });
    outcomes.set(url, message);
    if (status !== statuses.waiting) queue = [...new Set([...leaderUrls, ...queue.slice(1), url])].slice(0, urlsMax);
    await waitMs(clock, retryMs);
  }
  throw new Error(`timed out: ${[...outcomes].map(([url, message]) => `${url}: ${message}`).join("; ")}`);
}

interface Outcome {
  readonly status: number;
  readonly message: string;
  readonly leaderUrls: readonly string[];
  /** The requested names and peer URLs that are still those of members. */
  readonly found: readonly string[];
}

/** Parses a response. Status 0 means that it came from another kind of server or from a member that is starting. */
function outcomeOf({ status, body }: PeerResponse): Outcome {
  const { message, leaderUrls, found } = fieldsOf(body);
  const isKnown = Object.values<number>(statuses).includes(status);
  if (!isKnown || typeof message !== "string")
    return failure(`status ${status}: not a running member of etcd-ts 1.1 or later`);

  const texts = listOf(v.string());
  return { status, message, leaderUrls: v.parse(texts, leaderUrls), found: v.parse(texts, found) };
}

function failure(message: string): Outcome {
  return { status: 0, message, leaderUrls: [], found: [] };
}
