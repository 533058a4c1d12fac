/**
 * Decides from the evidence what a recovery can lose and whether it may proceed. Both `etcdutl` and a starting member
 * use it.
 *
 * Invariant: the loss is `none` only with proof that the survivor was part of every commit quorum.
 */
import { formatId } from "../../state/membership/index.ts";
import type { BackupFinding } from "./consult-backup.ts";
import { UnfinishedWatchError, type WitnessActivity, type WitnessFinding } from "./consult-witness.ts";
import type { Superseded } from "./supersession.ts";
import type { Survivor } from "./survivor.ts";

/** How certain it is that a recovery loses acknowledged writes, from best to worst. */
export const lossLevels = ["none", "possible", "likely"] as const;

const overruledText = "the cluster has gone on in spite of an earlier quorum recovery, and may be serving";

/** The consequences of a quorum recovery from the state of one surviving member. */
export interface RecoveryPlan {
  /** The index and term of the last entry that is kept. */
  readonly index: number;
  readonly term: number;
  /**
   * The last index known to be committed. No write up to this index is lost. The entries after it may have been
   * replaced by a later leader.
   */
  readonly commit: number;
  /**
   * How likely it is that acknowledged writes after `commit` are lost. `likely` means that the witness or the backup
   * shows further progress.
   */
  readonly loss: (typeof lossLevels)[number];
  /** The report for the operator, in sentences. */
  readonly lines: readonly string[];
  /** Why the recovery must not happen; undefined if it may. */
  readonly refusal: string | undefined;
}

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

/** Returns the text that identifies a survivor's state, in a request and in messages. */
export function stateOf({ memberId, clusterId, index, term }: Survivor): string {
  return `member ${formatId(memberId)} of cluster ${formatId(clusterId)} at index ${index}, term ${term}`;
}

/** Returns whether a requested recovery raises the revision, given the loss of its plan or its generation. */
export function raisesRevision(
  loss: string,
  { isDrill, acceptsLoss }: { readonly isDrill?: boolean | undefined; readonly acceptsLoss?: boolean | undefined },
): boolean {
  return isDrill !== true && (loss !== "none" || acceptsLoss === true);
}

/** Returns the plan of a recovery from this survivor. */
export function planRecovery(survivor: Survivor, findings: Findings): RecoveryPlan {
  const { index, term, commit, revision, membership, memberId } = survivor;
  const loss = lossOf(survivor, findings);
  const others = membership.members.filter(({ id }) => id !== memberId).map(({ id }) => nameOf(survivor, id));

  const missing = `the writes after revision ${revision} that this member has not received`;
  const lossTexts = {
    none: "none. This member has confirmed every write, unless its disk was reverted.",
    possible: `any write that the cluster acknowledged after revision ${revision}, unless this member has it.`,
    likely: `${missing}. The cluster went on without this data.`,
  };
  const lines = [
    `Survivor: ${stateOf(survivor)}, committed up to index ${commit}.`,
    `Removes: ${others.join(", ") || "no member"}.`,
    `Loses: ${lossTexts[loss]}`,
  ];
  if (findings.acceptsLoss && !findings.isDrill && others.length > 0)
    lines.push("With --accept-data-loss, other members also discard the writes that they accept from now on.");
  if (survivor.isWaiting)
    lines.push(
      "This member waits for an operator, so its cluster may have gone on with another history. " +
        "If a witness was the cause, writes are paused until the recovered cluster can use that witness, " +
        "and --accept-data-loss then STOPS the other cluster.",
    );
  else if (loss === "possible" && survivor.isInEveryMajority && survivor.witness === undefined && !findings.isDrill)
    lines.push("With two voters there is no such write, unless the voters changed just before the failure.");
  if (survivor.witness !== undefined) lines.push(`Witness: ${describeWitness(survivor, findings)}`);
  for (const { cause } of findings.isDrill ? [] : findings.superseded)
    lines.push(`Old witness: ${cause}. The recovery STOPS that cluster, and gives up its writes.`);
  lines.push(`Backup: ${describeBackup(survivor, findings.backup)}`);

  return { index, term, commit, loss, lines, refusal: refusalOf(survivor, findings) };
}

function lossOf(survivor: Survivor, { witness, backup, superseded, isDrill }: Findings): RecoveryPlan["loss"] {
  if (backup !== undefined && !(backup instanceof Error) && backup.index > survivor.index) return "likely";
  if (witness instanceof Error) return "possible";
  if (witness?.mayLackCommits === true) return "likely";
  if (isDrill || superseded.length > 0) return "possible";
  if (!survivor.isInEveryMajority || survivor.isWaiting || witness?.isCopy === true) return "possible";

  // A leader commits with the previous set of voters until it has applied a change to that set. Only the start of a
  // witness epoch proves that the change was applied.
  const areVotersInForce = survivor.membership.voters.length === 1 || (survivor.witness?.epoch ?? 0) !== 0;
  return areVotersInForce ? "none" : "possible";
}

function refusalOf(survivor: Survivor, { witness, superseded, acceptsLoss, isDrill }: Findings): string | undefined {
  if (survivor.membership.isRemoved(survivor.memberId))
    return "this member was removed from its cluster: recover from another one";
  if (acceptsLoss || isDrill) return undefined;

  const override = "etcdutl recover --keep this --accept-data-loss";
  if (superseded[0] !== undefined) return `${superseded[0].cause}: join it, or if it is lost too, use ${override}`;
  if (witness instanceof UnfinishedWatchError)
    return "the witness failed before it showed whether other members are running: try again";
  if (witness === undefined || witness instanceof Error) return undefined;

  if (witness.isOverruled) return `${overruledText}: join it, or if it is lost too, use ${override}`;
  if (witness.rivalId !== undefined)
    return (
      `the quorum was already recovered on ${rivalOf(survivor, witness.rivalId)}: ` +
      `join it, or if it is lost too, use ${override}; to give up its history, see docs/disaster-recovery.md`
    );
  if (!witness.mayBeServing) return undefined;

  const running = describeRunning(survivor, witness);
  if (witness.isCopy)
    return (
      `${running}, and this data is an outdated copy: for a drill, use etcdutl recover --as-copy; ` +
      `to stop that cluster and discard its writes, use ${override}`
    );
  return (
    `${running}: repair the link and start this member as usual; ` +
    `to stop that cluster and discard its writes, use ${override}`
  );
}

function describeWitness(survivor: Survivor, { witness, isDrill }: Findings): string {
  if (isDrill || witness === undefined) return "this is a drill, so the original cluster keeps it.";
  if (witness instanceof Error)
    return (
      `cannot be read (${witness.message}). Make sure that no other member is running. ` +
      "The recovered cluster keeps trying to fence it."
    );
  if (witness.isOverruled) return `${overruledText}. The recovery STOPS that cluster, and gives up its writes.`;
  if (witness.rivalId !== undefined)
    return (
      `fenced by a recovery on ${rivalOf(survivor, witness.rivalId)}, whose cluster would STOP, ` +
      "and lose its writes since then. If a majority waits as fenced, " +
      "etcdutl recover --keep this on each member keeps its history without a recovery."
    );

  const copy = witness.isCopy ? " This data directory is an outdated copy." : "";
  const fate = `${copy} The recovery fences the witness`;
  if (witness.mayBeServing) return `${describeRunning(survivor, witness)}.${fate}, which STOPS that cluster.`;

  const quietFate = `${fate}, so for a drill on a copy, use etcdutl recover --as-copy.`;
  if (witness.holderId === undefined) return `no other member holds it.${quietFate}`;
  return (
    `member ${nameOf(survivor, witness.holderId)} went on without this data, and has stopped using the witness, ` +
    `unless that is full.${quietFate}`
  );
}

function describeRunning(survivor: Survivor, { running, holderId }: WitnessActivity): string {
  if (holderId !== undefined && running.includes(holderId))
    return `member ${nameOf(survivor, holderId)} is running and holds the witness`;

  const names = running.map((id) => nameOf(survivor, id)).sort();
  return names.length === 1 ? `member ${names[0]} is running` : `members ${names.join(", ")} are running`;
}

function describeBackup({ index, commit }: Survivor, backup: BackupFinding | undefined): string {
  if (backup === undefined) return "none.";
  if (backup instanceof Error) return `may have more, but was not checked (${backup.message}).`;

  const end = `index ${backup.index} (revision ${backup.revision}, ${new Date(backup.timeMs).toISOString()})`;
  if (backup.otherHistory !== undefined) {
    const { timeline, revision } = backup.otherHistory;
    return (
      `HAS ANOTHER HISTORY, up to revision ${revision}, beside which this cluster began empty. ` +
      `To keep that, use etcdutl recover --keep backup --timeline ${timeline} instead.`
    );
  }
  if (backup.index > index)
    return `HAS MORE, up to ${end}. To keep those writes, use etcdutl recover --keep backup instead.`;
  if (backup.laterTimeline !== undefined)
    return (
      `may have more on timeline ${backup.laterTimeline}, which ends later. ` + `This member's timeline ends at ${end}.`
    );
  if (backup.index > commit)
    return `ends at ${end}. It has more only if a later leader replaced the entries after ${commit}.`;
  return `has nothing more. It ends at ${end}.`;
}

function rivalOf(survivor: Survivor, id: bigint): string {
  return id === survivor.memberId ? "another copy of this member" : `member ${nameOf(survivor, id)}`;
}

function nameOf({ membership }: Survivor, id: bigint): string {
  return membership.member(id)?.name || formatId(id);
}
