/**
 * Builds the dashboard's view of the cluster from this member's own state, the other members' reports, and Raft's view
 * of the members that send no report.
 */

import { AlarmType } from "@etcd-ts/proto";
import type { FullMember } from "../../features/index.ts";
import { byName } from "../../lib/by-name.ts";
import { alarmName } from "../../state/alarm/index.ts";
import { formatId, type ReadonlyMember } from "../../state/membership/index.ts";
import type { ClusterWatch } from "./cluster-watch.ts";
import { type MemberReport, reportOf } from "./member-report.ts";
import type { ReportCollector } from "./report-collector.ts";
import type { ClusterReport, MemberSummary } from "./reports.ts";

/** The inputs of `clusterReport`: this member, and the sources of information about the other members. */
export interface ClusterReportParts {
  readonly member: FullMember;
  readonly reports: Pick<ReportCollector, "reportOf">;
  readonly watch: Pick<ClusterWatch, "contactWith" | "events">;
  readonly now: number;
  readonly isReadOnly: boolean;
  readonly auditFailure?: string | undefined;
}

/** Builds the response of `api/cluster`. */
export function clusterReport(parts: ClusterReportParts): ClusterReport {
  const { member, reports, watch, now, isReadOnly } = parts;
  const { memberId, leaderId, membership } = member;
  const quota = member.local.backendQuota;
  const own = reportOf(member, parts.auditFailure);
  const reportBy = (id: bigint) => (id === memberId ? own : reports.reportOf(id));
  const all = membership.members.flatMap(({ id }) => reportBy(id) ?? []);
  const view: View = {
    member,
    own,
    committed: Math.max(...all.map(({ raftIndex }) => raftIndex)),
    leaderReport: reportBy(leaderId),
    contactWith: (id) => watch.contactWith(id),
  };
  const alarms = member.alarms.get(AlarmType.NONE);
  return {
    now,
    self: formatId(memberId),
    clusterId: formatId(member.clusterId),
    clusterVersion: membership.clusterVersion ?? null,
    term: member.term,
    leader: leaderId === 0n ? null : formatId(leaderId),
    quotaBytes: quota.quotaBytes ?? null,
    isReadOnly,
    authRevision: member.auth.store.revision,
    replica: member.replica.status(),
    members: membership.members.toSorted(byName).map((one) => memberSummary(one, reportBy(one.id), view)),
    alarms: alarms.map((one) => ({ memberId: formatId(one.memberId), kind: alarmName(one.alarm) })),
    events: watch.events,
  };
}

interface View {
  readonly member: FullMember;
  readonly own: MemberReport;
  /** The highest commit index that any member reports. */
  readonly committed: number;
  readonly leaderReport: MemberReport | undefined;
  readonly contactWith: ClusterWatch["contactWith"];
}

function memberSummary(one: ReadonlyMember, report: MemberReport | undefined, view: View): MemberSummary {
  const { member, own, committed, leaderReport, contactWith } = view;
  const id = formatId(one.id);
  const { isReachable, sinceMs } = contactWith(one.id);
  // A Go etcd member sends no report, but the leader knows the last index of that member's log.
  const heldIndex = isReachable ? leaderReport?.heldIndexes[id] : undefined;
  const known = isReachable ? report : undefined;
  const alarms = member.alarms.get(AlarmType.NONE).filter(({ memberId }) => memberId === one.id);
  const isSelf = one.id === member.memberId;
  // The reports were fetched at different times, so a follower's index can be ahead of the leader's. The leader itself
  // is never shown as lagging.
  const isLeader = one.id === member.leaderId;
  const raftIndex = known?.raftIndex ?? heldIndex;
  return {
    id,
    name: one.name,
    version: known?.version ?? member.cluster.connectionOf(one.id).release?.version ?? null,
    ownVersion: known?.ownVersion,
    peerUrls: one.peerUrls,
    clientUrls: one.clientUrls,
    role: isLeader ? "leader" : one.isLearner ? "learner" : "follower",
    isReachable,
    since: sinceMs,
    raftIndex: raftIndex === undefined ? null : isLeader ? Math.max(raftIndex, committed) : raftIndex,
    appliedIndex: known?.appliedIndex ?? null,
    lag: raftIndex === undefined ? null : isLeader ? 0 : lagOf(known, { ...view, heldIndex }),
    resources: known?.resources,
    dbBytes: known?.dbBytes ?? null,
    dbInUseBytes: known?.dbInUseBytes ?? null,
    revision: known?.revision ?? null,
    latencyMs: isSelf ? 0 : isReachable ? (own.latenciesMs[id] ?? null) : null,
    latenciesMs: known?.latenciesMs ?? {},
    alarms: alarms.map(({ alarm }) => alarmName(alarm)),
    errors: known?.errors ?? (isReachable ? [] : [one.name === "" ? "has not started yet" : "unreachable"]),
    witness: known?.witness,
  };
}

/**
 * Returns the number of entries that a follower has not received, plus those it has not applied. If the leader's report
 * is available, each difference is taken within one report, because a busy cluster commits thousands of entries between
 * two reports.
 */
function lagOf(report: MemberReport | undefined, view: View & { readonly heldIndex: number | undefined }): number {
  const { leaderReport, heldIndex, committed } = view;
  if (leaderReport === undefined || heldIndex === undefined)
    return Math.max(0, committed - (report?.appliedIndex ?? committed));
  const { raftIndex = 0, appliedIndex = 0 } = report ?? {};
  // Also consider the follower's own index, because a new leader does not know its followers' match indexes yet.
  return Math.max(0, leaderReport.raftIndex - Math.max(heldIndex, raftIndex)) + Math.max(0, raftIndex - appliedIndex);
}
