/** Rates the report of a server that waits for an operator. */
import type { doctorpb } from "@etcd-ts/proto";
import { decodeWaitingReport } from "../joining/index.ts";

/** After these causes, the cluster has every write that the waiting server has. After any other, it may not. */
const harmlessCodes: ReadonlySet<string> = new Set(["copy", "reverted", "removed"]);

/** Returns the problem in a `WaitingReport`, or undefined if the value is none. It is critical if acknowledged writes may be at stake. */
export function waitingProblem(value: unknown): doctorpb.Problem | undefined {
  const report = decodeWaitingReport(value);
  if (report === undefined) return undefined;

  const { code, reason, command, loses } = report;
  return { message: reason, command, loses, isCritical: loses !== "" && !harmlessCodes.has(code) };
}
