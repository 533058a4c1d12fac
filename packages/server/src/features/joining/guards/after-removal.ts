/**
 * Decides what a running member with `--join` does once it learns that it was removed. The decision depends on who
 * removed it.
 */

import type { Member } from "../../../member/index.ts";
import type { PeerClient } from "../../../ports/index.ts";
import { formatId, formatLineage, type RemovalCause } from "../../../state/membership/index.ts";
import { removalWait, type WaitRecord } from "../decide/wait-causes.ts";
import type { JoinConfig } from "../files/join-intent.ts";
import type { StatusResponse } from "../peers/protocol.ts";
import { peerUrlsOf, surveyPeers } from "../peers/survey.ts";
import type { GenerationGuard } from "./generation-guard.ts";

/** Whether a removed member restarts, and the wait record to store before it restarts or exits. */
export interface AfterRemoval {
  /** True if the member starts again in this process; false if the process exits with status 0. */
  readonly restarts: boolean;
  readonly waitRecord?: WaitRecord | undefined;
}

interface RemovalParts {
  readonly client: PeerClient;
  readonly join: JoinConfig;
  readonly generation: Pick<GenerationGuard, "acceptsRemoval">;
  /** Whether the member has had a leader since it started. */
  readonly hasFollowed: boolean;
}

/**
 * Decides whether a removed member restarts. Asks the peers for the cause, as a member often misses the entry that
 * removes it.
 */
export async function decideAfterRemoval(member: Member, parts: RemovalParts): Promise<AfterRemoval> {
  const { membership, memberId } = member;
  const { client, join, generation, hasFollowed } = parts;
  const after = (cause: RemovalCause) => ({
    restarts: cause === "automatic",
    waitRecord: removalWait(cause, join),
  });

  const applied = membership.removalCause(memberId);
  if (applied !== undefined) return after(applied);

  const requester = { id: formatId(memberId), clusterId: formatId(member.clusterId) };
  const urls = [...join.urls, ...peerUrlsOf(membership.members)];
  const responses = await surveyPeers(client, urls, { ...requester, except: member.options.advertisePeerUrls });
  const removers = responses.filter(
    ({ status }) =>
      status?.clusterId === requester.clusterId &&
      status.isRequesterRemoved &&
      generation.acceptsRemoval(status.generation),
  );

  const reported = reportedCause(removers);
  if (reported !== undefined) return after(reported);

  // If no peer knows the cause, rejoin at once only after a quorum recovery, or if the member has had no leader since
  // it started.
  const lineage = formatLineage(membership.generations);
  const isRecovery = removers.some(({ status }) => status?.generation !== lineage);
  if (isRecovery || (removers.length > 0 && !hasFollowed)) return after("automatic");

  // Restart if no peer responded. The peer that reported the removal is then unreachable, and the next start asks for
  // the cause again.
  return { restarts: !membership.isRemoved(memberId) && !responses.some(({ hasResponded }) => hasResponded) };
}

/** Returns the cause of the requester's removal, if any peer knows it. */
export function reportedCause(responses: readonly StatusResponse[]): RemovalCause | undefined {
  return responses.flatMap(({ status }) => status?.removalCause ?? [])[0];
}
