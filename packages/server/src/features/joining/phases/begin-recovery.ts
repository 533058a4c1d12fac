/**
 * Runs the last step of a quorum recovery before the log is changed: consults the witness and the backup again, and
 * fences the witness.
 *
 * Invariants: a generation is recorded as lossless only if no witness can let another member commit afterwards. Except
 * in a drill, the generation records the old witness, and whether its fence is still pending.
 */

import { assert } from "../../../lib/assert.ts";
import { waitMs } from "../../../lib/wait.ts";
import { memberPaths, type RecoveryTerms } from "../../../member/index.ts";
import { type FenceOwner, formatId, type OldWitness, type PendingClaim } from "../../../state/membership/index.ts";
import {
  type BackupEnd,
  consultBackup,
  consultWitness,
  evidenceIn,
  type ForcedRecovery,
  type ForcedStartPorts,
  findSupersessions,
  lossLevels,
  oldWitnessesOf,
  type RecoveryPorts,
  type RecoveryRequest,
  type Rivals,
  rivalIn,
  rivalsOfStart,
  targetOf,
  UnfinishedWatchError,
  type WitnessActivity,
  type WitnessFinding,
  type WitnessTarget,
  withPlace,
  withWitness,
} from "../../recovery/index.ts";
import { fenceText, nonceLimit, readToken, readVoidFences, signOfLifeMs, tokenPathIn } from "../../witness/index.ts";
import { planRecovery, type RecoveryPlan } from "../recover/plan-recovery.ts";

const pollMs = 1_000;

/** The facts that the new generation records, or the reason why the recovery is refused. */
export type Clearance =
  | (Pick<RecoveryTerms, "loss" | "oldWitness" | "renewedWitness"> & { readonly knownRevision?: number | undefined })
  | { readonly refusal: string };

/** A recovery that has consulted its witness. */
interface Fencing extends Pick<ForcedRecovery, "request">, Pick<PendingClaim, "mayBeDrill"> {
  readonly owner: FenceOwner;
  readonly target: WitnessTarget;
  readonly witness: WitnessFinding;
  readonly rivals: Rivals;
}

/**
 * Logs the plan of the recovery and, unless it is refused or a drill, fences the witness now or as soon as it is
 * reachable.
 */
export async function beginRecovery(ports: ForcedStartPorts, recovery: ForcedRecovery): Promise<Clearance> {
  const { clock, disk, log, random } = ports;
  const { survivor, request, hasMoved, waitRecord } = recovery;
  const acceptsLoss = request?.acceptsLoss === true;
  const mayBeDrill = request === undefined && hasMoved;

  const target = request?.isDrill === true ? undefined : targetOf(survivor);
  if (target !== undefined) log.info("consulting the witness before the quorum recovery");
  const [backup, witness, superseded] = await Promise.all([
    consultBackup(clock, survivor, ports.backup?.store),
    target && consultWitness(ports, survivor, { hasMoved, stoppedTokens: request?.stoppedTokens }),
    request?.isDrill === true ? [] : findSupersessions(ports, survivor),
  ]);

  // Fail instead of canceling, because an ordinary start would run the copy of a drill as a member of the original
  // cluster.
  if (mayBeDrill && witness instanceof UnfinishedWatchError)
    throw new Error(`cannot force a new cluster yet: the witness has failed: ${witness.message}`);

  const isDrill = request?.isDrill === true || (mayBeDrill && looksLikeDrill(evidenceIn(witness)));

  const plan = planRecovery(survivor, { witness, backup, superseded, isDrill, acceptsLoss });
  log.warn("planned a quorum recovery", { plan: plan.lines.join(" ") });
  if (plan.refusal !== undefined) return { refusal: plan.refusal };
  if (isDrill) {
    // The token ties a copy to its original's witness.
    const { member } = memberPaths(survivor);
    await disk.remove(tokenPathIn(member));
    await disk.syncDirectory(member);
    return { loss: "unknown", oldWitness: { type: "clear" } };
  }

  const worsening = request === undefined || acceptsLoss ? undefined : worseningOf(request, plan, evidenceIn(backup));
  if (worsening !== undefined)
    return { refusal: `it can now lose more writes than when it was requested, ${worsening}` };

  const rivals = await rivalsOfStart(disk, { survivor, waitRecord, requested: request?.rivals, witness, superseded });
  const owner = { survivorId: survivor.memberId, nonce: random.below(nonceLimit) };
  const old = target && witness && (await fence(ports, { target, witness, owner, request, rivals, mayBeDrill }));
  if (old !== undefined && "refusal" in old) return old;

  const witnesses = [...takenWitnesses(recovery, rivals, owner), ...(old ? [old] : [])];
  const oldWitness = witnesses.length > 0 ? ({ type: "add", witnesses } as const) : undefined;

  // A store that has failed may be lost with the other members, so the operator decides where the next witness goes.
  const renewedWitness = request?.renewsWitness === true && old?.pending === undefined ? old : undefined;
  const facts = { oldWitness, renewedWitness, knownRevision: evidenceIn(backup)?.highestRevision };
  if (acceptsLoss) return { ...facts, loss: "accepted" };
  if (plan.loss !== "none" || old?.pending !== undefined) return { ...facts, loss: "unknown" };

  assert(survivor.witness === undefined || old !== undefined, "a recovery without loss has fenced its witness");
  return { ...facts, loss: "none" };
}

/**
 * Returns whether `--force-new-cluster` at a new address is a drill, because the original cluster may be serving. It is
 * not if the member's newest data meets a running holder of the witness: that is how a pair looks after its link was
 * cut.
 */
function looksLikeDrill(activity: WitnessActivity | undefined): boolean {
  return activity?.mayBeServing === true && (activity.isCopy || activity.holderId === undefined);
}

/** Returns the old witnesses that show another history, or did before this start, each with a takeover. */
function takenWitnesses({ survivor, request }: ForcedRecovery, rivals: Rivals, owner: FenceOwner): OldWitness[] {
  const acceptsLoss = request?.acceptsLoss === true;

  return oldWitnessesOf(survivor.history).flatMap((old) => {
    const fence = rivals[formatId(old.id)];
    if (fence === undefined) return [];

    // Take it with a new owner, so that the members which are removed now do not regain their claim.
    const claim = acceptsLoss && { owner, pending: { mayBeDrill: false, acceptsLoss, voidFences: [] } };
    return { ...old, ...claim, retirement: undefined, takeover: { fence, isDone: false } };
  });
}

/** Returns the evidence and the advice if a recovery can lose more than the operator was told when it was requested. */
function worseningOf(
  { loss, backupIndex, othersEndMs = Number.POSITIVE_INFINITY }: RecoveryRequest,
  plan: RecoveryPlan,
  backup: BackupEnd | undefined,
): string | undefined {
  if (backupIndex !== undefined && backup !== undefined) {
    const hasGrown = backup.index > Math.max(backupIndex, plan.index) || backup.othersEndMs > othersEndMs;
    if (hasGrown)
      return (
        "because another cluster has written to the backup since: " +
        "reconnect to it, or stop it before you request a recovery again"
      );
  }

  const isWorse = loss !== undefined && lossLevels.indexOf(plan.loss) > lossLevels.indexOf(loss);
  return isWorse ? "so other members may be serving: reconnect or start them, or request it again" : undefined;
}

/**
 * Fences the record that was consulted, and returns the old witness for the new generation. Its fence is pending if the
 * store has failed, and it has a takeover if other members may be running without having found the fence. Refuses the
 * recovery if the record has changed, or if the fence cannot wait.
 */
async function fence(
  ports: RecoveryPorts,
  { target, witness, owner, request, rivals, mayBeDrill }: Fencing,
): Promise<OldWitness | { readonly refusal: string }> {
  const { disk } = ports;
  const { witnessId: id, url, memberDir } = target;
  const old = { id, url, owner, pending: undefined };

  const voidFences = await readVoidFences({ disk, memberDir });
  const acceptsLoss = request?.acceptsLoss === true;
  const pending = { mayBeDrill, acceptsLoss, voidFences };
  if (witness instanceof Error) {
    const known = rivals[formatId(id)];
    return { ...old, pending, takeover: known === undefined ? undefined : { fence: known, isDone: false } };
  }

  const fenced = await withWitness(ports, target, (access) =>
    access.fence(witness, { nonce: owner.nonce, acceptsLoss }),
  );
  if (fenced === false) return { refusal: "another member is using the witness" };

  const mustWait = rivalIn(witness) !== undefined;
  const paused = { ...old, takeover: { fence: fenceText(witness.payload), isDone: false } };

  if (fenced instanceof Error) {
    // In a store that accepts no writes, a running member cannot renew its token, and looks stopped.
    const isInDoubt = mustWait || witness.stoppedTokens !== undefined;
    const isNeededNow = request?.loss === "none" || witness.mayBeServing;
    if (isNeededNow) return { refusal: `cannot fence the witness: ${fenced.message}` };
    if (isInDoubt && request !== undefined && !acceptsLoss)
      return {
        refusal: `cannot fence the witness, so it cannot show whether other members are running: ${fenced.message}`,
      };

    return { ...(isInDoubt ? paused : old), pending };
  }

  return !mustWait || (await staysReadable(ports, target)) ? old : paused;
}

/**
 * Waits until running members have found the fence. Resolves with false if the store fails meanwhile, since they may
 * have missed it.
 */
async function staysReadable(ports: RecoveryPorts, target: WitnessTarget): Promise<boolean> {
  const { clock } = ports;

  for (const endMs = clock.nowMs() + signOfLifeMs; clock.nowMs() < endMs; ) {
    await waitMs(clock, Math.min(pollMs, endMs - clock.nowMs()));
    if ((await withPlace(ports, target, readToken)) instanceof Error) return false;
  }
  return true;
}
