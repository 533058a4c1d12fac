/**
 * Asks the peers of a restarting member with `--join` whether it was removed, or runs elsewhere. A peer that does not
 * respond shows nothing, because a restart must not depend on the peers being up.
 */
import { waitMs } from "../../lib/wait.ts";
import type { Identity, MemberOptions, MemberPorts } from "../../member/index.ts";
import { formatId, type Membership } from "../../state/membership/index.ts";
import { reportedCause } from "./after-removal.ts";
import { type JoinConfig, pauseMsAfter } from "./first-start.ts";
import type { GenerationGuard, StoredHistory } from "./generation-guard.ts";
import { isCopyOf } from "./move-check.ts";
import type { Requester, StatusResponse } from "./protocol.ts";
import { QuarantineError } from "./quarantine.ts";
import { copyQuarantine, removalQuarantine } from "./wait-causes.ts";

/** Thrown to abort a start if the data directory belongs to no current member. */
export class ObsoleteDataError extends Error {
  readonly memberId: string;

  constructor(memberId: string, reason: string) {
    super(reason);
    this.memberId = memberId;
  }
}

/** The member that restarts, and the way to ask its peers. */
export interface Restart {
  readonly ports: MemberPorts;
  readonly options: MemberOptions;
  readonly join: JoinConfig;
  readonly identity: Identity;
  readonly generation: Pick<GenerationGuard, "findRemover">;
  /** Requests the status of the peers at `urls`, with a short timeout. */
  survey(requester: Requester, urls: readonly string[]): Promise<StatusResponse[]>;
}

/** Rejects with `QuarantineError` or `ObsoleteDataError` if the peers in `--join` show that the member must not start. */
export async function checkListedPeers(restart: Restart): Promise<void> {
  const { options, join, identity, survey } = restart;
  const own = await checkRemoval(restart, join.urls);

  const recorded = [...new Set(own.flatMap(({ status }) => status!.requesterUrls))];
  const self = { id: formatId(identity.memberId), peerUrls: options.advertisePeerUrls };
  const copy = (await survey({}, recorded)).find(({ status }) => status && isCopyOf(status, self));
  if (copy !== undefined) throw new QuarantineError(copyQuarantine(`member ${self.id} is running at ${copy.url}`));
}

/**
 * Rejects likewise if a member that `--join` does not list reports a removal. After machines were replaced, `--join` may
 * omit the survivor of a quorum recovery, and the members that it removed could otherwise elect their own leader.
 */
export async function checkUnlistedPeers(
  restart: Restart,
  stored: { readonly membership: Membership; readonly appliedIndex: number },
): Promise<void> {
  const others = stored.membership.members.filter(({ id }) => id !== restart.identity.memberId);
  const unlisted = others.flatMap(({ peerUrls }) => peerUrls).filter((url) => !restart.join.urls.includes(url));
  if (unlisted.length > 0) await checkRemoval(restart, unlisted, stored);
}

/** Returns the responses from the member's cluster, unless one reports its removal. Waits while a peer recovers. */
async function checkRemoval(
  { ports, options, join, identity, generation, survey }: Restart,
  urls: readonly string[],
  stored?: StoredHistory,
): Promise<StatusResponse[]> {
  const requester = { id: formatId(identity.memberId), clusterId: formatId(identity.clusterId) };
  let responses = await survey(requester, urls);
  for (let round = 0; responses.some(({ status }) => status?.state === "recovering"); round++) {
    if (round === 0) ports.log.warn("waiting for a peer that recovers from quorum loss");
    await waitMs(ports.clock, pauseMsAfter(round));
    responses = await survey(requester, urls);
  }

  const own = responses.filter(({ status }) => status?.clusterId === requester.clusterId);
  const remover = await generation.findRemover(own, { ports, options }, stored);
  if (remover === undefined) return own;

  const cause = reportedCause(own);
  if (cause !== undefined) throw new QuarantineError(removalQuarantine(cause, join));
  throw new ObsoleteDataError(requester.id, `${remover.url} reports that member ${requester.id} was removed`);
}
