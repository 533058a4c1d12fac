/** Words the plan of a recovery for the operator. `plan-recovery.ts` has made every decision by then. */

import { type BackupFinding, type Loss, othersOf, type Survivor, stateOf } from "../../recovery/index.ts";
import { describeRunning, type Findings, nameOf, overruledText, rivalOf } from "../decide/plan-rules.ts";

/** Returns the sentences that say what a recovery keeps, removes and loses. */
export function reportPlan(survivor: Survivor, findings: Findings, loss: Loss): string[] {
  const others = othersOf(survivor).map(({ id }) => nameOf(survivor, id));
  const lines = [
    `Survivor: ${stateOf(survivor)}, committed up to index ${survivor.commit}.`,
    `Removes: ${others.join(", ") || "no member"}.`,
    `Loses: ${describeLoss(survivor, loss)}`,
  ];

  if (findings.acceptsLoss && !findings.isDrill && others.length > 0)
    lines.push("With --accept-data-loss, other members also discard the writes that they accept from now on.");
  if (survivor.isWaiting)
    lines.push(
      "This member waits for an operator, so its cluster may have gone on with another timeline. " +
        "If a witness was the cause, writes are paused until the recovered cluster can use that witness, " +
        "and --accept-data-loss then STOPS the other cluster.",
    );
  else if (loss === "possible" && survivor.isInEveryMajority && survivor.witness === undefined && !findings.isDrill)
    lines.push("With two voters there is no such write, unless the voters changed just before the failure.");

  if (survivor.witness !== undefined) lines.push(`Witness: ${describeWitness(survivor, findings)}`);
  for (const { reason } of findings.isDrill ? [] : findings.superseded)
    lines.push(`Old witness: ${reason}. The recovery STOPS that cluster, and gives up its writes.`);
  lines.push(`Backup: ${describeBackup(survivor, findings.backup)}`);
  return lines;
}

function describeLoss({ revision }: Survivor, loss: Loss): string {
  switch (loss) {
    case "none":
      return "none. This member has confirmed every write, unless its disk was reverted.";
    case "possible":
      return `any write that the cluster acknowledged after revision ${revision}, unless this member has it.`;
    case "likely":
      return (
        `the writes after revision ${revision} that this member has not received. ` +
        "The cluster went on without this data."
      );
  }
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
      "etcdutl recover --keep this on each member keeps its timeline without a recovery."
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

function describeBackup({ index, commit }: Survivor, backup: BackupFinding | undefined): string {
  if (backup === undefined) return "none.";
  if (backup instanceof Error) return `may have more, but was not checked (${backup.message}).`;

  const end = `index ${backup.index} (revision ${backup.revision}, ${new Date(backup.timeMs).toISOString()})`;
  if (backup.otherHistory !== undefined) {
    const { timeline, revision } = backup.otherHistory;
    return (
      `HAS ANOTHER TIMELINE, up to revision ${revision}, beside which this cluster began empty. ` +
      `To keep that, use etcdutl recover --keep backup --timeline ${timeline} instead.`
    );
  }
  if (backup.successor?.differs === true)
    return (
      `HAS OTHER WRITES on timeline ${backup.successor.timeline}, which began at this cluster's addresses ` +
      "after this member had stopped. To keep those, use etcdutl recover --keep backup instead."
    );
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
