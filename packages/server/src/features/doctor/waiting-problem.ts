/** Converts the report of a server that waits for an operator into a problem for the diagnosis. */
import type { doctorpb } from "@etcd-ts/proto";
import { decodeWaitingReport } from "../joining/index.ts";

/** The causes of a wait after a quorum recovery, in which an operator may keep either history. */
export const recoveryCodes: readonly string[] = ["generation", "fenced", "abandoned"];
/** The causes of a wait in which the member may have acknowledged writes that the serving cluster lacks. */
const otherHistoryCodes: readonly string[] = [...recoveryCodes, "diverged"];

/** The problem of a member whose server has restarted without its data while the cluster has no leader to admit it again. */
export const strandedProblem: doctorpb.Problem = {
  message:
    "its data directory is empty, and it can join only through a leader: if none is elected, mount its volume again, " +
    "or else start the other members, restore a backup or recover the quorum (docs/disaster-recovery.md)",
  command: "",
  loses: "",
  isCritical: false,
};

/**
 * Converts a `WaitingReport` to a doctor's `Problem`; undefined if the value is not a valid report. The problem is critical if the
 * member may have writes that its cluster lacks, even while it suggests a command that loses nothing.
 */
export function waitingProblem(value: unknown): doctorpb.Problem | undefined {
  const report = decodeWaitingReport(value);
  if (report === undefined) return undefined;

  const { code, reason, command, loses } = report;
  const isCritical = loses !== "" || otherHistoryCodes.includes(code);
  return { message: reason, command, loses, isCritical };
}

/** Returns the cause and the directories in a `WaitingReport`; undefined if the value is not a valid report, or has no directories. */
export function quarantineOf(value: unknown): doctorpb.Quarantine | undefined {
  const report = decodeWaitingReport(value);
  return report?.directories && { code: report.code, ...report.directories };
}
