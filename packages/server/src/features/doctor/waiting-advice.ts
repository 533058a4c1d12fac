/**
 * The advice for a server that waits for an operator with writes that its cluster may lack.
 *
 * Invariants: the first step saves those writes. The steps make at most one choice between the two histories, and only the one
 * that the server itself suggests. Any other choice is an alternative, which is never printed as a runnable line.
 */
import type { doctorpb } from "@etcd-ts/proto";
import type { Step } from "./advice.ts";
import type { Fault } from "./finding.ts";
import { recoveryCodes } from "./waiting-problem.ts";

/** A server that waits for an operator, and the step that it suggests. */
interface WaitingServer {
  readonly host: string;
  readonly quarantine: doctorpb.Quarantine | undefined;
  readonly suggested: Step;
}

const keepsOther = "you keep the history of the other cluster";
const keepsOwn =
  "you keep this history, a majority of its members has it, and every member with another is stopped for good";
const keepsMinority =
  "you keep this history, no majority of its members has it, all are stopped, and every member with another is stopped for good";

/**
 * Adds the export and the choice between the histories to the step that a waiting server suggests. Adds nothing if the server
 * has no writes at risk, or does not report its directories.
 */
export function waitingAdvice(
  { isCritical, loses }: doctorpb.Problem,
  { host, quarantine, suggested }: WaitingServer,
): Pick<Fault, "steps" | "alternatives"> {
  if (!isCritical || quarantine === undefined) return { steps: [suggested] };

  // Name the file after the host, because several members may run on one machine.
  const { code, dataDir, walDir } = quarantine;
  const file = `history-${host.replace(/\W+/g, "-")}.db`;
  const saving: Step = { action: { kind: "exportData", dataDir, walDir, file }, host };
  if (!recoveryCodes.includes(code)) return { steps: [saving, suggested] };

  const keeping: Step = { action: { kind: "keepData", dataDir }, host, condition: keepsOwn };
  const suggestsRejoin = loses !== "";
  if (suggestsRejoin) return { steps: [saving, { ...suggested, condition: keepsOther }], alternatives: [keeping] };

  // The server reaches no leader, so there may be no cluster to rejoin.
  const condition = `${keepsOther}, and this member can reach its leader`;
  const rejoining: Step = { action: { kind: "rejoin", dataDir }, host, condition };
  const hasFence = code !== "generation";
  const recovering: Step = {
    action: { kind: "overruleRecovery", dataDir, walDir, hasFence },
    host,
    condition: keepsMinority,
  };
  return { steps: [saving, suggested], alternatives: [rejoining, keeping, recovering] };
}
