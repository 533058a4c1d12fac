/** The types of a diagnosis, as `etcdctl doctor -w json` prints it, and the names and helpers that the checks share. */
import type { doctorpb } from "@etcd-ts/proto";
import type { History } from "../joining/index.ts";
import type { Advice, Step } from "./advice.ts";

/** The names of the checks, which `--skip` accepts. */
export const checkNames = [
  "quorum",
  "endpoints",
  "members",
  "learners",
  "joining",
  "witness",
  "alarms",
  "space",
  "backup",
  "certificates",
  "security",
  "settings",
  "clock",
  "fsync",
] as const;

/** The name of one check. */
export type CheckName = (typeof checkNames)[number];

/** The maximum time that a member may take to catch up before it is reported as lagging. */
export const catchUpMsMax = 3_000;
/** The maximum time that a member may take to send its report before it is reported as unreachable. */
export const reportMsMax = catchUpMsMax + 1_500;
/**
 * The maximum time to commit an examination's probe entry and collect the reports. A member that fails to report can
 * add a second.
 */
export const examinationMsMax = catchUpMsMax + reportMsMax;

/** A problem, and what to do about it. */
export interface Finding {
  readonly check: CheckName;
  /** The severity of the finding. `critical` means that requests fail, or that data is at risk now. */
  readonly severity: "critical" | "warning";
  readonly message: string;
  /** The recommended steps, in order. */
  readonly advice: readonly Advice[];
  /** The shell commands of `advice`. */
  readonly commands: readonly string[];
  /**
   * Other ways to resolve the problem. Each excludes the others and the last step of `advice`, so none is in
   * `commands`.
   */
  readonly alternatives?: readonly Advice[];
}

/** A finding as a check returns it, before its steps are turned into commands. */
export interface Fault extends Pick<Finding, "check" | "severity" | "message"> {
  readonly steps: readonly Step[];
  readonly alternatives?: readonly Step[];
  /** Whether no client's write commits because of it. It is then reported even if its check is skipped. */
  readonly stopsWrites?: boolean;
  /** A sentence for the summary, if the availability of the cluster alone would hide the problem. */
  readonly headline?: string;
}

/** A member's line in a diagnosis. Values that it did not report are empty. */
export interface MemberSummary {
  readonly id: string;
  readonly name: string;
  readonly role: "leader" | "voter" | "learner";
  /** The etcd version that the member reports. */
  readonly version: string;
  /** The etcd-ts version that the member runs. */
  readonly ownVersion: string;
  readonly generation: string;
}

/** A check that lacks the data of some members. */
export interface Unchecked {
  readonly check: CheckName;
  readonly members: readonly string[];
}

/**
 * The doctor's diagnosis of a cluster. Its status is `ok` only if every check that is not skipped ran on every member
 * and found nothing. The `security` check counts only with `requiresSecurity`.
 */
export interface Diagnosis {
  readonly status: "ok" | "warning" | "critical" | "unknown";
  readonly summary: string;
  /** The number of further members that can fail, whichever they are, without making the cluster unavailable. */
  readonly failuresTolerated: number;
  readonly members: readonly MemberSummary[];
  /** The histories between which a waiting member must choose. Absent if no member waits. */
  readonly histories?: readonly History[];
  /** The problems that were found, with the critical ones first. */
  readonly findings: readonly Finding[];
  readonly unchecked: readonly Unchecked[];
  /** Risks that the operator has chosen, such as running without a backup. They do not affect the status. */
  readonly notes: readonly string[];
}

/** A member that has sent a report. */
export type Reporting = doctorpb.ExaminedMember & { readonly report: doctorpb.MemberReport };

/** Returns the members that have sent a report. */
export function reporting(members: readonly doctorpb.ExaminedMember[]): Reporting[] {
  return members.filter((member): member is Reporting => member.report !== undefined);
}

/** Returns a member's name or, if it has never started, its ID. */
export function nameOf({ name, id }: doctorpb.ExaminedMember): string {
  return name || id.toString(16);
}

/** Returns the names of members, separated by commas. */
export function namesOf(members: readonly doctorpb.ExaminedMember[]): string {
  return members.map(nameOf).join(", ");
}
