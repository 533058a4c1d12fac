/**
 * Keeps a running member with `--join` attached to its cluster. It replaces the member's peer URLs in the member list when they have
 * changed, and asks the listed peers for help while it is a learner or has no leader. Otherwise it sends nothing.
 */
import { waitMs } from "../lib/wait.ts";
import { catchUp, type Member, recordAction } from "../member/index.ts";
import { formatId, type ReadonlyMember } from "../membership/index.ts";
import type { PeerClient, PeerNetwork } from "../ports/index.ts";
import { hasSameItems, memberOf, type PeerStatus, requestStatus, surveyPeers } from "./protocol.ts";

const intervalMs = 1_000;

/** The listed peers, the ways to reach them, and the callback for a member that they no longer count. */
export interface WatchOptions {
  readonly urls: readonly string[];
  readonly client: PeerClient;
  readonly network: PeerNetwork;
  onRemoved(): void;
}

/** Runs until the member stops, or finds that it was removed. */
export async function watchMembership(member: Member, options: WatchOptions): Promise<void> {
  const { clock, log } = member.ports;
  let logged: string | undefined;
  let moved: ReadonlyMember[] = [];
  // Every change of the member list resets the URLs that the network dials.
  member.events.membersChanged.subscribe(() => {
    moved = dialMoved(member, options.network, moved);
  });
  await waitMs(clock, intervalMs);
  while (!member.lifetime.isOver) {
    const peers = isFollowing(member) && !hasMoved(member) ? [] : await consultPeers(member, options);
    if (member.lifetime.isOver) return;
    if (peers.some(({ isRequesterRemoved }) => isRequesterRemoved)) {
      log.warn("a peer reports that this member is not in the cluster", { advice: "restart it to join again" });
      return options.onRemoved();
    }
    const advertised = peers.flatMap(({ self }) => (self ? memberOf(self) : []));
    if (advertised.length > 0) moved = dialMoved(member, options.network, advertised);
    const problem = member.serving && hasMoved(member) ? await updateUrls(member, options.client) : undefined;
    if (problem !== undefined && problem !== logged) log.warn("cannot update the peer URLs yet", { reason: problem });
    logged = problem;
    await waitMs(clock, intervalMs);
  }
}

/** Returns whether a status comes from another process with this member's ID: a copy of its data directory. */
export function isCopyOf({ self }: PeerStatus, own: { id: string; peerUrls: readonly string[] }): boolean {
  return self?.id === own.id && !hasSameItems(self.peerUrls, own.peerUrls);
}

/** Returns whether a leader is known to count this member. A learner cannot tell: it never times out on its leader. */
function isFollowing({ leaderId, membership, memberId }: Member): boolean {
  return leaderId !== 0n && membership.member(memberId)?.isLearner === false;
}

function hasMoved({ membership, memberId, options }: Member): boolean {
  const recorded = membership.member(memberId)?.peerUrls;
  return recorded !== undefined && !hasSameItems(recorded, options.advertisePeerUrls);
}

/** Returns the statuses of the listed peers that belong to this member's cluster. */
async function consultPeers(member: Member, { urls, client }: WatchOptions): Promise<PeerStatus[]> {
  const requester = { id: formatId(member.memberId), clusterId: formatId(member.clusterId) };
  const responses = await surveyPeers(client, { urls, requester });
  return responses.flatMap(({ status }) => (status?.clusterId === requester.clusterId ? status : []));
}

/**
 * Dials peers also at advertised URLs that the member list lacks, and returns those peers. If a majority has moved, no update can
 * commit without that.
 */
function dialMoved({ membership }: Member, network: PeerNetwork, peers: readonly ReadonlyMember[]): ReadonlyMember[] {
  const recordedOf = (id: bigint) => membership.member(id)?.peerUrls ?? [];
  const moved = peers.filter(
    ({ id, peerUrls }) => !membership.isRemoved(id) && !hasSameItems(recordedOf(id), peerUrls),
  );
  for (const { id, peerUrls } of moved) network.addPeer(id, [...new Set([...recordedOf(id), ...peerUrls])]);
  return moved;
}

/** Proposes this member's new peer URLs. Returns the problem, if there is one. */
async function updateUrls(member: Member, client: PeerClient): Promise<string | undefined> {
  const failure = await catchUp(member);
  if (failure !== undefined || !hasMoved(member)) return failure?.message;
  const own = { id: formatId(member.memberId), peerUrls: member.options.advertisePeerUrls };
  const recorded = member.membership.member(member.memberId)!.peerUrls;
  const urls = [...new Set([...own.peerUrls, ...recorded])];
  const responses = await Promise.all(urls.map((url) => requestStatus(client, { url, requester: {} })));
  const copy = responses.find(({ status }) => status !== undefined && isCopyOf(status, own));
  if (copy !== undefined) return `another process runs this member at ${copy.url}`;
  if (!responses.some(({ url, status }) => own.peerUrls.includes(url) && status?.self?.id === own.id))
    return `${own.peerUrls.join(",")} does not lead to this member: check --initial-advertise-peer-urls`;
  const outcome = await member.cluster.changes.update(member.memberId, own.peerUrls);
  if (outcome instanceof Error) return outcome.message;
  const reason = `it advertises ${own.peerUrls.join(",")} instead of ${recorded.join(",")}`;
  recordAction(member, { action: "update-peer-urls", memberId: member.memberId, reason });
  return undefined;
}
