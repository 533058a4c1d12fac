/**
 * Runs the last step of a quorum recovery before the log is changed: consults the witness and the backup again, and fences the
 * witness.
 *
 * Invariant: a generation is recorded as lossless only if no witness can let another member commit afterwards.
 */
import { assert } from "../../lib/assert.ts";
import { waitMs } from "../../lib/wait.ts";
import type { ObjectStore } from "../../ports/index.ts";
import type { Generation } from "../../state/membership/index.ts";
import { consultBackup } from "./consult-backup.ts";
import { consultWitness, type RecoveryPorts, signOfLifeMs, withWitness } from "./consult-witness.ts";
import { type ForcedRecovery, findRunningMembers, isDrill } from "./drill.ts";
import { lossLevels, planRecovery } from "./plan-recovery.ts";

/** The I/O interfaces of a starting member that a recovery uses. */
export interface ForcedStartPorts extends RecoveryPorts {
  readonly backup?: { readonly store: ObjectStore; readonly url?: string } | undefined;
}

/** The possible data loss that the new generation records, or the reason why the recovery is refused. */
export type Clearance =
  | { readonly loss: Generation["loss"]; readonly isFenceDue: boolean }
  | { readonly refusal: string };

/** Logs the plan of the recovery and, unless it is refused, fences the witness if that is reachable and this is not a drill. */
export async function beginRecovery(ports: ForcedStartPorts, recovery: ForcedRecovery): Promise<Clearance> {
  const { clock, log } = ports;
  const { survivor, request, hasMoved } = recovery;
  const acceptsLoss = request?.acceptsLoss === true;

  if (survivor.witness !== undefined) log.info("consulting the witness before the quorum recovery");
  const running = await findRunningMembers(ports, recovery);
  const [backup, witness] = await Promise.all([
    consultBackup(clock, { survivor, store: ports.backup?.store }),
    running instanceof Error ? running : consultWitness(ports, { survivor, holderToken: request?.holderToken }),
  ]);
  const evidence = witness instanceof Error ? undefined : witness;
  const sparesWitness = evidence !== undefined && running instanceof Set && isDrill(survivor, { evidence, running });

  // A drill at another address becomes a separate cluster, so a running holder or an earlier recovery is no reason to refuse it.
  const findings = { witness, backup, isDrill: sparesWitness, acceptsLoss: acceptsLoss || (sparesWitness && hasMoved) };
  const plan = planRecovery(survivor, findings);
  log.warn("planned a quorum recovery", { plan: plan.lines.join(" ") });
  if (plan.refusal !== undefined) return { refusal: plan.refusal };
  const isWorse = request?.loss !== undefined && lossLevels.indexOf(plan.loss) > lossLevels.indexOf(request.loss);
  if (isWorse && !acceptsLoss)
    return {
      refusal: "it can now lose more writes than when it was requested: start the other members, or request it again",
    };

  const mayFence = evidence !== undefined && !sparesWitness;
  const fenced = mayFence ? await withWitness(ports, survivor, (access) => access.fence(evidence)) : undefined;
  if (fenced === false) return { refusal: "another member is using the witness" };
  if (fenced instanceof Error && (request?.loss === "none" || evidence?.isHolderRunning === true))
    return { refusal: `cannot fence the witness: ${fenced.message}` };
  if (fenced instanceof Error) log.warn("cannot fence the witness; will retry", { error: fenced.message });
  // Wait for the member that holds the witness, which stops when its next check finds the fence.
  if (fenced === true && evidence?.isHolderRunning === true) await waitMs(clock, signOfLifeMs);

  const isFenceDue = witness instanceof Error || fenced instanceof Error;
  if (acceptsLoss) return { loss: "accepted", isFenceDue };
  if (plan.loss !== "none" || isFenceDue) return { loss: "unknown", isFenceDue };

  assert(survivor.witness === undefined || fenced === true, "a recovery without loss has fenced its witness");
  return { loss: "none", isFenceDue };
}

/** Keeps trying to fence a witness that was unreachable, until that succeeds, it shows a drill or a rival recovery, or the member stops. */
export async function fenceLater(
  ports: RecoveryPorts,
  { recovery, lifetime }: { readonly recovery: ForcedRecovery; readonly lifetime: { readonly isOver: boolean } },
): Promise<void> {
  while (!lifetime.isOver && !(await tryFence(ports, recovery))) await waitMs(ports.clock, signOfLifeMs);
}

/** Returns whether the witness needs no further attempt. */
async function tryFence(ports: RecoveryPorts, recovery: ForcedRecovery): Promise<boolean> {
  const running = await findRunningMembers(ports, recovery);
  if (running === undefined || running instanceof Error) return false;

  const isDone = await withWitness(ports, recovery.survivor, async (witness) => {
    const evidence = await witness.consult();
    return (
      isDrill(recovery.survivor, { evidence, running }) ||
      evidence.rivalId !== undefined ||
      (await witness.fence(evidence))
    );
  });
  return isDone === true;
}
