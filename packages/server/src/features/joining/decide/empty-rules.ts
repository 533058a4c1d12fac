/**
 * The rules for a member without data, which apply to one round of status requests.
 *
 * Only the member with the lowest name creates a cluster; the others copy its member list. It creates the cluster only
 * after every listed peer has reported that it saw exactly the same member IDs, all without data. IDs are random and
 * never survive a lost disk, so a report from before a disk was wiped cannot count. docs/adr/0029-joining.md has the
 * full argument.
 */

import { assert } from "../../../lib/assert.ts";
import { compareText, computeClusterId, formatId, parseId } from "../../../state/membership/index.ts";
import type { BackupState } from "../../recovery/index.ts";
import type { Caller } from "../peers/callers.ts";
import {
  hasSameItems,
  type Participant,
  type PeerStatus,
  type Placement,
  type StatusResponse,
} from "../peers/protocol.ts";
import { isLeader, peerUrlsOf } from "../peers/survey.ts";
import { backupWaits, peerWaits, stopBeforeRecover } from "./wait-causes.ts";

/** The next step of a member without data. */
export type StartDecision =
  | { readonly kind: "bootstrap"; readonly placement: Placement; readonly reason: string }
  | { readonly kind: "join"; readonly leaderUrl: string }
  | { readonly kind: "newId" }
  | { readonly kind: "readBackup"; readonly peerUrls: readonly (readonly string[])[] }
  | { readonly kind: "restore" }
  | { readonly kind: "awaitBackup" | "awaitRestore"; readonly reason: string; readonly emptyIds?: readonly string[] }
  | { readonly kind: "called"; readonly caller: Caller }
  | { readonly kind: "wait"; readonly reason: string; readonly emptyIds?: readonly string[] };

/** The inputs of the start decision: a member without data, and the responses of its peers. */
export interface StartView {
  readonly self: Participant;
  /** The value of `--bootstrap-expect`; 0 means that this member only joins. */
  readonly bootstrapExpect: number;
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
  readonly backup?: BackupState | { readonly kind: "unread" } | undefined;
}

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
    const { clusterId, clusterName } = initial;
    const placement = {
      clusterId,
      ...(clusterName && { clusterName }),
      members: initial.initialMembers,
      isBootstrap: true,
    };
    return { kind: "bootstrap", placement, reason: `${initial.self?.name} has bootstrapped it with this member` };
  }
  const leader = responses.find(isLeader);
  if (leader !== undefined) return { kind: "join", leaderUrl: directUrlOf(leader) };
  const failures = responses.flatMap(({ url, error }) => (error === undefined ? [] : `${url}: ${error}`));
  return wait([peerWaits.noLeader(first.clusterId), ...failures].join("; "));
}

/** Returns a URL of the responder itself: a load balancer or a shared name may lead to another member next time. */
function directUrlOf({ url, status }: StatusResponse): string {
  const advertised = status?.self?.peerUrls ?? [];
  return advertised.includes(url) ? url : (advertised[0] ?? url);
}

/** Waits until all listed peers are empty and agree. Only the member with the lowest name then goes on. */
export function checkAgreement(view: StartView): StartDecision | undefined {
  const { self, bootstrapExpect, hasOldData, responses, callers } = view;
  const obstacles = responses.flatMap(({ url, status, error }) => {
    if (status?.state === "empty" && status.self !== undefined) return [];
    return status === undefined ? peerWaits.unreachable(url, error) : peerWaits.hasData(url);
  });
  if (obstacles.length > 0) return wait(obstacles.join("; "));
  if (bootstrapExpect === 0) return wait(peerWaits.onlyJoins);
  if (hasOldData) return wait(peerWaits.wasRemoved);

  const { peers, members, names } = initialMembersIn(view);

  // Wait until the callers are known. Meanwhile this member reports no `emptyIds`, so no other member can bootstrap
  // with it. Callers that have since lost their own data are ignored.
  if (callers === undefined) return wait(peerWaits.listening);
  const emptyUrls = peerUrlsOf(members);
  const caller = callers.find(({ peerUrls }) => !peerUrls.some((url) => emptyUrls.includes(url)));
  if (caller !== undefined) return { kind: "called", caller };

  if (names.length > 1) return wait(peerWaits.otherToken(names));

  const [lowest] = members.map(({ name }) => name).sort(compareText);
  const first = peers.find((peer) => peer.self!.name === lowest);
  if (view.backup !== undefined && first?.restores === false) return wait(peerWaits.otherSource(lowest!));

  const emptyIds = members.map(({ id }) => id);
  const reason = disagreement({ members, peers, bootstrapExpect });
  if (reason !== undefined) return { kind: "wait", reason, emptyIds };
  if (first?.waiting?.code === "backup") return { kind: "awaitBackup", reason: first.waiting.reason, emptyIds };
  if (first?.progress) return { kind: "awaitRestore", reason: `waiting for ${lowest}: ${first.progress}`, emptyIds };
  return lowest === self.name ? undefined : { kind: "wait", reason: peerWaits.notFirst(lowest!), emptyIds };
}

/** Restores the backup that the configuration names. Only a backup that is known to be empty allows a bootstrap. */
export function checkBackup(view: StartView): StartDecision | undefined {
  const { backup } = view;
  if (backup === undefined || backup.kind === "empty") return undefined;

  const { members } = initialMembersIn(view);
  if (backup.kind === "unread") return { kind: "readBackup", peerUrls: members.map(({ peerUrls }) => peerUrls) };
  if (!("detail" in backup)) return { kind: "restore" };

  const emptyIds = members.map(({ id }) => id);
  if (backup.kind === "undecided") return { kind: "awaitBackup", reason: backup.detail, emptyIds };
  const reason = backupWaits[backup.kind](backup.detail);
  if (backup.kind === "watched") return { kind: "awaitRestore", reason, emptyIds };
  return { kind: "awaitBackup", reason: `${reason}. ${stopBeforeRecover}`, emptyIds };
}

/** Bootstraps a cluster of the members that have agreed. */
export function bootstrap(view: StartView): StartDecision {
  const { peers, members, names } = initialMembersIn(view);
  assert(members.length >= view.bootstrapExpect, "a cluster is bootstrapped with all expected members");
  assert(
    peers.every(({ state }) => state === "empty"),
    "no listed peer has data at a bootstrap",
  );

  const [clusterName] = names;
  const clusterId = formatId(computeClusterId(members.map(({ id }) => parseId(id)!)));
  const placement = { clusterId, ...(clusterName && { clusterName }), members, isBootstrap: true };
  return { kind: "bootstrap", placement, reason: `all ${members.length} listed members are empty` };
}

/** Returns the members that must agree, and their cluster names. All listed peers must have responded. */
function initialMembersIn({ self, responses, clusterName }: StartView) {
  // A member that was added later only joins, and must not keep the initial ones from restoring its cluster.
  const isLater = ({ restores, bootstrapExpect }: PeerStatus) => restores && bootstrapExpect === 0;
  const peers = responses.map(({ status }) => status!).filter((peer) => peer.self!.id !== self.id && !isLater(peer));

  const byId = new Map([self, ...peers.map((status) => status.self!)].map((one) => [one.id, one]));
  const members = [...byId.values()].sort((left, right) => compareText(left.id, right.id));
  const names = new Set([clusterName, ...peers.map((peer) => peer.clusterName)].filter((name) => name !== ""));
  return { peers, members, names: [...names] };
}

interface EmptyMembers {
  readonly members: readonly Participant[];
  readonly peers: readonly PeerStatus[];
  readonly bootstrapExpect: number;
}

/** Returns why these empty members cannot form a cluster yet, or undefined if they can. */
function disagreement({ members, peers, bootstrapExpect }: EmptyMembers): string | undefined {
  if (members.length < bootstrapExpect) return peerWaits.tooFew(bootstrapExpect, members.length);
  const name = repeated(members.map((member) => member.name));
  if (name !== undefined) return peerWaits.sameName(name);
  const url = repeated(peerUrlsOf(members));
  if (url !== undefined) return peerWaits.sameUrl(url);
  const other = peers.find((peer) => peer.bootstrapExpect !== bootstrapExpect);
  if (other !== undefined) return peerWaits.otherCount(bootstrapExpect, other.bootstrapExpect, other.self!.name);
  const ids = members.map(({ id }) => id);
  const behind = peers.find(({ emptyIds }) => !hasSameItems(emptyIds, ids));
  return behind && peerWaits.otherMembers(behind.self!.name);
}

function repeated(items: readonly string[]): string | undefined {
  return items.find((item, at) => items.indexOf(item) !== at);
}
