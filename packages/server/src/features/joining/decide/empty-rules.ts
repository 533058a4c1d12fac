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
import type { Caller } from "../peers/callers.ts";
import {
  hasSameItems,
  type Participant,
  type PeerStatus,
  type Placement,
  type StatusResponse,
} from "../peers/protocol.ts";
import { isLeader, peerUrlsOf } from "../peers/survey.ts";
import { peerWaits } from "./wait-causes.ts";

/** The next step of a member without data. */
export type StartDecision =
  | { readonly kind: "bootstrap"; readonly placement: Placement; readonly reason: string }
  | { readonly kind: "join"; readonly leaderUrl: string }
  | { readonly kind: "newId" }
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

/** Bootstraps a cluster once all listed peers are empty and agree. */
export function bootstrap(view: StartView): StartDecision {
  const { self, bootstrapExpect, hasOldData, responses, callers } = view;
  const obstacles = responses.flatMap(({ url, status, error }) => {
    if (status?.state === "empty" && status.self !== undefined) return [];
    return status === undefined ? peerWaits.unreachable(url, error) : peerWaits.hasData(url);
  });
  if (obstacles.length > 0) return wait(obstacles.join("; "));
  if (bootstrapExpect === 0) return wait(peerWaits.onlyJoins);
  if (hasOldData) return wait(peerWaits.wasRemoved);

  const peers = responses.map(({ status }) => status!).filter((status) => status.self!.id !== self.id);
  const byId = new Map([self, ...peers.map((status) => status.self!)].map((one) => [one.id, one]));
  const members = [...byId.values()].sort((left, right) => compareText(left.id, right.id));

  // Wait until the callers are known. Meanwhile this member reports no `emptyIds`, so no other member can bootstrap
  // with it. Callers that have since lost their own data are ignored.
  if (callers === undefined) return wait(peerWaits.listening);
  const emptyUrls = peerUrlsOf(members);
  const caller = callers.find(({ peerUrls }) => !peerUrls.some((url) => emptyUrls.includes(url)));
  if (caller !== undefined) return { kind: "called", caller };

  const names = new Set([view.clusterName, ...peers.map((peer) => peer.clusterName)].filter((name) => name !== ""));
  if (names.size > 1) return wait(peerWaits.otherToken([...names]));
  const [clusterName] = names;

  const emptyIds = members.map(({ id }) => id);
  const reason = disagreement({ members, peers, bootstrapExpect });
  if (reason !== undefined) return { kind: "wait", reason, emptyIds };
  const [lowest] = members.map(({ name }) => name).sort(compareText);
  if (lowest !== self.name) return { kind: "wait", reason: peerWaits.notFirst(lowest!), emptyIds };

  assert(members.length >= bootstrapExpect, "a cluster is bootstrapped with all expected members");
  assert(
    peers.every(({ state }) => state === "empty"),
    "no listed peer has data at a bootstrap",
  );
  const clusterId = formatId(computeClusterId(emptyIds.map((id) => parseId(id)!)));
  const placement = { clusterId, ...(clusterName && { clusterName }), members, isBootstrap: true };
  return { kind: "bootstrap", placement, reason: `all ${members.length} listed members are empty` };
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
