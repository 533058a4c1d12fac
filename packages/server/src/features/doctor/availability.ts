/**
 * Determines which voters are available, and how many more may fail. A voter in an unknown state counts as unavailable.
 */
import type { doctorpb } from "@etcd-ts/proto";
import { assessWitness } from "../witness/index.ts";
import type { ClusterView } from "./cluster-view.ts";
import { reporting } from "./finding.ts";

type Member = doctorpb.ExaminedMember;

/** The voters of a cluster, and how many further failures it tolerates. */
export interface Availability {
  readonly voters: readonly Member[];
  /** The voters that respond, have stored the latest entry and are connected to each other. */
  readonly available: readonly Member[];
  /** Whether the log is in PostgreSQL, where one server suffices. */
  readonly usesJournal: boolean;
  /** Whether a quorum has confirmed a leader. This needs no disk write, so it can be true although no entry commits. */
  readonly hasLeader: boolean;
  /** Whether the cluster has a leader and, as far as it could be probed, commits entries. */
  readonly hasQuorum: boolean;
  readonly failuresTolerated: number;
}

/**
 * Returns the available voters, whether they form a quorum, and the number of further failures that the cluster
 * tolerates.
 */
export function availabilityOf(view: ClusterView): Availability {
  const { members } = view;
  const voters = members.filter(({ isLearner }) => !isLearner);
  const usesJournal = members.every(({ peerUrls }) => peerUrls.length === 0);

  const available: Member[] = [];
  const sound = voters.filter((voter) => troubleOf(voter, members) === undefined && !refusesRequests(voter));
  for (const voter of sound) if (available.every((other) => !isCut(voter, other))) available.push(voter);

  // A learner that was probed through the standard API has made no linearizable read, so its `isCurrent` does not prove
  // that there is a leader.
  const hasLeader = reporting(members).some(
    ({ isLearner, report }) => report.isCurrent && !(isLearner && report.unchecked.length > 0),
  );
  const hasQuorum = hasLeader && view.commits !== false;

  const hasCastingVote = voters.length % 2 === 0 && witnessOf(available).state === "ready";
  const needed = usesJournal ? 1 : Math.floor(voters.length / 2) + (hasCastingVote ? 0 : 1);
  const failuresTolerated = hasQuorum ? Math.max(0, available.length - needed) : 0;
  return { voters, available, usesJournal, hasLeader, hasQuorum, failuresTolerated };
}

/** Returns the state of the witness according to these voters' reports. */
export function witnessOf(voters: readonly Member[]): ReturnType<typeof assessWitness> {
  const witnessId = voters.map(({ report }) => report?.witness?.id).find(Boolean) ?? "";
  const reports = voters.map(({ id, name, report }) => ({ id, name, report: report?.witness }));
  return assessWitness(witnessId, reports);
}

/** Returns whether a member reports that it has no leader. */
export function isLeaderless(report: Member["report"]): boolean {
  return report?.leaderId === 0n && !report.isCurrent;
}

/**
 * Returns the reason why a member is unhealthy, as a phrase to follow its name, such as "has no leader"; undefined if
 * it is healthy.
 */
export function troubleOf({ id, name, error, report }: Member, members: readonly Member[]): string | undefined {
  if (error !== "") return name === "" ? "was added, but has never started" : `is unreachable (${error})`;
  if (isLeaderless(report)) return "has no leader";

  const reports = reporting(members).map((member) => member.report);
  const links = reports.flatMap((other) => other.links.filter((link) => link.id === id));
  const unapplied =
    report?.isCurrent === false ? Math.max(...reports.map((other) => other.commitIndex)) - report.appliedIndex : 0;
  const behind = Math.max(unapplied, ...links.map(({ missingEntries }) => missingEntries));
  if (behind > 0) return `is lagging by ${behind} log ${behind === 1 ? "entry" : "entries"}`;

  return report?.isCurrent === false ? "did not complete a linearizable read in time" : undefined;
}

/** Returns whether either of two members has no connection to the other. */
export function isCut(one: Member, other: Member): boolean {
  const lacks = (from: Member, to: Member) =>
    from.report?.links.some(({ id, isConnected }) => id === to.id && !isConnected) === true;
  return lacks(one, other) || lacks(other, one);
}

/** Returns whether a member reports a problem because of which it rejects requests. */
export function refusesRequests({ report }: Member): boolean {
  return report?.problems.some(({ isCritical }) => isCritical) === true;
}
