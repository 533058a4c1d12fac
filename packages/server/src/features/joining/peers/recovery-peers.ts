/**
 * `POST /cluster/recovery`: the survivor (the member on which a quorum recovery runs) sends its last log position, and
 * a peer reports whether it has a client write beyond that position. The request changes nothing. A peer responds as
 * soon as its WAL is open, even while its own startup is waiting for the survivor.
 */

import * as v from "valibot";
import { count, fieldsOf, validated } from "../../../lib/json-schema.ts";
import { waitMs } from "../../../lib/wait.ts";
import { hasWritesBeyond, type Identity, type OwnHistory } from "../../../member/index.ts";
import type { Clock, PeerClient, PeerResponse } from "../../../ports/index.ts";
import { formatId, type ReadonlyMember } from "../../../state/membership/index.ts";
import { othersOf, type Survivor } from "../../recovery/index.ts";
import { isBehind, positionAt } from "../copies/log-summary.ts";
import { joinStatuses, json, jsonResponse } from "./protocol.ts";

/** The path on the peer port of the request that precedes a quorum recovery. */
export const recoveryPath = "/cluster/recovery";

const positionSchema = v.object({ index: count, term: count, commit: count });

const pollMs = 500;
/** How long a survivor looks for peers that would make its recovery unnecessary or harmful. */
const searchMs = 3_000;

/** A member of the cluster that has responded to the survivor of a quorum recovery. */
export interface RecoveryPeer {
  readonly member: ReadonlyMember;
  readonly hasMore: boolean;
}

/**
 * Responds to the request of a survivor (the member on which a quorum recovery runs). `own` is undefined while this
 * member's WAL is not open.
 */
export function respondToSurvivor(
  body: Uint8Array,
  own: (Omit<OwnHistory, "membership"> & { readonly identity: Identity }) | undefined,
): PeerResponse {
  const position = validated(positionSchema, fieldsOf(body));
  if (position === undefined)
    return jsonResponse(joinStatuses.malformed, { error: "the request needs an index, a term and a commit index" });
  if (own === undefined) return jsonResponse(joinStatuses.retry, { error: "the member is starting" });

  // Compare the logs as a Raft election does, by term and then by index. Otherwise two survivors with different last
  // entries would each defer to the other.
  const isAhead = isBehind(position, positionAt(own.raftLog, own.raftLog.lastIndex()));

  const hasMore = isAhead && hasWritesBeyond(own, { ...position, loss: "unknown" });
  return jsonResponse(joinStatuses.ok, { id: formatId(own.identity.memberId), hasMore });
}

/**
 * Returns the other members that respond within `searchMs`. The wait gives members that start at the same time as the
 * survivor a chance to respond. `client` must have a short timeout.
 */
export async function findRecoveryPeers(client: PeerClient, clock: Clock, survivor: Survivor): Promise<RecoveryPeer[]> {
  const { index, term, commit } = survivor;
  const request = { method: "POST", path: recoveryPath, body: json({ index, term, commit }) } as const;
  const endMs = clock.nowMs() + searchMs;

  const ask = async (url: string) => {
    const response = await client.ask(url, request).catch(() => undefined);
    return fieldsOf(response?.body);
  };
  const find = async (member: ReadonlyMember): Promise<RecoveryPeer[]> => {
    for (; clock.nowMs() < endMs; await waitMs(clock, pollMs)) {
      const responses = await Promise.all(member.peerUrls.map(ask));
      const own = responses.find(({ id }) => id === formatId(member.id));
      if (own !== undefined) return [{ member, hasMore: own["hasMore"] === true }];
    }
    return [];
  };

  return (await Promise.all(othersOf(survivor).map(find))).flat();
}
