/** The checks of quorum, members and learners: which members count, and how many more may fail. */
import type { doctorpb } from "@etcd-ts/proto";
import { assessWitness, degradedRisk } from "../witness/index.ts";
import { etcdctlAt, type Finding, nameOf, namesOf, reporting, shellWord } from "./finding.ts";

type Member = doctorpb.ExaminedMember;

/** The voters of a cluster, and the margin that they leave. */
export interface Availability {
  readonly voters: readonly Member[];
  /** The voters that respond, have caught up and are connected to each other. */
  readonly available: readonly Member[];
  /** Whether the log is in PostgreSQL, where one server suffices. */
  readonly usesJournal: boolean;
  /** Whether a member has completed a linearizable read. */
  readonly hasQuorum: boolean;
  readonly failuresTolerated: number;
}

/** Counts the voters that the cluster can rely on. In doubt, a voter does not count. */
export function availabilityOf(members: readonly Member[]): Availability {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const available: Member[] = [];
  for (const voter of voters)
    if (troubleOf(voter, members) === undefined && available.every((other) => !isCut(voter, other)))
      available.push(voter);
  const usesJournal = members.every(({ peerUrls }) => peerUrls.length === 0);
  // A learner that was probed through the standard API has made no linearizable read.
  const hasQuorum = reporting(members).some(
    ({ isLearner, report }) => report.isCurrent && !(isLearner && report.unchecked.length > 0),
  );
  const hasCastingVote = voters.length % 2 === 0 && isWitnessReady(available);
  const needed = usesJournal ? 1 : Math.floor(voters.length / 2) + (hasCastingVote ? 0 : 1);
  const failuresTolerated = hasQuorum ? Math.max(0, available.length - needed) : 0;
  return { voters, available, usesJournal, hasQuorum, failuresTolerated };
}

/** Finds the loss of quorum, and a cluster of several voters that the next failure would stop. */
export function* checkQuorum(members: readonly Member[]): Iterable<Finding> {
  const { voters, usesJournal, hasQuorum, failuresTolerated } = availabilityOf(members);
  if (!hasQuorum) {
    const [survivor] = reporting(members).sort((a, b) => b.report.commitIndex - a.report.commitIndex);
    const advice = usesJournal
      ? "Check the PostgreSQL database; the servers' logs have the error."
      : "Start or reconnect the other voters. If they are lost for good, save a snapshot and see docs/disaster-recovery.md.";
    const message = `No member can serve linearizable reads or writes. ${advice}`;
    const commands = [`${survivor === undefined ? "etcdctl" : etcdctlAt(survivor)} snapshot save last.db`];
    if (!usesJournal) commands.push("etcdutl recover-quorum --data-dir DATA_DIR  # only then, on one stopped survivor");
    yield { check: "quorum", severity: "critical", message, commands };
  } else if (failuresTolerated === 0 && voters.length === 2 && !usesJournal && witnessIdOf(members) === "") {
    const message = "With two voters, the failure of either stops the cluster. Add a third, or a witness.";
    const commands = ["etcdctl member add NAME --learner --peer-urls URL", "etcdctl witness set URL  # instead"];
    yield { check: "quorum", severity: "warning", message, commands };
  }
}

/** Finds a cluster that relies on its witness now, and a witness that would not help when it is needed. */
export function* checkWitness(members: readonly Member[]): Iterable<Finding> {
  const voters = reporting(members).filter(({ isLearner }) => !isLearner);
  const finding = { check: "witness", commands: ["etcdctl witness status"] } as const;
  const reports = voters.flatMap(({ report }) => report.witness ?? []);
  const failing = voters.filter(({ report }) => report.witness?.problem);
  for (const member of failing)
    yield {
      ...finding,
      severity: "warning",
      message: `${nameOf(member)} cannot use the witness: ${member.report.witness?.problem}`,
    };
  if (reports.some(({ isDegraded }) => isDegraded))
    yield { ...finding, severity: "critical", message: `Half of the voters rely on the witness: ${degradedRisk}.` };
  else if (
    failing.length === 0 &&
    witnessIdOf(members) !== "" &&
    availabilityOf(members).voters.length % 2 === 0 &&
    !isWitnessReady(voters)
  )
    yield { ...finding, severity: "warning", message: "The witness is set, but not ready." };
}

/** Finds voters that are down, lagging or disconnected, and the problems that members report themselves. */
export function* checkMembers(members: readonly Member[]): Iterable<Finding> {
  const { voters, hasQuorum } = availabilityOf(members);
  const warning = { check: "members", severity: "warning" } as const;
  for (const voter of voters) {
    const trouble = troubleOf(voter, members);
    const name = nameOf(voter);
    if (voter.error !== "") {
      const message = `${name} ${trouble}. Start or reconnect it${hasQuorum ? "; if it is lost for good, remove it" : ""}.`;
      const removal = hasQuorum && voter.peerUrls.length > 0 ? [`${removalOf(voter)}  # only if it is lost`] : [];
      yield { ...warning, message, commands: [`${etcdctlAt(voter)} endpoint status`, ...removal] };
    } else if (trouble !== undefined && hasQuorum) {
      const message = `${name} ${trouble}. Check its log, disk, CPU and network.`;
      yield { ...warning, message, commands: ["etcdctl endpoint status --cluster -w table"] };
    }
  }
  const responding = members.filter(({ error }) => error === "");
  for (const [at, member] of responding.entries()) {
    const cut = responding.slice(at + 1).filter((other) => isCut(member, other));
    if (cut.length === 0) continue;
    const message = `${nameOf(member)} has no peer connection to ${namesOf(cut)}. Check the firewall, peer URLs and peer certificates.`;
    const urls = cut.flatMap(({ peerUrls }) => peerUrls.slice(0, 1));
    yield { ...warning, message, commands: urls.map((url) => `curl ${shellWord(`${url}/version`)}`) };
  }
  for (const member of reporting(members))
    for (const { message, command, isCritical } of member.report.problems) {
      const severity = isCritical ? "critical" : "warning";
      yield { check: "members", severity, message: `${nameOf(member)}: ${message}`, commands: [command] };
    }
}

/** Finds learners: one that cannot be promoted is stuck, and one that can adds no fault tolerance until it is. */
export function* checkLearners(members: readonly Member[]): Iterable<Finding> {
  // Without a quorum no learner is current, and none can be promoted or removed.
  if (!availabilityOf(members).hasQuorum) return;
  for (const learner of members.filter(({ isLearner }) => isLearner)) {
    const trouble = troubleOf(learner, members);
    const [state, command] =
      trouble === undefined
        ? ["has caught up, but is not promoted", `etcdctl member promote ${learner.id.toString(16)}`]
        : [`${trouble}. If it stays so, check its log or remove it`, removalOf(learner)];
    const message = `The learner ${nameOf(learner)} ${state}.`;
    yield { check: "learners", severity: "warning", message, commands: [command] };
  }
}

function witnessIdOf(members: readonly Member[]): string {
  return members.map(({ report }) => report?.witness?.id).find(Boolean) ?? "";
}

/** Returns whether any half of the voters that is among these could get the witness's vote. */
function isWitnessReady(voters: readonly Member[]): boolean {
  const reports = voters.map(({ id, name, report }) => ({ id, name, report: report?.witness }));
  return assessWitness(witnessIdOf(voters), reports).state === "ready";
}

/** Returns why a member cannot be relied on, as a predicate; undefined if it can. */
function troubleOf({ id, name, error, report }: Member, members: readonly Member[]): string | undefined {
  if (error !== "") return name === "" ? "was added, but has never started" : `is unreachable (${error})`;
  const reports = reporting(members).map((member) => member.report);
  const links = reports.flatMap((other) => other.links.filter((link) => link.id === id));
  const unapplied =
    report?.isCurrent === false ? Math.max(...reports.map((other) => other.commitIndex)) - report.appliedIndex : 0;
  const behind = Math.max(unapplied, ...links.map(({ missingEntries }) => missingEntries));
  if (report?.leaderId === 0n && !report.isCurrent) return "has no leader";
  if (behind > 0) return `is lagging by ${behind} log ${behind === 1 ? "entry" : "entries"}`;
  return report?.isCurrent === false ? "did not complete a linearizable read in time" : undefined;
}

function isCut(one: Member, other: Member): boolean {
  const lacks = (from: Member, to: Member) =>
    from.report?.links.some(({ id, isConnected }) => id === to.id && !isConnected) === true;
  return lacks(one, other) || lacks(other, one);
}

function removalOf({ id }: Member): string {
  return `etcdctl member remove ${id.toString(16)}`;
}
