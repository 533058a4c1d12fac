/**
 * `POST /cluster/recovery`: a survivor sends its last log position, and a peer reports whether it has a client write beyond
 * it. The request changes nothing. A member responds as soon as its WAL is open, even while its own start waits for the survivor.
 */
import { assert } from "../../lib/assert.ts";
import { waitMs, within } from "../../lib/wait.ts";
import { hasWritesBeyond, type Identity, type MemberPorts, type OwnHistory } from "../../member/index.ts";
import type { PeerResponse } from "../../ports/index.ts";
import { formatId, type ReadonlyMember } from "../../state/membership/index.ts";
import type { Survivor } from "../recovery/index.ts";
import { fieldsOf, joinStatuses, json, jsonResponse } from "./protocol.ts";

/** The path of the request on the peer port. */
export const recoveryPath = "/cluster/recovery";

const pollMs = 500;
const requestMs = 2_000;

/** A member of the survivor's cluster that has responded. */
export interface RecoveryPeer {
  readonly member: ReadonlyMember;
  readonly hasMore: boolean;
}

/** Responds to a survivor. `own` is undefined while this member's WAL is not open. */
export function respondToSurvivor(
  body: Uint8Array,
  own: (Omit<OwnHistory, "membership"> & { readonly identity: Identity }) | undefined,
): PeerResponse {
  const { index, term, commit } = fieldsOf(body);
  if (!isIndex(index) || !isIndex(term) || !isIndex(commit))
    return jsonResponse(joinStatuses.malformed, { error: "the request needs an index, a term and a commit index" });
  if (own === undefined) return jsonResponse(joinStatuses.retry, { error: "the member is starting" });

  // Logs are ordered as in an election. Otherwise two survivors with different last entries would each defer to the other.
  const lastIndex = own.raftLog.lastIndex();
  const lastTerm = own.raftLog.term(lastIndex);
  assert(typeof lastTerm === "number", "a log knows the term of its last entry");
  const isAhead = lastTerm === term ? lastIndex > index : lastTerm > term;

  const hasMore = isAhead && hasWritesBeyond(own, { index, term, commit, loss: "unknown" });
  return jsonResponse(joinStatuses.ok, { id: formatId(own.identity.memberId), hasMore });
}

function isIndex(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** Returns the other members that respond within `timeoutMs`, which leaves time for those that start together with the survivor. */
export async function findRecoveryPeers(
  { peerClient, clock }: Pick<MemberPorts, "peerClient" | "clock">,
  { survivor, timeoutMs }: { readonly survivor: Survivor; readonly timeoutMs: number },
): Promise<RecoveryPeer[]> {
  const { index, term, commit, membership, memberId } = survivor;
  const request = { method: "POST", path: recoveryPath, body: json({ index, term, commit }) } as const;
  const endMs = clock.nowMs() + timeoutMs;

  const ask = async (url: string) => {
    const response = await within(clock, requestMs, peerClient.ask(url, request)).catch(() => undefined);
    return fieldsOf(response?.body ?? "");
  };
  const find = async (member: ReadonlyMember): Promise<RecoveryPeer[]> => {
    for (; clock.nowMs() < endMs; await waitMs(clock, pollMs)) {
      const responses = await Promise.all(member.peerUrls.map(ask));
      const own = responses.find(({ id }) => id === formatId(member.id));
      if (own !== undefined) return [{ member, hasMore: own["hasMore"] === true }];
    }
    return [];
  };

  const others = membership.members.filter(({ id }) => id !== memberId);
  return (await Promise.all(others.map(find))).flat();
}
