/**
 * Turns the facts about a cluster into a diagnosis, with pure functions that `etcdctl doctor`, the dashboard and the
 * simulation share.
 *
 * Invariant: `ok` means that an entry committed through every endpoint, and that entries still commit after any
 * `failuresTolerated` members have failed. With skipped checks, it still means that an entry committed through at least
 * one endpoint.
 */
import { formatId } from "../../state/membership/index.ts";
import { type Access, type Destination, plainAccess, renderStep, type Step } from "./advice.ts";
import { type Availability, availabilityOf } from "./availability.ts";
import { type ClusterView, type EndpointResult, type Examined, viewOf } from "./cluster-view.ts";
import { checkCertificates, checkClocks, checkSettings } from "./configuration-checks.ts";
import { checkEndpoints, findSplit, workingResults } from "./endpoint-checks.ts";
import {
  type CheckName,
  checkNames,
  type Diagnosis,
  type Fault,
  type Finding,
  type MemberSummary,
  nameOf,
  namesOf,
  reporting,
  type Unchecked,
} from "./finding.ts";
import {
  checkConnections,
  checkJoining,
  checkLearners,
  checkProblems,
  checkVoters,
  checkWaiting,
} from "./member-checks.ts";
import { checkQuorum, checkWitness } from "./quorum-checks.ts";
import { checkSecurity } from "./security-check.ts";
import { checkAlarms, checkBackup, checkFsync, checkSpace } from "./storage-checks.ts";
import { checkTrust, hidesRevocations } from "./trust-checks.ts";
import { historiesIn } from "./waiting-advice.ts";

/** The operator's options for a diagnosis. */
export interface DiagnosisOptions {
  /** The checks to leave out. A split cluster, and a cluster that commits no write, are reported in any case. */
  readonly skipped?: readonly string[];
  /** How long before its expiry a certificate is reported. */
  readonly certificateWarningMs?: number;
  /**
   * Whether the `security` check affects the status, as the other checks do. By default, its findings are only notes.
   */
  readonly requiresSecurity?: boolean;
  /** The connection flags for the recommended commands. */
  readonly access?: Access;
}

/**
 * The default of `certificateWarningMs`. It is 28 days, because cert-manager and ACME clients renew with 30 days left.
 */
export const certificateWarningMsDefault = 28 * 86_400_000;

/** The checks that need no report from a member, because its peers report on it or it lacks the feature. */
const coveredByPeers: readonly CheckName[] = [
  "quorum",
  "endpoints",
  "members",
  "learners",
  "joining",
  "witness",
  "alarms",
];

/** Returns a diagnosis that consists of one sentence, for a cluster that could not be examined. */
export function bareDiagnosis(status: "critical" | "unknown", summary: string): Diagnosis {
  return { status, summary, failuresTolerated: 0, members: [], findings: [], unchecked: [], notes: [] };
}

/** Returns the diagnosis from one member's examination. Its commands use the advertised client URLs. */
export function diagnose(examination: Examined, options: DiagnosisOptions = {}): Diagnosis {
  const results = examination.members
    .filter(({ error }) => error === "")
    .flatMap(({ id, clientUrls }) =>
      clientUrls.slice(0, 1).map((endpoint) => ({ endpoint, memberId: id, examination })),
    );
  const { members, finishedMs: nowMs, commit } = examination;

  const view = { members, results, nowMs, commits: commit && commit.error === "" };
  return withHistories(diagnoseView(view, options), view);
}

/** Returns the diagnosis from the results of all endpoints that the operator gave. */
export function diagnoseEndpoints(results: readonly EndpointResult[], options: DiagnosisOptions = {}): Diagnosis {
  if (results.every(({ examination }) => examination === undefined))
    return withHistories(diagnoseSilence(results, options), { members: [], results });

  const view = viewOf(results);
  const diagnosis = withHistories(diagnoseView(view, options), view);
  if (view.commits !== undefined) return diagnosis;

  const unchecked = [{ check: "quorum", members: view.members.map(nameOf) } as const, ...diagnosis.unchecked];
  return { ...diagnosis, unchecked, status: diagnosis.status === "ok" ? "unknown" : diagnosis.status };
}

function withHistories(diagnosis: Diagnosis, view: Pick<ClusterView, "members" | "results">): Diagnosis {
  const histories = historiesIn(view);
  return histories.length === 0 ? diagnosis : { ...diagnosis, histories };
}

function diagnoseSilence(results: readonly EndpointResult[], { access = plainAccess }: DiagnosisOptions): Diagnosis {
  const destination = { access, endpoints: results.map(({ endpoint }) => endpoint) };
  const faults = [...checkWaiting({ members: [], results })];

  // After two separate quorum recoveries, each side waits because of the other. Running the suggested command on both
  // would leave no member with data.
  if (results.filter(({ waiting }) => waiting?.loses).length > 1) {
    const summary =
      "No endpoint serves clients, so there may be no cluster to rejoin. Add the endpoint of a running member. " +
      "If there is none, run etcdutl recover --keep this on the member whose timeline you keep, and then doctor again.";
    const findings = faults.map((fault) => {
      const steps = fault.steps.filter(({ action }) => action.kind === "exportData");
      return findingOf({ ...fault, steps, alternatives: [] }, destination);
    });
    return { ...bareDiagnosis("critical", summary), findings };
  }

  const findings = faults.map((fault) => findingOf(fault, destination));
  if (findings.length > 0) return { ...bareDiagnosis("critical", "No endpoint serves clients."), findings };

  if (results.some(({ memberId }) => memberId !== undefined))
    return bareDiagnosis("unknown", "The members cannot be listed. Give the endpoint of a voter.");

  // Members that wait for the same thing give the same reason.
  const endpointsByReason = new Map<string | undefined, string[]>();
  for (const { endpoint, error, progress } of results) {
    const reason = progress ?? error;
    endpointsByReason.set(reason, [...(endpointsByReason.get(reason) ?? []), endpoint]);
  }
  const reasons = [...endpointsByReason].map(([reason, all]) => `${all.join(", ")}: ${reason}`).join("; ");
  if (results.some(({ progress }) => progress !== undefined)) {
    const state = "the members have no data, and wait for each other or an automatic restore is in progress";
    return bareDiagnosis("critical", `No endpoint serves clients yet: ${state} (${reasons}).`);
  }

  const advice =
    "Check that the members run, and check the firewall and the certificates. A new member may open its client port " +
    'only once all members in its --join run: its log line "waiting to join a cluster" names the missing one.';
  return bareDiagnosis("critical", `No endpoint responds (${reasons}). ${advice}`);
}

function diagnoseView(view: ClusterView, options: DiagnosisOptions): Diagnosis {
  const { skipped = [], access = plainAccess } = options;
  const destination = destinationOf(view, access);

  // For a split cluster, give no other command to paste: it could remove or compact the side that the operator wants to
  // keep.
  const split = findSplit(view.results);
  if (split !== undefined) {
    const summary = "The endpoints belong to different clusters, or to the sides of a split one.";
    const problems = [...checkProblems(view)]
      .filter(({ check }) => !skipped.includes(check))
      .map((fault) => ({ ...fault, steps: [] }));
    const findings = [split, ...problems].map((fault) => findingOf(fault, destination));
    return { ...bareDiagnosis("critical", summary), findings };
  }

  const isWanted = ({ check }: { readonly check: CheckName }) => !skipped.includes(check);
  const counts = ({ check }: { readonly check: CheckName }) =>
    check !== "security" || options.requiresSecurity === true;

  const faults = faultsOf(view, options).filter((fault) => isWanted(fault) || fault.stopsWrites);
  const advisories = faults.filter((fault) => !counts(fault)).map(({ message }) => message);
  const findings = faults
    .filter(counts)
    .sort((a, b) => Number(b.severity === "critical") - Number(a.severity === "critical"))
    .map((fault) => findingOf(fault, destination));
  const unchecked = uncheckedOf(view).filter(isWanted).filter(counts);

  const availability = availabilityOf(view);
  const hasFailingEndpoint = findings.some(({ check }) => check === "endpoints");
  const spareEndpoints = hasFailingEndpoint ? Math.max(0, workingResults(view).length - 1) : Number.POSITIVE_INFINITY;
  const failuresTolerated = Math.min(availability.failuresTolerated, spareEndpoints);

  const headlines = new Set(faults.flatMap(({ headline }) => headline ?? []));

  return {
    status: findings[0]?.severity ?? (unchecked.length > 0 ? "unknown" : "ok"),
    summary: [...headlines, summaryOf({ ...availability, failuresTolerated })].join(" "),
    failuresTolerated,
    members: membersOf(view),
    findings,
    unchecked,
    notes: [...notesOf(view, availability), ...advisories],
  };
}

function faultsOf(view: ClusterView, options: DiagnosisOptions): Fault[] {
  const { skipped = [], certificateWarningMs = certificateWarningMsDefault, access = plainAccess } = options;

  return [
    ...checkQuorum(view, access),
    ...checkWaiting(view),
    ...checkVoters(view),
    ...checkConnections(view),
    ...checkProblems(view),
    ...checkEndpoints(view, skipped),
    ...checkLearners(view, skipped),
    ...checkJoining(view),
    ...checkWitness(view),
    ...checkAlarms(view),
    ...checkSpace(view),
    ...checkBackup(view),
    ...checkCertificates(view, certificateWarningMs),
    ...checkTrust(view),
    ...checkSecurity(view),
    ...checkSettings(view),
    ...checkClocks(view),
    ...checkFsync(view),
  ];
}

function findingOf({ check, severity, message, steps, alternatives = [] }: Fault, destination: Destination): Finding {
  const render = (step: Step) => renderStep(step, destination);
  const advice = steps.map(render);

  const finding = { check, severity, message, advice, commands: advice.map(({ command }) => command) };
  return alternatives.length === 0 ? finding : { ...finding, alternatives: alternatives.map(render) };
}

/**
 * Returns the endpoints for the recommended commands: the operator's working endpoints, or else the voters' advertised
 * client URLs.
 */
function destinationOf(view: ClusterView, access: Access): Destination {
  const working = workingResults(view);
  if (working.length > 0) return { access, endpoints: working.map(({ endpoint }) => endpoint) };

  const { hasQuorum, available } = availabilityOf(view);
  const advertised = hasQuorum ? available.flatMap(({ clientUrls }) => clientUrls.slice(0, 1)) : [];
  const responding = view.results.filter(({ error }) => error === undefined).map(({ endpoint }) => endpoint);
  return { access, endpoints: advertised.length > 0 ? advertised : responding };
}

/**
 * Returns each check for which some members supplied no data. Unreachable members are left out, because they have their
 * own finding.
 */
function uncheckedOf({ members }: ClusterView): Unchecked[] {
  return checkNames.flatMap((check) => {
    const lacking = members.filter(({ error, report, clock }) => {
      if (error !== "") return false;
      if (check === "clock") return clock === undefined;
      if (check === "certificates" && report !== undefined && hidesRevocations(report, members)) return true;
      if (check === "security") return report?.security === undefined;
      return report === undefined ? !coveredByPeers.includes(check) : report.unchecked.includes(check);
    });
    return lacking.length === 0 ? [] : [{ check, members: lacking.map(nameOf) }];
  });
}

function membersOf({ members }: ClusterView): MemberSummary[] {
  return members.map((member) => {
    const { id, isLearner, report } = member;
    const votingRole = report?.isCurrent && report.leaderId === id ? "leader" : "voter";

    return {
      id: formatId(id),
      name: nameOf(member),
      role: isLearner ? "learner" : votingRole,
      version: report?.version ?? "",
      ownVersion: report?.ownVersion ?? "",
      generation: report?.generation ?? "",
    };
  });
}

function summaryOf({ voters, available, usesJournal, hasQuorum, failuresTolerated: count }: Availability): string {
  const kind = usesJournal ? "journal servers" : "voters";
  if (!hasQuorum) {
    const responding = voters.filter(({ error }) => error === "");
    return (
      `The cluster is unavailable at these endpoints. Responding ${kind}: ` +
      `${responding.length} of ${voters.length}.`
    );
  }

  const failures = count === 1 ? "1 failure" : `${count} failures`;
  return `The cluster tolerates ${failures}. Available ${kind}: ${available.length} of ${voters.length}.`;
}

function notesOf({ members }: ClusterView, { voters, usesJournal }: Availability): string[] {
  const reports = reporting(members).map(({ report }) => report);
  const notes: string[] = [];

  if (usesJournal) notes.push("The durability and failover of the PostgreSQL database are not checked.");
  else if (voters.length === 1) notes.push("With one voter, the data is not replicated.");

  if (reports.some(({ isReadOnly }) => isReadOnly))
    notes.push("The cluster is a replica, and rejects clients' writes until it is promoted.");
  if (reports.every(({ backup }) => !backup?.url))
    notes.push("No member reports a continuous backup (--backup-url). Snapshot files are not checked.");
  return [...notes, ...bootstrapNotes(members)];
}

/**
 * Names the members that would not restore their backup after the loss of every disk. That is no finding, because an
 * operator may prefer to restore by hand. A replica loads its primary's backup instead.
 */
function bootstrapNotes(members: ClusterView["members"]): string[] {
  const lacking = reporting(members).filter(({ report }) => report.lacksBootstrapFromBackup && !report.isReadOnly);
  if (lacking.length === 0) return [];

  const advice = lacking.some(({ report }) => report.podNamespace !== "")
    ? "upgrade the chart, and remove any such setting from its extraArgs and extraEnv"
    : 'add the flag, or "bootstrap-from-backup: true" to each etcd.yaml, also in the folder of etcdutl init';
  return [
    `--bootstrap-from-backup is not set on ${namesOf(lacking)}. If all disks are lost, the cluster starts empty ` +
      `unless you restore the backup first. To restore it automatically, ${advice}.`,
  ];
}
