/** Turns the facts about a cluster into a diagnosis. It is a pure function, which `etcdctl doctor` and the dashboard share. */
import type { doctorpb } from "@etcd-ts/proto";
import {
  type Availability,
  availabilityOf,
  checkLearners,
  checkMembers,
  checkQuorum,
  checkWitness,
} from "./availability.ts";
import { checkCertificates, checkClocks, checkSettings } from "./configuration-checks.ts";
import { type CheckName, checkNames, type Diagnosis, nameOf, reporting, type Unchecked } from "./finding.ts";
import { checkAlarms, checkBackup, checkFsync, checkSpace } from "./storage-checks.ts";

/** The choices of the operator who asks. */
export interface DiagnosisOptions {
  readonly skipped?: readonly string[];
  /** How long before its expiry a certificate is reported. */
  readonly certificateWarningMs?: number;
}

/** 28 days: cert-manager and ACME clients renew with 30 days left. */
export const certificateWarningMsDefault = 28 * 86_400_000;

/** The checks that other members' reports cover for a member that sends none. */
const coveredByPeers: readonly CheckName[] = ["quorum", "members", "learners", "witness", "alarms"];

/** Returns the state of the examined cluster, its problems, and what could not be checked. */
export function diagnose(
  { members, finishedMs: nowMs }: doctorpb.Examination,
  { skipped = [], certificateWarningMs: warningMs = certificateWarningMsDefault }: DiagnosisOptions = {},
): Diagnosis {
  const isWanted = ({ check }: { readonly check: CheckName }) => !skipped.includes(check);
  const findings = [
    ...checkQuorum(members),
    ...checkMembers(members),
    ...checkLearners(members),
    ...checkWitness(members),
    ...checkAlarms(members),
    ...checkSpace(members),
    ...checkBackup(members),
    ...checkCertificates(members, { nowMs, warningMs }),
    ...checkSettings(members),
    ...checkClocks(members),
    ...checkFsync(members),
  ]
    .filter(isWanted)
    .sort((a, b) => Number(b.severity === "critical") - Number(a.severity === "critical"));
  const unchecked = uncheckedOf(members).filter(isWanted);
  const availability = availabilityOf(members);
  return {
    status: findings[0]?.severity ?? (unchecked.length > 0 ? "unknown" : "ok"),
    summary: summaryOf(availability),
    failuresTolerated: availability.failuresTolerated,
    findings,
    unchecked,
    notes: notesOf(members, availability),
  };
}

/** Leaves out unreachable members, which have a finding of their own. */
function uncheckedOf(members: readonly doctorpb.ExaminedMember[]): Unchecked[] {
  return checkNames.flatMap((check) => {
    const lacking = members.filter(({ error, report, clock }) => {
      if (error !== "") return false;
      if (check === "clock") return clock === undefined;
      return report === undefined ? !coveredByPeers.includes(check) : report.unchecked.includes(check);
    });
    return lacking.length === 0 ? [] : [{ check, members: lacking.map(nameOf) }];
  });
}

function summaryOf({ voters, available, usesJournal, hasQuorum, failuresTolerated: count }: Availability): string {
  const kind = usesJournal ? "journal servers" : "voters";
  if (!hasQuorum) {
    const responding = voters.filter(({ error }) => error === "");
    return `The cluster is unavailable. Responding ${kind}: ${responding.length} of ${voters.length}.`;
  }
  const failures = count === 1 ? "1 failure" : `${count} failures`;
  return `The cluster tolerates ${failures}. Available ${kind}: ${available.length} of ${voters.length}.`;
}

function notesOf(members: readonly doctorpb.ExaminedMember[], { voters, usesJournal }: Availability): string[] {
  const notes: string[] = [];
  if (usesJournal) notes.push("The durability and failover of the PostgreSQL database are not checked.");
  else if (voters.length === 1) notes.push("With one voter, the data is not replicated.");
  if (reporting(members).every(({ report }) => !report.backup?.url))
    notes.push("No member reports a continuous backup (--backup-url). Snapshot files are not checked.");
  return notes;
}
