/** Converts the report of a server that waits for an operator into a problem for the diagnosis. */
import type { doctorpb } from "@etcd-ts/proto";
import { decodeWaitingReport } from "../joining/index.ts";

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
 * command that ends the wait loses data.
 */
export function waitingProblem(value: unknown): doctorpb.Problem | undefined {
  const report = decodeWaitingReport(value);
  if (report === undefined) return undefined;

  const { reason, command, loses } = report;
  return { message: reason, command, loses, isCritical: loses !== "" };
}
