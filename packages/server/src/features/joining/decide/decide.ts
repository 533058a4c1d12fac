/**
 * Every decision of a start, and the verdicts of `etcdutl recover` and `doctor`, as ordered tables of pure rules. The
 * first rule that returns a decision wins, and the last rule of a table always does. The codes of the waits are those
 * of `wait-causes.ts`.
 */
import { assert } from "../../../lib/assert.ts";
import * as advice from "./advice-rules.ts";
import * as data from "./data-rules.ts";
import * as empty from "./empty-rules.ts";
import * as plan from "./plan-rules.ts";
import * as recovery from "./recovery-rules.ts";
import * as waiting from "./wait-rules.ts";

/** The evidence and the possible decisions in each situation. */
interface Situations {
  recovery: [recovery.RecoveryEvidence, recovery.RecoveryDecision];
  plan: [plan.PlanEvidence, plan.PlanDecision];
  waiting: [waiting.WaitEvidence, waiting.WaitDecision];
  empty: [empty.StartView, empty.StartDecision];
  data: [data.RestartEvidence, data.RestartDecision];
  advice: [advice.AdviceEvidence, advice.AdviceDecision];
}

type Rule<Name extends keyof Situations> = (evidence: Situations[Name][0]) => Situations[Name][1] | undefined;

/** The tables, in the order in which a start consults them. */
const tables: { readonly [Name in keyof Situations]: readonly Rule<Name>[] } = {
  recovery: [
    recovery.checkInterrupted, // It has begun before a crash: complete it.
    recovery.checkRequest, // The request is for another state or address: cancel.
    recovery.checkFlag, // The flag is left over from the last start: cancel.
    recovery.checkPeers, // A peer leads, recovers too, or has more writes: cancel. Otherwise begin.
  ],
  // `etcdutl recover` decides this, and the start again after `begin`.
  plan: [
    plan.checkMembership, // The member was removed: refuse.
    plan.checkOverride, // It is a drill, or the loss is accepted: allow.
    plan.checkEarlierChoice, // A witness shows that another history was chosen: refuse.
    plan.checkRunning, // The witness shows members that may serve: refuse. Otherwise allow.
  ],
  waiting: [
    waiting.checkKeepData, // An operator has chosen this data: serve.
    waiting.checkRejoin, // An operator has chosen the cluster's: join, once it has a leader.
    waiting.checkComparison, // All voters have one history, and the backup has no more: resume.
    waiting.awaitChoice, // The other history is gone: serve. Otherwise go on waiting.
  ],
  empty: [
    empty.checkCluster, // A listed peer is a member: join, once it has a leader.
    empty.checkAgreement, // A cluster dials this address: wait as `second-cluster`. Otherwise wait until all agree.
    empty.checkBackup, // The cluster is to start from a backup that is not empty: restore, or wait as `backup`.
    empty.checkEmptiness, // A peer has not found the backup empty, or a member is missing: wait.
    empty.bootstrap,
  ],
  data: [
    data.checkFirstStart, // The first start was interrupted: join.
    data.checkRemoval, // A peer reports its removal: join, or wait as `removed` or `generation`.
    data.checkCopy, // The same member runs at its old address: wait as `copy`.
    data.checkShortLog, // The WAL ends before the store: wait as `reverted`.
    data.checkAddress, // It has moved, and `--join` leads to none of its peers: wait as `unlisted-cluster`.
    data.checkFormerPeers, // It was restored, and a former peer serves other data: wait as `second-cluster`.
    data.checkOtherHistory, // Other data was chosen: wait as `fenced`, `abandoned`, `restored` or `second-cluster`.
    data.checkBackup, // The backup has gone on without this data: wait as `reverted`.
    () => ({ kind: "serve" }),
  ],
  // Only the tools consult this one.
  advice: [
    advice.keepMost, // The backup has more: keep that. Otherwise keep this data, unless that is refused.
  ],
};

/** Returns the next step of a server in one situation. */
export function decide<Name extends keyof Situations>(
  situation: Name,
  evidence: Situations[Name][0],
): Situations[Name][1] {
  let decision: Situations[Name][1] | undefined;
  for (const rule of tables[situation]) decision ??= rule(evidence);

  assert(decision !== undefined, "the last rule of a table always decides");
  return decision;
}
