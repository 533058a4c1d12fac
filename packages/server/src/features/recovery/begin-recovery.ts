/**
 * Runs the last step of a quorum recovery before the log is changed: consults the witness and the backup again, and fences the
 * witness.
 *
 * Invariants: a generation is recorded as lossless only if no witness can let another member commit afterwards. Except in a drill,
 * the log is changed only after the witness was fenced, or the pending fence was stored.
 */
import { assert } from "../../lib/assert.ts";
import { waitMs } from "../../lib/wait.ts";
import { memberPaths } from "../../member/index.ts";
import { DiskError, type ObjectStore } from "../../ports/index.ts";
import type { Generation } from "../../state/membership/index.ts";
import { findAbandonment, forgetFencedWitness, storeFencedWitness } from "./abandonment.ts";
import { type BackupFinding, consultBackup } from "./consult-backup.ts";
import {
  consultWitness,
  type RecoveryPorts,
  signOfLifeMs,
  targetOf,
  UnfinishedWatchError,
  type WitnessFinding,
  type WitnessTarget,
  withWitness,
} from "./consult-witness.ts";
import { detachFromWitness, looksLikeDrill } from "./drill.ts";
import { storePendingFence } from "./pending-fence.ts";
import { lossLevels, planRecovery, type RecoveryPlan } from "./plan-recovery.ts";
import type { RecoveryRequest } from "./recovery-files.ts";
import type { Survivor } from "./survivor.ts";

/** The I/O interfaces of a starting member that a recovery uses. */
export interface ForcedStartPorts extends RecoveryPorts {
  readonly backup?: { readonly store: ObjectStore; readonly url?: string } | undefined;
}

/** A quorum recovery that a starting member is about to carry out. */
export interface ForcedRecovery {
  readonly survivor: Survivor;
  /** The ID of the generation that it begins. */
  readonly generationId: bigint;
  /** The request to carry out; undefined for `--force-new-cluster`. */
  readonly request: RecoveryRequest | undefined;
  /** Whether the advertised peer URLs differ from the member's stored ones, as when a copy is started for a recovery drill. */
  readonly hasMoved: boolean;
}

/** The possible data loss that the new generation records, or the reason why the recovery is refused. */
export type Clearance = { readonly loss: Generation["loss"] } | { readonly refusal: string };

/** Logs the plan of the recovery and, unless it is refused or a drill, fences the witness now or as soon as it is reachable. */
export async function beginRecovery(ports: ForcedStartPorts, recovery: ForcedRecovery): Promise<Clearance> {
  const { clock, log } = ports;
  const { survivor, generationId, request, hasMoved } = recovery;
  const acceptsLoss = request?.acceptsLoss === true;
  const mayBeDrill = request === undefined && hasMoved;

  const target = request?.isDrill === true ? undefined : targetOf(survivor);
  if (target !== undefined) log.info("consulting the witness before the quorum recovery");
  const [backup, witness] = await Promise.all([
    consultBackup(clock, { survivor, store: ports.backup?.store }),
    target && consultWitness(ports, survivor, { hasMoved, stoppedTokens: request?.stoppedTokens }),
  ]);

  // Fail instead of canceling, because an ordinary start would run the copy of a drill as a member of the original cluster.
  if (mayBeDrill && witness instanceof UnfinishedWatchError)
    throw new Error(`cannot force a new cluster yet: the witness has failed: ${witness.message}`);

  const activity = witness instanceof Error ? undefined : witness;
  const isDrill = request?.isDrill === true || (mayBeDrill && activity !== undefined && looksLikeDrill(activity));

  const plan = planRecovery(survivor, { witness, backup, isDrill, acceptsLoss });
  log.warn("planned a quorum recovery", { plan: plan.lines.join(" ") });
  if (plan.refusal !== undefined) return { refusal: plan.refusal };
  if (isDrill) {
    await detachFromWitness(ports.disk, memberPaths(survivor).member);
    return { loss: "unknown" };
  }

  if (request !== undefined && !acceptsLoss && hasWorsened(request, { plan, backup }))
    return {
      refusal: "it can now lose more writes than when it was requested: start the other members, or request it again",
    };

  const abandonment = await findAbandonment(ports, { ...survivor, options: survivor });
  if (abandonment !== undefined && !acceptsLoss) return { refusal: abandonment.reason };

  const fenced = target && witness && (await fence(ports, { target, witness }));
  if (fenced === false) return { refusal: "another member is using the witness" };
  if (target !== undefined && fenced instanceof Error) {
    const isNeededNow = activity !== undefined && (request?.loss === "none" || activity.mayBeServing);
    if (isNeededNow) return { refusal: `cannot fence the witness: ${fenced.message}` };
    await storePendingFence(ports.disk, { target, generationId, mayBeDrill, acceptsLoss });
  }

  if (abandonment !== undefined) await forgetFencedWitness(ports.disk, memberPaths(survivor).member);

  // The witness may be fenced by now, so a full disk must not prevent the recovery.
  if (target !== undefined)
    await storeFencedWitness(ports.disk, { target, generationId }).catch((error: Error) => {
      if (!(error instanceof DiskError)) throw error;
      log.warn("failed to record the fenced witness", { error: error.message });
    });

  if (acceptsLoss) return { loss: "accepted" };
  if (plan.loss !== "none" || fenced instanceof Error) return { loss: "unknown" };

  assert(survivor.witness === undefined || fenced === true, "a recovery without loss has fenced its witness");
  return { loss: "none" };
}

/** Returns whether a recovery can lose more than the operator was told when it was requested. */
function hasWorsened(
  { loss, backupIndex }: RecoveryRequest,
  { plan, backup }: { readonly plan: RecoveryPlan; readonly backup: BackupFinding | undefined },
): boolean {
  if (loss !== undefined && lossLevels.indexOf(plan.loss) > lossLevels.indexOf(loss)) return true;
  if (backupIndex === undefined || backup === undefined || backup instanceof Error) return false;
  return backup.index > Math.max(backupIndex, plan.index);
}

/** Fences the record that was consulted. Returns false if it has changed since, and the error if the store has failed. */
async function fence(
  ports: RecoveryPorts,
  { target, witness }: { readonly target: WitnessTarget; readonly witness: WitnessFinding },
): Promise<boolean | Error> {
  if (witness instanceof Error) return witness;
  const fenced = await withWitness(ports, target, (access) => access.fence(witness));

  // Wait until the running members have found the fence. Even a minority may be serving, with members that cannot reach the witness.
  if (fenced === true && witness.running.length > 0) await waitMs(ports.clock, signOfLifeMs);
  return fenced;
}
