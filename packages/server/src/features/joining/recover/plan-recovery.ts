/**
 * Decides what a recovery can lose, and adds the verdict of `decide.ts` on it. Both `etcdutl` and a starting member
 * use it.
 *
 * Invariant: the loss is `none` only with proof that the survivor was part of every commit quorum.
 */

import { evidenceIn, isBackupAhead, type Loss, type RecoveryRequest, type Survivor } from "../../recovery/index.ts";
import { decide } from "../decide/decide.ts";
import type { Findings } from "../decide/plan-rules.ts";
import { reportPlan } from "./plan-report.ts";

/** The consequences of a quorum recovery from the state of one surviving member. */
export interface RecoveryPlan {
  /** The index of the last entry that is kept. */
  readonly index: number;
  /**
   * How likely it is that acknowledged writes after the survivor's commit index are lost. `likely` means that the
   * witness or the backup shows further progress.
   */
  readonly loss: Loss;
  /** The report for the operator, in sentences. */
  readonly lines: readonly string[];
  /** Why the recovery must not happen; undefined if it may. */
  readonly refusal: string | undefined;
}

/** Returns whether a recovery raises the revision, given the loss of its plan or its generation. */
export function raisesRevision(loss: string, { isDrill, acceptsLoss }: RecoveryRequest): boolean {
  return isDrill !== true && (loss !== "none" || acceptsLoss === true);
}

/** Returns the plan of a recovery from this survivor. */
export function planRecovery(survivor: Survivor, findings: Findings): RecoveryPlan {
  const loss = lossOf(survivor, findings);
  const lines = reportPlan(survivor, findings, loss);

  return { index: survivor.index, loss, lines, ...decide("plan", { ...findings, survivor }) };
}

function lossOf(survivor: Survivor, { witness, backup, superseded, isDrill }: Findings): Loss {
  if (isBackupAhead(evidenceIn(backup), survivor.index)) return "likely";
  if (witness instanceof Error) return "possible";
  if (witness?.mayLackCommits === true) return "likely";
  if (isDrill || superseded.length > 0) return "possible";
  if (!survivor.isInEveryMajority || survivor.isWaiting || witness?.isCopy === true) return "possible";

  // A leader commits with the previous set of voters until it has applied a change to that set. Only the start of a
  // witness epoch proves that the change was applied.
  const areVotersInForce = survivor.membership.voters.length === 1 || (survivor.witness?.epoch ?? 0) !== 0;
  return areVotersInForce ? "none" : "possible";
}
