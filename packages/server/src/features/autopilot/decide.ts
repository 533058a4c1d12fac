/**
 * Decides the leader's next automatic action. The function is pure: time enters as the durations in `ClusterHealth`.
 *
 * Invariants: after a membership change, the healthy voters are a majority of the new voters. Unless a member asked to
 * leave, nothing happens without a healthy majority of the current voters. A witness is never counted.
 */
import { assert } from "../../lib/assert.ts";
import type { AutopilotSettings } from "../../member/index.ts";
import type { RemovalCause } from "../../state/membership/index.ts";
import { defaultSettings, isSameSettings, periods } from "./settings.ts";

/** The health of one member, as the leader has observed it during its current term. */
export interface MemberHealth {
  readonly id: bigint;
  readonly isLearner: boolean;
  /** How long the member has been responding and caught up, without a restart; undefined if it is not healthy now. */
  readonly healthyMs: number | undefined;
  /** How long the member has been running and connected to the leader, including time before this term. */
  readonly connectedMs: number;
  /** How long the member has been unreachable; 0 if it is reachable. */
  readonly unreachableMs: number;
  readonly priority: number;
  readonly wantsPromotion: boolean;
  /** Whether the member runs Go etcd, which cannot rejoin by itself after a removal. */
  readonly isGo?: boolean;
  /** Whether `etcd leave` has requested the member's removal. */
  readonly isLeaving: boolean;
  /** The autopilot settings in the member's own flags; undefined if it did not report them. */
  readonly flags: AutopilotSettings | undefined;
  /** The member's median WAL fsync latency; undefined if unknown. */
  readonly fsyncMs: number | undefined;
  /** How long the member's disk has been much faster than the leader's, as `isMuchSlower` defines it. */
  readonly fasterDiskMs: number;
  /** Number of consecutive leadership transfers to the member that failed, or after which it soon lost leadership. */
  readonly failedTransfers: number;
}

/** Everything that a decision depends on. `members` includes the leader. */
export interface ClusterHealth {
  readonly leaderId: bigint;
  readonly members: readonly MemberHealth[];
  /** The settings as the cluster has stored them. */
  readonly settings: AutopilotSettings;
  /** The number of voters that the cluster was started with, if the leader knows it. */
  readonly expectedVoters?: number | undefined;
  /** Whether every member supports the log entry that stores the autopilot settings. */
  readonly canStoreSettings: boolean;
  /** Whether an operator chose this leader with `move-leader` within the last `periods.moveLeaderMs`. */
  readonly isLeaderPinned: boolean;
}

/** An automatic change to the cluster. `reason` is written to the server log and the audit log. */
export type Action =
  | { readonly type: "remove"; readonly id: bigint; readonly cause: RemovalCause; readonly reason: string }
  | { readonly type: "promote" | "transfer-leadership"; readonly id: bigint; readonly reason: string }
  | { readonly type: "store-settings"; readonly settings: AutopilotSettings; readonly reason: string };

/**
 * The thresholds of a slow disk: its fsync latency must be at least `factor` times another member's, and at least
 * `fsyncMsMin`. Leadership is then transferred away from it.
 */
const muchSlower = { factor: 4, fsyncMsMin: 20 };
/**
 * The thresholds (see `isMuchSlower`) at which a member's disk is too slow for it to get leadership by priority. They
 * are lower than `muchSlower`, to prevent flapping.
 */
const stillSlower = { factor: 2, fsyncMsMin: 10 };
/**
 * Number of failed transfers to a member before its required stable period starts to double. It allows for a few manual
 * restarts.
 */
const failedTransfersFree = 2;

/** Returns the one action to take now, if any. Call it again only after that action has been applied or has failed. */
export function decide(cluster: ClusterHealth): Action | undefined {
  const action = choose(cluster);
  if (action !== undefined) assertSafe(action, cluster);
  return action;
}

function assertSafe(action: Action, cluster: ClusterHealth): void {
  if (action.type === "store-settings") return;

  const target = cluster.members.find(({ id }) => id === action.id);
  assert(target !== undefined && target.id !== cluster.leaderId, "an action concerns a member other than the leader");

  const others = votersOf(cluster).filter((voter) => voter !== target);
  if (action.type === "remove") {
    assert(target.isLeaving || target.unreachableMs > 0, "a reachable member is removed only on request");
    assert(target.isLearner || hasHealthyMajority(others), "a removal leaves a healthy majority");
    return;
  }

  assert(isHealthy(target), "only a healthy member gets a vote or the leadership");
  assert(target.isLearner === (action.type === "promote"), "learners are promoted, and voters lead");
  assert(hasHealthyMajority([...others, target]), "a promotion or a transfer leaves a healthy majority");
}

function choose(cluster: ClusterHealth): Action | undefined {
  const departure = leave(cluster);
  if (departure !== undefined || !hasHealthyMajority(votersOf(cluster))) return departure;
  const agreed = pendingSettings(cluster);
  if (agreed !== undefined && cluster.canStoreSettings)
    return { type: "store-settings", settings: agreed, reason: "all responding voters have these flags" };
  // If the voters agree on new settings that cannot be stored, use the defaults: stored settings that match no member's
  // flags must not cause an action.
  const current = agreed === undefined ? cluster : { ...cluster, settings: defaultSettings };
  return promote(current) ?? removeSurplus(current) ?? removeDead(current) ?? moveLeadership(current);
}

/**
 * Returns the settings from the voters' flags if all voters that report flags agree, and the cluster has not stored
 * those settings yet. Otherwise returns undefined.
 */
export function pendingSettings(cluster: ClusterHealth): AutopilotSettings | undefined {
  const [first, ...others] = votersOf(cluster).flatMap(({ flags }) => flags ?? []);
  if (first === undefined || isSameSettings(first, cluster.settings)) return undefined;
  return others.every((flags) => isSameSettings(flags, first)) ? first : undefined;
}

/**
 * Returns whether `slowMs` is at least `factor` times `fastMs`, and at least `fsyncMsMin`. False if either latency is
 * unknown.
 */
export function isMuchSlower(
  [slowMs, fastMs]: readonly [number | undefined, number | undefined],
  { factor, fsyncMsMin } = muchSlower,
): boolean {
  return slowMs !== undefined && fastMs !== undefined && slowMs >= Math.max(fsyncMsMin, factor * fastMs);
}

/** Returns whether a member has been healthy for long enough to be given leadership. */
export function isStable(member: MemberHealth): boolean {
  return isHealthyFor(member, stablePeriodMs(member));
}

/**
 * Returns the next action for the members that were asked to leave. Unhealthy members are removed first, which makes
 * the removal of the others safe. The leader leaves last.
 */
function leave(cluster: ClusterHealth): Action | undefined {
  const voters = votersOf(cluster);
  const leaving = cluster.members.filter(({ isLeaving, id }) => isLeaving && id !== cluster.leaderId);
  const next = leaving
    .sort((left, right) => Number(isHealthy(left)) - Number(isHealthy(right)))
    .find((member) => member.isLearner || hasHealthyMajority(voters.filter((voter) => voter !== member)));
  if (next !== undefined) return { type: "remove", id: next.id, cause: "leave", reason: "it was asked to leave" };
  if (!leaderOf(cluster).isLeaving || !hasHealthyMajority(voters.filter(({ id }) => id !== cluster.leaderId)))
    return undefined;
  return transfer(successorsOf(cluster), () => "the leader was asked to leave");
}

/**
 * Returns the action that promotes a ready learner, if there is one. If the cluster already has its target number of
 * voters, an unreachable voter is removed first, because dead voters would otherwise accumulate until they are half of
 * all voters. The caller has checked that a majority is healthy, and both steps preserve that.
 */
function promote(cluster: ClusterHealth): Action | undefined {
  const learner = cluster.members.find(
    (member) =>
      member.isLearner && member.wantsPromotion && !member.isLeaving && isHealthyFor(member, periods.promotionMs),
  );
  if (learner === undefined) return undefined;

  const { targetVoters, minVoters } = cluster.settings;
  const voters = votersOf(cluster);
  if (voters.length >= (targetVoters ?? Math.max(minVoters, cluster.expectedVoters ?? 0))) {
    const absent = longestUnreachable(voters.filter(({ isGo }) => isGo !== true));
    if (absent !== undefined) return swapOut(absent, "a learner is ready to take its place");
    if (targetVoters !== undefined) return undefined;
  }

  return {
    type: "promote",
    id: learner.id,
    reason: `it joined, and has been caught up for ${seconds(learner.healthyMs!)}`,
  };
}

function removeSurplus(cluster: ClusterHealth): Action | undefined {
  const { targetVoters } = cluster.settings;
  const voters = votersOf(cluster);
  if (targetVoters === undefined || voters.length <= targetVoters) return undefined;

  const absent = longestUnreachable(voters);
  return absent && swapOut(absent, `--target-voters is ${targetVoters}`);
}

/**
 * Returns the action that removes an unreachable voter. Returns undefined until the voter has been unreachable for
 * `periods.swapMs`, because it may only be restarting.
 */
function swapOut({ id, unreachableMs }: MemberHealth, why: string): Action | undefined {
  if (unreachableMs < periods.swapMs) return undefined;

  return {
    type: "remove",
    id,
    cause: "automatic",
    reason: `it has been unreachable for ${seconds(unreachableMs)}; ${why}`,
  };
}

function longestUnreachable(members: readonly MemberHealth[]): MemberHealth | undefined {
  const unreachable = members.filter(({ unreachableMs }) => unreachableMs > 0);
  return unreachable.sort((left, right) => right.unreachableMs - left.unreachableMs)[0];
}

function removeDead(cluster: ClusterHealth): Action | undefined {
  const { deadMemberMs, minVoters } = cluster.settings;
  if (deadMemberMs === 0) return undefined;
  const hasSpareVoter = votersOf(cluster).length > minVoters;
  const dead = longestUnreachable(cluster.members.filter(({ isLearner }) => isLearner || hasSpareVoter));
  if (dead === undefined || dead.unreachableMs < deadMemberMs) return undefined;
  const reason =
    `it has been unreachable for ${seconds(dead.unreachableMs)}; ` +
    `--dead-member-timeout is ${seconds(deadMemberMs)}`;
  return { type: "remove", id: dead.id, cause: "automatic", reason };
}

function moveLeadership(cluster: ClusterHealth): Action | undefined {
  if (cluster.isLeaderPinned) return undefined;
  const { slowDiskMs } = cluster.settings;
  const leader = leaderOf(cluster);
  const successors = successorsOf(cluster).filter(({ priority }) => priority > 0);
  const byPriority = ({ priority }: MemberHealth) =>
    `its priority is ${priority}, and the leader's is ${leader.priority}`;
  if (leader.priority === 0) {
    // A leader with priority 0 should hand over soon, so a successor's uptime before this term counts toward its stable
    // period.
    const running = successors.filter((member) => member.connectedMs >= periods.leadershipMs);
    const ready = running.filter((member) => isHealthyFor(member, stablePeriodMs(member) - periods.leadershipMs));
    return transfer(ready, byPriority);
  }
  const stable = successors.filter(isStable);
  const isSlow = ({ fsyncMs }: MemberHealth) => slowDiskMs > 0 && isMuchSlower([fsyncMs, leader.fsyncMs], stillSlower);
  const preferred = stable.filter((member) => member.priority > leader.priority && !isSlow(member));
  const faster = stable.filter(({ fasterDiskMs }) => slowDiskMs > 0 && fasterDiskMs >= slowDiskMs);
  const byDisk = ({ fsyncMs, fasterDiskMs }: MemberHealth) =>
    `its fsync takes ${fsyncMs?.toFixed(1)} ms, and the leader's ${leader.fsyncMs?.toFixed(1)} ms; ` +
    `the leader's disk has been much slower for ${seconds(fasterDiskMs)}`;
  return transfer(preferred, byPriority) ?? transfer(faster, byDisk);
}

/** Returns the healthy voters that could lead, the best one first. */
function successorsOf(cluster: ClusterHealth): MemberHealth[] {
  return votersOf(cluster)
    .filter((member) => member.id !== cluster.leaderId && isHealthy(member) && !member.isLeaving)
    .sort((left, right) => right.priority - left.priority || right.healthyMs! - left.healthyMs!);
}

function transfer([best]: readonly MemberHealth[], reasonOf: (to: MemberHealth) => string): Action | undefined {
  return best === undefined ? undefined : { type: "transfer-leadership", id: best.id, reason: reasonOf(best) };
}

function stablePeriodMs({ failedTransfers }: MemberHealth): number {
  const doublings = Math.max(0, failedTransfers - failedTransfersFree);
  return Math.min(periods.leadershipMs * 2 ** doublings, periods.leadershipMsMax);
}

function hasHealthyMajority(voters: readonly MemberHealth[]): boolean {
  return voters.filter(isHealthy).length > voters.length / 2;
}

function isHealthy(member: MemberHealth): boolean {
  return member.healthyMs !== undefined;
}

function isHealthyFor({ healthyMs }: MemberHealth, periodMs: number): boolean {
  return healthyMs !== undefined && healthyMs >= periodMs;
}

function votersOf({ members }: ClusterHealth): MemberHealth[] {
  return members.filter(({ isLearner }) => !isLearner);
}

function leaderOf({ members, leaderId }: ClusterHealth): MemberHealth {
  const leader = members.find(({ id }) => id === leaderId);
  assert(leader !== undefined, "the leader is in the member list");
  return leader;
}

function seconds(durationMs: number): string {
  return `${Math.round(durationMs / 1000)} s`;
}
