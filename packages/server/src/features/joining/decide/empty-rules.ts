/**
 * The rules for a member without data, which apply to one round of status requests.
 *
 * Only the member with the lowest name creates a cluster; the others copy its member list. It creates the cluster only
 * after every listed peer has reported that it saw exactly the same member IDs, all without data. IDs are random and
 * never survive a lost disk, so a report from before a disk was wiped cannot count. docs/adr/0029-joining.md has the
 * full argument.
 *
 * Members that restore a backup may no longer be those that `--bootstrap-expect` has counted. Those with that flag, the
 * *initial* members, decide, and the others follow them. If none is left, all listed members decide. A removed member
 * is no cluster and takes no part in a restore, but its data prevents a cluster without data.
 */

import { assert } from "../../../lib/assert.ts";
import { compareText, computeClusterId, formatId } from "../../../state/membership/index.ts";
import type { ArchiveEnd, BackupState } from "../../recovery/index.ts";
import type { Caller } from "../peers/callers.ts";
import {
  hasSameItems,
  numericId,
  type Participant,
  type PeerStatus,
  type Placement,
  type StatusResponse,
} from "../peers/protocol.ts";
import { firstUrlsOf, isLeader, peerUrlsOf } from "../peers/survey.ts";
import { type BackupReader, backupWaits, type FailedRestore } from "./backup-waits.ts";
import { peerWaits } from "./wait-causes.ts";

/** The next step of a member without data. */
export type StartDecision =
  | { readonly kind: "bootstrap"; readonly placement: Placement; readonly reason: string }
  | { readonly kind: "join"; readonly leaderUrl: string }
  | { readonly kind: "newId" | "restore" }
  | { readonly kind: "readBackup"; readonly peerUrls: readonly (readonly string[])[] }
  | { readonly kind: "called"; readonly caller: Caller }
  | {
      readonly kind: "wait" | "awaitBackup" | "awaitRestore";
      readonly reason: string;
      readonly emptyIds?: readonly string[];
    };

/** The inputs of the start decision: a member without data, and the responses of its peers. */
export interface StartView {
  readonly self: Participant;
  /** The value of `--bootstrap-expect`; 0 means that this member only joins. */
  readonly bootstrapExpect: number;
  /** The settings that advice needs. A pod's `bootstrapExpect` follows its StatefulSet, and is never outdated. */
  readonly settings: Omit<BackupReader, "name" | "peerUrls">;
  /** Whether the data directory holds the data of a removed member. */
  readonly hasOldData: boolean;
  readonly responses: readonly StatusResponse[];
  /** The cluster name from this member's flags; empty if they give none. */
  readonly clusterName: string;
  /**
   * The members that have recently connected to this member; undefined until every running member has had time to
   * connect.
   */
  readonly callers: readonly Caller[] | undefined;
  /** The backup that a new cluster is to start from, if any. It is `unread` until a rule has returned `readBackup`. */
  readonly backup?: BackupState | FailedRestore | { readonly kind: "unread" } | undefined;
}

/** The status of a peer that has no data, and has named itself. */
type EmptyPeer = PeerStatus & { readonly self: Participant };

const wait = (reason: string): StartDecision => ({ kind: "wait", reason });

/** Joins the cluster of the listed peers, if any of them is a member of one. */
export function checkCluster({ self, responses }: StartView): StartDecision | undefined {
  const members = responses.flatMap(({ status }) => (status?.state === "member" ? status : []));
  const [first] = members;
  if (first === undefined) return undefined;

  const clusterIds = [...new Set(members.map(({ clusterId }) => clusterId))].sort(compareText);
  if (clusterIds.length > 1) return wait(peerWaits.severalClusters(clusterIds));
  if (members.some((status) => status.hasRequesterServed || status.isRequesterRemoved)) return { kind: "newId" };
  const initial = members.find(({ initialMembers }) => initialMembers.some(({ id }) => id === self.id));
  if (initial !== undefined) {
    const placement = placementOf(initial.clusterId, initial.clusterName, initial.initialMembers);
    return { kind: "bootstrap", placement, reason: `${initial.self?.name} has bootstrapped it with this member` };
  }
  const leader = responses.find(isLeader);
  if (leader !== undefined) return { kind: "join", leaderUrl: directUrlOf(leader) };
  const failures = responses.flatMap(({ url, error }) => (error === undefined ? [] : `${url}: ${error}`));
  return wait(peerWaits.noLeader(first.clusterId, failures));
}

/** Returns a URL of the responder itself: a load balancer or a shared name may lead to another member next time. */
function directUrlOf({ url, status }: StatusResponse): string {
  const advertised = status?.self?.peerUrls ?? [];
  return advertised.includes(url) ? url : (advertised[0] ?? url);
}

/** Waits until all listed peers are empty and agree. Only the member with the lowest name then goes on. */
export function checkAgreement(view: StartView): StartDecision | undefined {
  const { self, bootstrapExpect, hasOldData, callers } = view;
  const obstacle = obstacleIn(view);
  if (obstacle !== undefined) return wait(obstacle);
  if (bootstrapExpect === 0 && !mayBeFewer(view)) return wait(peerWaits.onlyJoins);
  if (hasOldData) return wait(peerWaits.wasRemoved);

  const deciding = decidingMembersIn(view);
  const { peers, members, names, emptyIds } = deciding;
  const [lowest] = members.map(({ name }) => name).sort(compareText);
  const first = peers.find((peer) => peer.self.name === lowest);
  if (!members.includes(self)) return first === undefined ? wait(peerWaits.onlyJoins) : awaitFirst(first, []);

  // Wait until the callers are known. Meanwhile this member reports no `emptyIds`, so no other member can bootstrap
  // with it. Callers that have since lost their own data are ignored.
  if (callers === undefined) return wait(peerWaits.listening);
  const emptyUrls = peerUrlsOf([...members, ...deciding.followers.map((peer) => peer.self)]);
  const caller = callers.find(({ peerUrls }) => !peerUrls.some((url) => emptyUrls.includes(url)));
  if (caller !== undefined) return { kind: "called", caller };

  if (names.length > 1) return wait(peerWaits.otherToken(names));

  const unwilling = peers.find((peer) => !hasSource(peer) && (peer === first || peer.bootstrapExpect === 0));
  if (view.backup !== undefined && unwilling !== undefined) return wait(peerWaits.otherSource(unwilling.self.name));

  // A follower that waits for others may help them to restore too. No peer may count on this member meanwhile.
  const stray = deciding.followers.find(({ follows }) => follows !== undefined && !isPartOf(follows, emptyIds));
  if (stray !== undefined) return wait(peerWaits.otherMembers(stray.self.name));

  const reason = disagreement(view, deciding);
  if (reason !== undefined) return { kind: "wait", reason, emptyIds };
  return first && awaitFirst(first, emptyIds);
}

/** Returns which listed peers are not known to be empty, and what to do; undefined if all are. */
function obstacleIn(view: StartView): string | undefined {
  const { self, backup, settings } = view;
  const responses = view.responses.filter((response) => !isRemoved(response));
  const withData = responses.flatMap(({ url, status }) => {
    const isEmpty = status?.state === "empty" && status.self !== undefined;
    return status === undefined || isEmpty ? [] : peerWaits.hasData(url, status.waiting?.command);
  });
  const missing = responses.filter(({ status }) => status === undefined);
  const obstacles = [...missing.map(({ url, error }) => peerWaits.unreachable(url, error)), ...withData];
  if (obstacles.length === 0) return mayBeFewer(view) ? undefined : removedObstacleIn(view);
  if (withData.length > 0 || missing.some(({ hasResponded }) => hasResponded)) return obstacles.join("; ");

  // Without a backup, a shorter list would replace the missing members' data with an empty cluster.
  const others = responses.flatMap(({ status }) => status?.self ?? []);
  const urls = [...new Set(firstUrlsOf([self, ...others]))].sort(compareText);
  const shorter = backup === undefined || settings.isPod || urls.length < 2 ? [] : [peerWaits.dropMissing(urls)];
  return [obstacles.join("; "), peerWaits.startMissing, ...shorter].join(". ");
}

/** Returns which listed peers have the data of a removed member, and what to do; undefined if none has. */
function removedObstacleIn({ responses }: StartView): string | undefined {
  const urls = responses.filter(isRemoved).map(({ url }) => url);
  return urls.length === 0 ? undefined : peerWaits.removedPeers(urls);
}

/** Returns whether a peer has only the data of a removed member, whether or not it has set that aside yet. */
function isRemoved({ status }: StatusResponse): boolean {
  return status?.state === "removed" || (status?.state === "waiting" && status.waiting?.code === "removed");
}

/** Waits for the member with the lowest name, and passes on what that one waits for. */
function awaitFirst({ self, waiting, progress }: EmptyPeer, emptyIds: readonly string[]): StartDecision {
  const { name } = self;
  if (waiting?.code === "backup") return { kind: "awaitBackup", reason: waiting.reason, emptyIds };
  if (progress) return { kind: "awaitRestore", reason: `waiting for ${name}: ${progress}`, emptyIds };
  return { kind: "wait", reason: peerWaits.notFirst(name), emptyIds };
}

/** Restores the backup that the configuration names, unless this member finds it empty. */
export function checkBackup(view: StartView): StartDecision | undefined {
  const { backup } = view;
  if (backup === undefined || backup.kind === "empty") return undefined;

  if (backup.kind === "unread") {
    const all = new Map([view.self, ...peersIn(view).map(({ self }) => self)].map((one) => [one.id, one.peerUrls]));
    return { kind: "readBackup", peerUrls: [...all.values()] };
  }

  const { emptyIds } = decidingMembersIn(view);
  if (backup.kind === "restorable") {
    const doubt = backup.end === undefined ? undefined : checkSameBackup(view, backup.end, emptyIds);
    return doubt ?? { kind: "restore" };
  }
  if (backup.kind === "undecided") return { kind: "awaitBackup", reason: backup.detail, emptyIds };
  const point = "point" in backup ? backup.point : undefined;
  const reason = backupWaits[backup.kind](backup.detail, { ...view.settings, ...view.self }, point);
  return { kind: backup.kind === "watched" ? "awaitRestore" : "awaitBackup", reason, emptyIds };
}

/** Allows a cluster without data only with all expected members, and if each that reads a backup finds it empty. */
export function checkEmptiness(view: StartView): StartDecision | undefined {
  const { emptyIds } = decidingMembersIn(view);

  const doubt = view.backup && checkSameBackup(view, { key: "", text: "" }, emptyIds);
  const reason = removedObstacleIn(view) ?? shortage(view.bootstrapExpect, emptyIds.length);
  return doubt ?? (reason === undefined ? undefined : { kind: "wait", reason, emptyIds });
}

/** Waits unless each peer that reads a backup has found the same `end` as this member. */
function checkSameBackup(view: StartView, end: ArchiveEnd, emptyIds: readonly string[]): StartDecision | undefined {
  for (const { self: peer, backup } of peersIn(view)) {
    if (backup === undefined) continue;

    const { kind, error, end: theirs } = backup;
    if (error !== undefined)
      return { kind: "awaitBackup", reason: backupWaits.unreachable(error, { ...view.settings, ...peer }), emptyIds };
    if (kind === "unknown") return { kind: "wait", reason: peerWaits.reading(peer.name), emptyIds };

    const isEmpty = end.key === "";
    if (isEmpty !== (kind === "empty")) {
      const [blind, seeing] = isEmpty ? [view.self, peer] : [peer, view.self];
      return {
        kind: "awaitBackup",
        reason: backupWaits.differs(seeing.name, { ...view.settings, ...blind }),
        emptyIds,
      };
    }

    // Release 1.6 reports only whether it has found data.
    if (theirs === undefined || theirs.key === end.key) continue;
    const reason =
      `the backup has ${end.text} for ${view.self.name}, but ${theirs.text} for ${peer.name}. ` +
      "Restart the members with the same --backup-url";
    return { kind: "awaitBackup", reason, emptyIds };
  }
  return undefined;
}

/** Bootstraps a cluster of the members that have agreed. */
export function bootstrap(view: StartView): StartDecision {
  const { members, names, emptyIds } = decidingMembersIn(view);
  assert(view.bootstrapExpect > 0, "a member that only joins bootstraps no cluster");
  assert(members.length >= view.bootstrapExpect, "a cluster is bootstrapped with all expected members");
  assert(members.includes(view.self), "a member bootstraps only a cluster that it belongs to");

  const placement = placementOf(formatId(computeClusterId(emptyIds.map(numericId))), names[0], members);
  return { kind: "bootstrap", placement, reason: `all ${members.length} listed members are empty` };
}

function placementOf(clusterId: string, clusterName: string | undefined, members: readonly Participant[]): Placement {
  return { clusterId, ...(clusterName && { clusterName }), members, isBootstrap: true };
}

/** Returns the IDs of the empty peers with `--bootstrap-expect` among the responses. */
export function initialIdsIn(responses: readonly StatusResponse[]): string[] {
  return responses.flatMap(({ status }) =>
    status?.state === "empty" && status.bootstrapExpect > 0 ? (status.self?.id ?? []) : [],
  );
}

/** The members that must agree on a new cluster, with or without data. */
interface DecidingMembers {
  readonly members: readonly Participant[];
  /** The IDs of `members`, which each of them must report. */
  readonly emptyIds: readonly string[];
  /** The statuses of `members`, except this member's. */
  readonly peers: readonly EmptyPeer[];
  /** The other listed peers, which join afterwards. */
  readonly followers: readonly EmptyPeer[];
  /** The cluster names of this member and `peers`. */
  readonly names: readonly string[];
}

/** Returns the members that must agree. All listed peers must have responded. */
function decidingMembersIn(view: StartView): DecidingMembers {
  const { self, responses, bootstrapExpect, clusterName } = view;
  const hasInitial = bootstrapExpect > 0 || initialIdsIn(responses).length > 0;
  const isFollower = (peer: PeerStatus) => hasInitial && hasSource(peer) && peer.bootstrapExpect === 0;
  const peers = peersIn(view).filter((peer) => !isFollower(peer));

  const own = hasInitial && bootstrapExpect === 0 ? [] : [self];
  const byId = new Map([...own, ...peers.map((status) => status.self)].map((one) => [one.id, one]));
  const members = [...byId.values()].sort((left, right) => compareText(left.id, right.id));
  const names = new Set([clusterName, ...peers.map((peer) => peer.clusterName)].filter((name) => name !== ""));
  const emptyIds = members.map(({ id }) => id);
  return { members, emptyIds, peers, followers: peersIn(view).filter(isFollower), names: [...names] };
}

function peersIn({ self, responses }: StartView): EmptyPeer[] {
  return responses
    .filter((response) => !isRemoved(response))
    .map(emptyPeerOf)
    .filter((peer) => peer.self.id !== self.id);
}

function emptyPeerOf({ status }: StatusResponse): EmptyPeer {
  assert(status?.state === "empty" && status.self !== undefined, "no rule goes on past a peer that may have data");
  return { ...status, self: status.self };
}

/** Returns whether a peer's cluster is to start from a backup. */
function hasSource({ follows }: PeerStatus): boolean {
  return follows !== undefined;
}

/**
 * Returns whether `--join` can take the place of `--bootstrap-expect` for a restore. It must name each member by its
 * own URL, because a load balancer or a shared name may show different members a different part of the cluster. A list
 * without any peer does not overrule a flag that expects some.
 */
function mayBeFewer({ backup, settings, bootstrapExpect, responses }: StartView): boolean {
  if (backup === undefined || settings.isPod || (responses.length === 0 && bootstrapExpect > 1)) return false;
  return responses.every(({ url, status }) => status?.self?.peerUrls.includes(url));
}

/** Returns why this many members cannot bootstrap a cluster without data, or undefined if they can. */
function shortage(bootstrapExpect: number, count: number): string | undefined {
  if (bootstrapExpect === 0) return peerWaits.onlyJoins;
  return count < bootstrapExpect ? peerWaits.tooFew(bootstrapExpect, count) : undefined;
}

/** Returns why these empty members cannot form a cluster yet, or undefined if they can. */
function disagreement(view: StartView, { members, peers, emptyIds }: DecidingMembers): string | undefined {
  const { bootstrapExpect } = view;
  const tooFew = shortage(bootstrapExpect, members.length);
  if (tooFew !== undefined && !mayBeFewer(view)) return tooFew;

  const name = repeated(members.map((member) => member.name));
  if (name !== undefined) return peerWaits.sameName(name);
  const url = repeated(peerUrlsOf(members));
  if (url !== undefined) return peerWaits.sameUrl(url);
  const other = peers.find((peer) => peer.bootstrapExpect !== bootstrapExpect);
  if (other !== undefined) return peerWaits.otherCount(bootstrapExpect, other.bootstrapExpect, other.self.name);
  const behind = peers.find((peer) => !hasSameItems(peer.emptyIds, emptyIds));
  return behind && peerWaits.otherMembers(behind.self.name);
}

function isPartOf(part: readonly string[], all: readonly string[]): boolean {
  return part.length > 0 && part.every((id) => all.includes(id));
}

function repeated(items: readonly string[]): string | undefined {
  return items.find((item, at) => items.indexOf(item) !== at);
}
