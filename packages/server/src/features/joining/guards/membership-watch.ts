/**
 * Keeps a running member with `--join` attached to its cluster. It updates the member's peer URLs in the member list
 * when they have changed, and asks the peers in `--join` for their status while the member is a learner, has no leader,
 * or has not confirmed that its URLs are recorded. Otherwise it only looks for a recovered cluster at the listed URLs
 * that belong to no member.
 */

import { waitMs } from "../../../lib/wait.ts";
import { catchUp, type Member, recordAction } from "../../../member/index.ts";
import type { PeerClient, PeerNetwork } from "../../../ports/index.ts";
import { formatId, type ReadonlyMember } from "../../../state/membership/index.ts";
import { findCopy, hasSameItems, memberOf, type PeerStatus } from "../peers/protocol.ts";
import { findOtherHistory } from "../peers/rival-cluster.ts";
import { surveyPeers } from "../peers/survey.ts";
import type { GenerationGuard } from "./generation-guard.ts";

const intervalMs = 1_000;
/** The interval between searches for a recovered cluster. */
const searchIntervalMs = 15_000;

/** The listed peers, the ways to reach them, and the callback for when they report this member as removed. */
export interface WatchOptions {
  readonly urls: readonly string[];
  readonly client: PeerClient;
  readonly network: PeerNetwork;
  readonly generation: Pick<GenerationGuard, "acceptsRemoval" | "waitForChoice">;
  onRemoved(): void;
  /** Called if this member has new peer URLs, and another process with the same member ID is still running. */
  onCopy(evidence: string): void;
}

/**
 * Keeps the member attached to its cluster and its peer URLs up to date, until the member stops or learns that it was
 * removed.
 */
export async function watchMembership(member: Member, options: WatchOptions): Promise<void> {
  const { clock, log } = member.ports;
  const update = new UrlUpdate(member, options);
  let moved: ReadonlyMember[] = [];
  // Add the URLs of moved peers again, because every change of the member list resets the URLs that the network dials.
  member.events.membersChanged.subscribe(() => {
    moved = dialMoved(member, options.network, moved);
  });

  // Search in the background, because the URL of a machine that no longer exists takes long to fail.
  let searchAtMs = clock.nowMs() + searchIntervalMs;
  const search = async () => {
    searchAtMs = Number.POSITIVE_INFINITY;
    const evidence = await findOtherHistory(member, options);
    if (evidence === undefined) searchAtMs = clock.nowMs() + searchIntervalMs;
    else if (!member.lifetime.isOver) options.generation.waitForChoice(evidence);
  };

  await waitMs(clock, intervalMs);
  while (!member.lifetime.isOver) {
    const isAdrift = !update.isSettled || !isFollowing(member) || hasNewUrls(member);
    if (!isAdrift && clock.nowMs() >= searchAtMs) void search().catch((error: Error) => member.fail(error));

    const peers = isAdrift ? await consultPeers(member, options) : [];
    if (member.lifetime.isOver) return;
    if (peers.some((peer) => peer.isRequesterRemoved && options.generation.acceptsRemoval(peer.generation))) {
      log.warn("a peer reports that this member is not in the cluster");
      return options.onRemoved();
    }

    const advertised = peers.flatMap(({ self }) => (self ? memberOf(self) : []));
    if (advertised.length > 0) moved = dialMoved(member, options.network, advertised);
    if (isAdrift && member.serving) await update.attempt(peers.find(({ isLeader }) => isLeader));
    await waitMs(clock, intervalMs);
  }
}

/**
 * Returns whether this member is a voter with a leader. A learner never times out on its leader, so its `leaderId` may
 * be stale.
 */
function isFollowing({ leaderId, membership, memberId }: Member): boolean {
  return leaderId !== 0n && membership.member(memberId)?.isLearner === false;
}

function hasNewUrls({ membership, memberId, options }: Member): boolean {
  const recorded = membership.member(memberId)?.peerUrls;
  return recorded !== undefined && !hasSameItems(recorded, options.advertisePeerUrls);
}

/** Returns the statuses of the listed peers that belong to this member's cluster. */
async function consultPeers(member: Member, { urls, client }: WatchOptions): Promise<PeerStatus[]> {
  const requester = { id: formatId(member.memberId), clusterId: formatId(member.clusterId) };
  const responses = await surveyPeers(client, urls, requester);
  return responses.flatMap(({ status }) => (status?.clusterId === requester.clusterId ? status : []));
}

/**
 * For each peer that advertises other URLs than the member list has, makes the network dial the advertised URLs too.
 * Returns those peers. If a majority has moved, no update of the member list can commit unless those URLs are dialled.
 */
function dialMoved({ membership }: Member, network: PeerNetwork, peers: readonly ReadonlyMember[]): ReadonlyMember[] {
  const recordedOf = (id: bigint) => membership.member(id)?.peerUrls ?? [];
  const moved = peers.filter(
    ({ id, peerUrls }) => !membership.isRemoved(id) && !hasSameItems(recordedOf(id), peerUrls),
  );
  for (const { id, peerUrls } of moved) network.addPeer(id, [...new Set([...recordedOf(id), ...peerUrls])]);
  return moved;
}

/** Updates this member's entry in the member list to its advertised peer URLs. */
class UrlUpdate {
  /** Whether the member list is known to have this member's advertised peer URLs. */
  isSettled = false;
  readonly #member: Member;
  readonly #options: WatchOptions;
  /**
   * The audit log reason for a proposed update. It is kept across attempts, because a proposal that times out may still
   * commit.
   */
  #reason: string | undefined;
  #loggedProblem: string | undefined;

  constructor(member: Member, options: WatchOptions) {
    this.#member = member;
    this.#options = options;
  }

  /**
   * Tries once to update the peer URLs in the member list. Logs a failure unless it is the same as the last one.
   * `leader` is the leader's status, if the leader responded.
   */
  async attempt(leader: PeerStatus | undefined): Promise<void> {
    const member = this.#member;
    const recorded = await this.#recordedUrls(leader);
    if (recorded === undefined) return;
    const problem = hasSameItems(recorded, member.options.advertisePeerUrls)
      ? undefined
      : await this.#propose(recorded);
    if (problem !== undefined && problem !== this.#loggedProblem)
      member.ports.log.warn("cannot update the peer URLs yet", { reason: problem });
    this.#loggedProblem = problem;
    this.isSettled = problem === undefined;
    if (!this.isSettled || this.#reason === undefined) return;
    recordAction(member, { action: "update-peer-urls", memberId: member.memberId, reason: this.#reason });
    this.#reason = undefined;
  }

  /**
   * Returns this member's URLs in the member list. Prefers the leader's list, because a member with stale URLs may not
   * catch up.
   */
  async #recordedUrls(leader: PeerStatus | undefined): Promise<readonly string[] | undefined> {
    const member = this.#member;
    if (leader !== undefined) return leader.requesterUrls;
    return (await catchUp(member)) === undefined ? member.membership.member(member.memberId)?.peerUrls : undefined;
  }

  /** Proposes to register this member's advertised peer URLs. Returns an error message if they cannot be registered. */
  async #propose(recorded: readonly string[]): Promise<string | undefined> {
    const member = this.#member;
    const own = { id: formatId(member.memberId), peerUrls: member.options.advertisePeerUrls };
    const responses = await surveyPeers(this.#options.client, [...own.peerUrls, ...recorded], { isDirect: true });
    const copy = findCopy(responses, own);
    if (copy !== undefined) {
      const evidence = `another process runs this member at ${copy.url}`;
      this.#options.onCopy(evidence);
      return evidence;
    }
    if (!responses.some(({ url, status }) => own.peerUrls.includes(url) && status?.self?.id === own.id))
      return `${own.peerUrls.join(",")} does not lead to this member: check --initial-advertise-peer-urls`;

    // Two members that have swapped addresses would each wait for the other's peer URLs. To break the deadlock, each
    // first releases its old URLs by registering a placeholder.
    const holder = member.membership.members.find(
      ({ id, peerUrls }) => id !== member.memberId && peerUrls.some((url) => own.peerUrls.includes(url)),
    );
    const isOldUrlNeeded = responses.some(({ status }) => status?.self !== undefined && status.self.id !== own.id);
    if (holder !== undefined && isOldUrlNeeded)
      await member.cluster.changes.update(member.memberId, [`http://moving-${own.id}.invalid:2380`]);

    this.#reason = `it advertises ${own.peerUrls.join(",")} instead of ${recorded.join(",")}`;
    const outcome = await member.cluster.changes.update(member.memberId, own.peerUrls);
    return outcome instanceof Error ? outcome.message : undefined;
  }
}
