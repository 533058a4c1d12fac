/** The dashboard's section of the report that each member serves to its peers. */

import type { FullMember } from "../../features/index.ts";
import { jsonSection, type ReportSection } from "../../member/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { MemberResources, WitnessHealth } from "./reports.ts";

/** A member's report about itself. */
export interface MemberReport {
  readonly version: string;
  /** The etcd-ts version that the member runs. */
  readonly ownVersion?: string | undefined;
  readonly raftIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly dbBytes: number;
  readonly dbInUseBytes: number;
  readonly errors: readonly string[];
  /** The member's disk and memory usage. */
  readonly resources: MemberResources;
  /** The member's view of the witness. */
  readonly witness: WitnessHealth;
  /** The round-trip time to each other member, keyed by ID. */
  readonly latenciesMs: Readonly<Record<string, number>>;
  /** Map from member ID to the last log index of that member. Only the leader reports these indexes. */
  readonly heldIndexes: Readonly<Record<string, number>>;
}

/**
 * Returns a member's current report. `auditFailure` is the audit log error, if any, that makes the member refuse
 * requests.
 */
export function reportOf(member: FullMember, auditFailure?: string): MemberReport {
  const { options, store, cluster, leaderId, membership, memberId } = member;
  const { commit, applied } = member.raftStatus();
  const { sizeBytes, sizeInUseBytes } = member.sizes;
  const witness = member.witness.report();
  const latencies = membership.members.flatMap(({ id }) => {
    const roundTripMs = id === memberId ? undefined : cluster.connectionOf(id).roundTripMs;
    return roundTripMs === undefined ? [] : [[formatId(id), Math.round(roundTripMs * 100) / 100]];
  });
  return {
    version: options.version,
    ownVersion: options.ownVersion,
    raftIndex: commit,
    appliedIndex: applied,
    revision: store.currentRevision,
    dbBytes: sizeBytes,
    dbInUseBytes: sizeInUseBytes,
    errors: [...(leaderId === 0n ? ["no leader"] : []), ...(auditFailure === undefined ? [] : [auditFailure])],
    resources: resourcesOf(member),
    witness: { isDegraded: witness.isDegraded || witness.holder !== "" },
    latenciesMs: Object.fromEntries(latencies),
    heldIndexes: Object.fromEntries([...cluster.heldIndexes()].map(([id, index]) => [formatId(id), index])),
  };
}

/** Returns a member's disk and memory use. It omits the largest key prefixes, because every user may see the report. */
function resourcesOf({ space, overload }: FullMember): MemberResources {
  const { usedBytes, isNearQuota, isDefragmenting, defragObstacle } = space.state;
  const memory = overload.memory.state;
  return {
    quotaUsedBytes: usedBytes,
    isNearQuota,
    isDefragmenting,
    defragObstacle: defragObstacle ?? null,
    memoryLimitBytes: memory.limitBytes ?? null,
    memoryUsedBytes: memory.usedBytes,
    memoryPressure: memory.pressure,
  };
}

/** The section of the peer report in which members send each other their `MemberReport`. */
export const dashboardSection: ReportSection<MemberReport> = {
  name: "dashboard",
  codec: jsonSection((fields) => (isReport(fields) ? fields : undefined)),
};

function isReport(value: unknown): value is MemberReport {
  if (typeof value !== "object" || value === null) return false;
  const { version, ownVersion = "", errors, latenciesMs, heldIndexes, ...numbers } = value as Partial<MemberReport>;
  const { raftIndex, appliedIndex, revision, dbBytes, dbInUseBytes } = numbers;
  const areNumbers = (list: readonly unknown[]) => list.every((one) => typeof one === "number");
  return (
    typeof version === "string" &&
    typeof ownVersion === "string" &&
    areNumbers([raftIndex, appliedIndex, revision, dbBytes, dbInUseBytes]) &&
    Array.isArray(errors) &&
    errors.every((one) => typeof one === "string") &&
    [latenciesMs, heldIndexes].every((one) => typeof one === "object" && one !== null && areNumbers(Object.values(one)))
  );
}
