/**
 * The model's operator, who pastes the commands that `doctor` prints, and assumes that every unresponsive machine is
 * lost.
 */
import type { Diagnosis } from "@etcd-ts/server";
import { keepBackup, keepCluster, keepThis } from "./etcdutl.ts";
import type { Machine } from "./machine.ts";
import type { OperationsWorld } from "./operations-world.ts";
import { runRecover } from "./recover-tool.ts";
import type { Terminal } from "./terminal.ts";

/** The diagnosis from one run of `doctor`, and the terminal that printed it. */
export interface Consultation {
  readonly terminal: Terminal;
  readonly diagnosis: Diagnosis;
  /** Whether the operator stops after the first quorum recovery, instead of starting one for every advised dry run. */
  readonly recoversOnce?: boolean;
}

/** The kinds of action advised by `doctor` that change nothing in the cluster. */
const readOnlyKinds: readonly string[] = ["inspect", "shell", "saveSnapshot", "archiveData", "exportData"];

/**
 * Runs the commands that a diagnosis advises, skipping read-only ones. Ignores any condition that the advice puts on a
 * command.
 */
export async function followAdvice(
  world: OperationsWorld,
  { terminal, diagnosis, recoversOnce }: Consultation,
): Promise<void> {
  for (const { action, command, host } of diagnosis.findings.flatMap(({ advice }) => advice ?? [])) {
    // `doctor` advises to list the choices, and then a recovery. This operator chooses right after the list.
    if (readOnlyKinds.includes(action.kind) || action.kind === "recoverQuorum") continue;

    // `repair.ts` chooses the timeline, and counts that as an excuse.
    if (command.includes(" set-default ")) continue;

    const [program, ...words] = command.replace(/\s+#.*/, "").split(" ");
    const machine = terminal.machines.find(({ name, clientUrl }) => host === name || host === clientUrl);
    if (program === "etcdctl") {
      world.count("pasted commands");
      await terminal.etcdctl(words);
    } else if (machine === undefined) {
      world.note(`cannot log in to run ${command}`);
    } else if (words[0] === "recover" && words.at(-1) === "cluster") {
      await keepCluster(world, machine);
    } else if (words[0] === "recover") {
      const hasChosen = await takeFirstChoice(world, machine);
      if (hasChosen && recoversOnce) return;
    } else {
      world.complain(`the model does not know this command: ${command}`);
    }
  }
}

/**
 * Makes the first choice that `etcdutl recover` lists for a waiting server, unless it has a condition. On any other
 * machine, it keeps that machine's data. Resolves with whether it has tried a choice.
 */
export async function takeFirstChoice(world: OperationsWorld, machine: Machine): Promise<boolean> {
  const isWaiting = machine.process?.waiting?.directories !== undefined && !machine.volume.isHung;
  const listing = isWaiting ? await world.finish(runRecover(world, { machine })).catch(() => "") : "--keep this\n";
  const [, keep, condition] = /--keep (\w+)\n.*(\n +Only if)?/.exec(listing) ?? [];
  if (keep === undefined || condition !== undefined) return false;

  if (keep === "cluster") await keepCluster(world, machine);
  else if (keep === "backup") await keepBackup(world, machine);
  else {
    // Accept the loss in one run out of five, and if the refusal advises that for the case that the other side is lost
    // too.
    const refusal = await keepThis(world, { machine, acceptsLoss: world.oneIn(5) });
    if (refusal?.message.includes("if it is lost too")) await keepThis(world, { machine, acceptsLoss: true });
  }
  return true;
}
