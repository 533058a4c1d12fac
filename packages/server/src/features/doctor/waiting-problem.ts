/** Converts the report of a server that waits for an operator into a problem for the diagnosis. */
import type { doctorpb } from "@etcd-ts/proto";
import { causeOf, decodeWaitingReport, recoverCommand } from "../joining/index.ts";

/**
 * The problem of a member whose server has restarted without its data while the cluster has no leader to admit it
 * again.
 */
export const strandedProblem: doctorpb.Problem = {
  message:
    "its data directory is empty, and it can join only through a leader: if none is elected, mount its volume again, " +
    "or else start the other members, restore a backup or recover the quorum (docs/disaster-recovery.md)",
  command: "",
  loses: "",
  isCritical: false,
};

/**
 * Converts a `WaitingReport` to a doctor's `Problem`; undefined if the value is not a valid report. The problem is
 * critical if the member may have writes that its cluster lacks, even while it suggests a command that loses nothing.
 */
export function waitingProblem(value: unknown): doctorpb.Problem | undefined {
  const report = decodeWaitingReport(value);
  if (report === undefined) return undefined;

  const { code, reason, command, loses } = report;
  const isCritical = loses !== "" || causeOf(code).mayHaveOwnWrites;
  return { message: reason, command, loses, isCritical };
}

/** Returns the quarantine in a `WaitingReport`; undefined if the value is not a valid report, or has no directories. */
export function quarantineOf(value: unknown): doctorpb.Quarantine | undefined {
  const report = decodeWaitingReport(value);
  if (report?.directories === undefined) return undefined;

  const { code, command, directories, comparison } = report;
  const histories = comparison?.histories.map((history) => ({ ...history, hosts: [...history.hosts] })) ?? [];
  const choices = (comparison?.choices ?? []).map((choice) => {
    return { ...choice, isSuggested: command === recoverCommand(directories.dataDir, choice.keep) };
  });
  return { code, ...directories, histories, choices };
}
