/**
 * Summarizes the cluster in one sentence. An outage is shown as the member observes it, at once and to every user.
 * Whether a cluster without an outage is healthy is decided by `doctor` alone.
 */
import type { ClusterReport, Diagnosis, MemberSummary } from "@etcd-ts/server";
import { counted, formatBytes, formatCount, formatShare, formatSpan, listed } from "../lib/format.ts";
import { shownText } from "../lib/shown-text.ts";

/** A health summary: a headline and a line of detail. */
export interface Assessment {
  readonly state: "good" | "warn" | "bad" | "none";
  readonly title: string;
  readonly detail: string;
  /** Whether the detail is the first of `doctor`'s findings. */
  readonly hasFindings?: true;
}

/** Fraction of a prefix quota at which the page warns. */
const fullShare = 0.8;

/** The state that shows each status of a diagnosis, or severity of a finding. */
export const stateOf = { ok: "good", warning: "warn", critical: "bad", unknown: "none" } as const;

/** Returns the most severe outage in a member's report of the cluster, if there is one. */
export function outageOf(cluster: ClusterReport): Assessment | undefined {
  for (const rule of rules) for (const assessment of rule(cluster)) return assessment;
  return undefined;
}

/** Returns the headline. Without a diagnosis, which only `root` gets, it never calls the cluster healthy. */
export function assessCluster(cluster: ClusterReport, diagnosis?: Pick<Diagnosis, "status" | "findings">): Assessment {
  const outage = outageOf(cluster);
  if (outage !== undefined) return outage;

  const { members } = cluster;
  const { status = "unknown", findings = [] } = diagnosis ?? {};
  const state = stateOf[status];
  const subject = members.length === 1 ? `${nameOf(members[0])} is` : `All ${members.length} members are`;
  if (findings[0] !== undefined)
    return {
      state,
      title: `${subject} up, with ${counted(findings.length, "problem")}`,
      detail: findings[0].message,
      hasFindings: true,
    };

  // A prefix may stay at its quota permanently, so it must not hide a finding.
  const [quota] = ofPrefixQuota(cluster);
  return quota ?? { state, title: `${subject} ${status === "ok" ? "healthy" : "up"}`, detail: describeRoles(cluster) };
}

function describeRoles(cluster: ClusterReport): string {
  const { members, leader } = cluster;
  if (members.length > 1) return `${nameOf(members.find(({ id }) => id === leader))} is the leader.`;

  return usesJournal(cluster)
    ? "It is the only live server of its PostgreSQL journal."
    : "Single-member cluster: the data is not replicated.";
}

/** Returns a member's display name: its name, else its peer URL, else its ID. */
export function nameOf(member: MemberSummary | undefined): string {
  return member?.name || member?.peerUrls[0] || member?.id || "unknown member";
}

/** Returns whether the cluster keeps its log in a PostgreSQL journal. Only a journal server has no peer URL. */
function usesJournal({ members, self }: ClusterReport): boolean {
  return members.find(({ id }) => id === self)?.peerUrls.length === 0;
}

function isDegraded(members: readonly MemberSummary[]): boolean {
  return members.some(({ witness }) => witness?.isDegraded === true);
}

/** Returns the advice to restart or reconnect these members, with the name, ID and peer URLs of each. */
function restartAdvice(members: readonly MemberSummary[]): string {
  const described = members.map((one) => `${nameOf(one)} (ID ${one.id}, peer URL ${one.peerUrls.join(", ")})`);
  return `Restart or reconnect ${listed(described)}.`;
}

/** A check for one kind of outage. It yields an assessment for each that it finds. */
type Rule = (cluster: ClusterReport) => Iterable<Assessment>;

const rules: readonly Rule[] = [
  ofCorruption,
  ofJournal,
  ofLostVote,
  ofQuorum,
  ofLeader,
  ofSpace,
  ofDegraded,
  ofAbsence,
  ofMembers,
];

function* ofCorruption({ alarms, members }: ClusterReport): Iterable<Assessment> {
  const named = alarms.filter(({ kind }) => kind === "CORRUPT");
  if (named.length === 0) return;
  const names = named.map(({ memberId }) => nameOf(members.find(({ id }) => id === memberId)));
  yield {
    state: "bad",
    title: `Data corruption detected on ${listed(names)}`,
    detail: "Writes are rejected until the alarm is disarmed.",
  };
}

function* ofJournal(cluster: ClusterReport): Iterable<Assessment> {
  if (cluster.leader !== null || !usesJournal(cluster)) return;
  yield {
    state: "bad",
    title: "The journal has no leader",
    detail: "If this lasts, this server cannot use its PostgreSQL database, and writes fail. Its log has the error.",
  };
}

function* ofLostVote({ leader, members }: ClusterReport): Iterable<Assessment> {
  const away = members.filter(({ isReachable }) => !isReachable);
  if (leader !== null || away.length === 0 || !isDegraded(members)) return;
  yield {
    state: "bad",
    title: "This member has no leader, and the witness's vote is taken",
    detail:
      "The other half of the cluster may still accept writes, or hold writes that this member lacks. " +
      `${restartAdvice(away)}`,
  };
}

function* ofQuorum({ leader, members }: ClusterReport): Iterable<Assessment> {
  if (leader !== null && isDegraded(members)) return;
  const voters = members.filter(({ role }) => role !== "learner");
  const needed = Math.floor(voters.length / 2) + 1;
  const there = voters.filter(({ isReachable }) => isReachable).length;
  if (there >= needed) return;
  const title = `Quorum lost: ${there} of ${counted(voters.length, "member")} reachable`;
  const advice = restartAdvice(voters.filter(({ isReachable }) => !isReachable));
  const effect = `Writes through this member fail until ${needed} are reachable.`;
  const doubt = "They may still serve clients behind a network partition: run etcdctl doctor with all endpoints.";
  yield { state: "bad", title, detail: `${effect} ${advice} ${doubt}` };
}

function* ofLeader({ leader }: ClusterReport): Iterable<Assessment> {
  if (leader !== null) return;
  yield { state: "bad", title: "The cluster has no leader", detail: "Writes fail until a leader is elected." };
}

function* ofSpace({ alarms }: ClusterReport): Iterable<Assessment> {
  if (!alarms.some(({ kind }) => kind === "NOSPACE")) return;
  yield {
    state: "bad",
    title: "Storage quota exceeded",
    detail: "Writes are rejected on all members; reads and deletes still work.",
  };
}

function* ofDegraded({ members }: ClusterReport): Iterable<Assessment> {
  if (!isDegraded(members)) return;
  const away = members.filter(({ isReachable }) => !isReachable);
  const advice = away.length === 0 ? "" : ` ${restartAdvice(away)}`;
  yield {
    state: "warn",
    title: "Degraded: half of the members run with the witness",
    detail: `Clients are served, but the cluster stops if its leader fails before the others have caught up.${advice}`,
  };
}

function* ofAbsence({ members, now }: ClusterReport): Iterable<Assessment> {
  const away = members.filter(({ isReachable }) => !isReachable);
  if (away.length === 0) return;
  const since = formatSpan(Math.max(0, now - Math.min(...away.map((member) => member.since))));
  const verb = away.length === 1 ? "is" : "are";
  yield {
    state: "warn",
    title: `${listed(away.map(nameOf))} ${verb} unreachable`,
    detail: `No response for ${since}. The cluster still has a quorum. ${restartAdvice(away)}`,
  };
}

function* ofMembers({ members }: ClusterReport): Iterable<Assessment> {
  for (const member of members) {
    const [error] = member.errors;
    if (error !== undefined) yield { state: "warn", title: `${nameOf(member)} is unhealthy`, detail: error };
  }
}

function* ofPrefixQuota({ fullestQuota }: ClusterReport): Iterable<Assessment> {
  if (fullestQuota === undefined) return;
  const { prefix, unit, used, limit } = fullestQuota;
  if (used / limit < fullShare) return;
  const amount =
    unit === "keys"
      ? `${formatCount(used)} of ${counted(limit, "key")}`
      : `${formatBytes(used)} of ${formatBytes(limit)}`;
  yield {
    state: "warn",
    title:
      `${prefix === "" ? "The key space" : `Prefix ${shownText(atob(prefix))}`} uses ` +
      `${formatShare(used / limit)} of its quota`,
    detail:
      `It holds ${amount}. Writes beyond the quota are rejected: delete keys, or raise it. ` +
      "Operations > Limits lists the quotas.",
  };
}
