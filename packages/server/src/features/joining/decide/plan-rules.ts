/** The rules that refuse a quorum recovery for what its witnesses show. The tool and the start both apply them. */
import { formatId } from "../../../state/membership/index.ts";
import {
  type BackupFinding,
  type Superseded,
  type Survivor,
  UnfinishedWatchError,
  type WitnessActivity,
  type WitnessFinding,
} from "../../recovery/index.ts";

/** The evidence from the witness and the backup, and whether the operator accepts data loss. */
export interface Findings {
  readonly witness: WitnessFinding | undefined;
  readonly backup: BackupFinding | undefined;
  /** The evidence in old witnesses that another history was chosen over the survivor's. */
  readonly superseded: readonly Superseded[];
  readonly acceptsLoss: boolean;
  /** Whether the recovery is a drill, which leaves the witness to the original cluster. */
  readonly isDrill: boolean;
}

/** The member to recover from, and all that is known about its cluster. */
export type PlanEvidence = Findings & { readonly survivor: Survivor };

/** The verdict on a recovery: why it must not happen, or undefined if it may. */
export interface PlanDecision {
  readonly refusal: string | undefined;
}

/** Describes a witness whose fence an operator has overruled. */
export const overruledText = "the cluster has gone on in spite of an earlier quorum recovery, and may be serving";

const override = "etcdutl recover --keep this --accept-data-loss";
const joinAdvice = `join it, or if it is lost too, use ${override}`;

/** Refuses a member that its cluster has removed. */
export function checkMembership({ survivor }: PlanEvidence): PlanDecision | undefined {
  if (!survivor.membership.isRemoved(survivor.memberId)) return undefined;
  return { refusal: "this member was removed from its cluster: recover from another one" };
}

/** Allows a drill, and a recovery whose loss the operator has accepted. */
export function checkOverride({ acceptsLoss, isDrill }: PlanEvidence): PlanDecision | undefined {
  return acceptsLoss || isDrill ? { refusal: undefined } : undefined;
}

/** Refuses a history over which another one was chosen. */
export function checkEarlierChoice({ survivor, witness, superseded }: PlanEvidence): PlanDecision | undefined {
  if (superseded[0] !== undefined) return { refusal: `${superseded[0].reason}: ${joinAdvice}` };
  if (witness === undefined || witness instanceof Error) return undefined;
  if (witness.isOverruled) return { refusal: `${overruledText}: ${joinAdvice}` };
  if (witness.rivalId === undefined) return undefined;

  const cause = `the quorum was already recovered on ${rivalOf(survivor, witness.rivalId)}`;
  return { refusal: `${cause}: ${joinAdvice}; to give up its timeline, see docs/disaster-recovery.md` };
}

/** Refuses while the witness shows that other members may be serving. */
export function checkRunning({ survivor, witness }: PlanEvidence): PlanDecision {
  if (witness instanceof UnfinishedWatchError)
    return { refusal: "the witness failed before it showed whether other members are running: try again" };
  if (witness === undefined || witness instanceof Error || !witness.mayBeServing) return { refusal: undefined };

  const running = describeRunning(survivor, witness);
  const advice = witness.isCopy
    ? `${running}, and this data is an outdated copy: for a drill, use etcdutl recover --as-copy`
    : `${running}: repair the link and start this member as usual`;
  return { refusal: `${advice}; to stop that cluster and discard its writes, use ${override}` };
}

/** Describes the members that the witness shows running. */
export function describeRunning(survivor: Survivor, { running, holderId }: WitnessActivity): string {
  if (holderId !== undefined && running.includes(holderId))
    return `member ${nameOf(survivor, holderId)} is running and holds the witness`;

  const names = running.map((id) => nameOf(survivor, id)).sort();
  return names.length === 1 ? `member ${names[0]} is running` : `members ${names.join(", ")} are running`;
}

/** Describes the member on which another recovery has run. */
export function rivalOf(survivor: Survivor, id: bigint): string {
  return id === survivor.memberId ? "another copy of this member" : `member ${nameOf(survivor, id)}`;
}

/** Returns a member's name, or else its ID. */
export function nameOf({ membership }: Survivor, id: bigint): string {
  return membership.member(id)?.name || formatId(id);
}
