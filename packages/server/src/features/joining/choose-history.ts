/**
 * The part of `etcdutl recover` that reads a waiting server's comparison and stores the operator's decision. It takes no
 * lock, so the server goes on comparing meanwhile.
 */
import { waitMs } from "../../lib/wait.ts";
import { memberPaths } from "../../member/index.ts";
import type { Clock, Disk } from "../../ports/index.ts";
import type { Choice, Comparison, Keep } from "./choices.ts";
import { comparisonTiming, endQuarantine, readQuarantine, writeDecision, writeQuarantine } from "./quarantine.ts";
import { causeOf, type Quarantine } from "./wait-causes.ts";

interface ChoicePorts {
  readonly disk: Disk;
  readonly clock: Clock;
}

/** A quarantined data directory. `comparison` is undefined unless its server is running and waits. */
export interface WaitingDirectory {
  readonly quarantine: Quarantine;
  readonly comparison: Comparison | undefined;
}

/**
 * The remaining step of a choice. `decided`: nothing, because the server acts on the stored decision. `recover`: a
 * quorum recovery must be requested. `restore`: the backup must be restored.
 */
export type NextStep =
  | { readonly kind: "decided"; readonly choice: Choice | undefined }
  | { readonly kind: "recover"; readonly takesWitness: boolean }
  | { readonly kind: "restore" };

const pollMs = 250;

/** Returns the quarantine of a data directory, and its server's current comparison; undefined if there is no quarantine. */
export async function readWaiting(
  { disk, clock }: ChoicePorts,
  dataDir: string,
): Promise<WaitingDirectory | undefined> {
  const quarantine = await readQuarantine(disk, dataDir);
  const isCurrent = Math.abs(clock.wallMs() - (quarantine?.comparedMs ?? 0)) < comparisonTiming.staleMs;
  return quarantine && { quarantine, comparison: isCurrent ? quarantine.comparison : undefined };
}

/** Makes a choice for a quarantined data directory. Rejects, and changes nothing, if the choice cannot succeed now. */
export async function chooseHistory(ports: ChoicePorts, target: { dataDir: string; keep: Keep }): Promise<NextStep> {
  const { dataDir, keep } = target;
  const { quarantine, comparison } = await settled(ports, target);
  const choice = comparison?.choices.find((one) => one.keep === keep);
  const { keptBy, hasLostWitness = false } = causeOf(quarantine.code);

  if (keep === "cluster") {
    await writeDecision(ports.disk, dataDir, "rejoin");
    return { kind: "decided", choice };
  }

  if (keep === "backup") {
    const serving = comparison?.histories.find(({ isServing }) => isServing);
    if (serving !== undefined) throw new Error(`a cluster serves on ${serving.hosts.join(", ")}: stop it first`);
    return { kind: "restore" };
  }

  if (keep === "copy") {
    if (comparison !== undefined && choice === undefined)
      throw new Error("this server has the address of the original member: stop it, and give the copy other URLs");
    return { kind: "recover", takesWitness: false };
  }

  if (keptBy === "never" || (comparison !== undefined && choice === undefined))
    throw new Error(`this data cannot be kept: ${quarantine.reason}`);
  if (choice?.condition) throw new Error(`this data can be kept only if ${choice.condition}`);
  if (choice === undefined && keptBy === "majority")
    throw new Error("start this member and all others that are left, so that it can compare its data with theirs");

  const isAlone = choice?.isAlone ?? (keptBy === "recovery" || quarantine.mayKeepData !== true);
  await writeDecision(ports.disk, dataDir, isAlone ? undefined : "keepData");
  return isAlone ? { kind: "recover", takesWitness: hasLostWitness } : { kind: "decided", choice };
}

/** Makes a stopped member that is not quarantined join as a new member, once it reaches a leader. */
export async function requestReplacement(disk: Disk, dataDir: string): Promise<void> {
  if ((await disk.stat(memberPaths({ dataDir }).member)) === undefined)
    throw new Error(`${dataDir} holds no member's data: with --join, an empty member joins by itself`);

  const reason = "an operator has chosen the cluster's data over this member's";
  const loses = "any write that only this member has";
  await writeQuarantine(disk, dataDir, { code: "replaced", reason, loses, mayKeepData: true, decision: "rejoin" });
}

/** Withdraws a decision that the server has not carried out yet. Returns whether there was one. */
export async function withdrawDecision(disk: Disk, dataDir: string): Promise<boolean> {
  const quarantine = await readQuarantine(disk, dataDir);
  if (quarantine?.decision === undefined) return false;

  if (quarantine.code === "replaced") await endQuarantine(disk, dataDir);
  else await writeDecision(disk, dataDir, undefined);
  return true;
}

/**
 * Returns the state of the directory. Before `--keep this` is refused or removes the other members, it awaits the server's
 * next comparison, because the operator may have just stopped or started some of them.
 */
async function settled(ports: ChoicePorts, { dataDir, keep }: { dataDir: string; keep: Keep }) {
  const endMs = ports.clock.nowMs() + comparisonTiming.settleMs;

  for (; ; await waitMs(ports.clock, pollMs)) {
    const found = await readWaiting(ports, dataDir);
    if (found === undefined) throw new Error(`the member of ${dataDir} no longer waits`);

    const choice = keep === "this" ? found.comparison?.choices.find((one) => one.keep === keep) : undefined;
    const mayRestart = choice?.isAlone === true && causeOf(found.quarantine.code).keptBy === "majority";
    if (!(choice?.condition || mayRestart) || ports.clock.nowMs() >= endMs) return found;
  }
}
