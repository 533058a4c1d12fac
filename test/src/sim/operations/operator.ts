/** The model's operator, who pastes the commands that `doctor` prints, and assumes that every unresponsive machine is lost. */
import type { Diagnosis } from "@etcd-ts/server";
import { recoverQuorum, rejoin } from "./etcdutl.ts";
import type { Machine } from "./machine.ts";
import type { OperationsWorld } from "./operations-world.ts";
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

/** Runs the commands that a diagnosis advises, skipping read-only ones. Ignores any condition that the advice puts on a command. */
export async function followAdvice(
  world: OperationsWorld,
  { terminal, diagnosis, recoversOnce }: Consultation,
): Promise<void> {
  for (const { action, command, host } of diagnosis.findings.flatMap(({ advice }) => advice ?? [])) {
    // `doctor` advises a dry run and then a recovery. This operator already runs the dry run as a real recovery, so it skips the
    // `recoverQuorum` action.
    if (readOnlyKinds.includes(action.kind) || action.kind === "recoverQuorum") continue;

    const [program, ...words] = command.replace(/\s+#.*/, "").split(" ");
    const machine = terminal.machines.find(({ name, clientUrl }) => host === name || host === clientUrl);
    if (program === "etcdctl") {
      world.count("pasted commands");
      await terminal.etcdctl(words);
    } else if (machine === undefined) {
      world.note(`cannot log in to run ${command}`);
    } else if (words[0] === "recover" && words.at(-1) === "cluster") {
      await rejoin(world, machine);
    } else if (words[0] === "recover") {
      await recoverOn(world, machine);
      if (recoversOnce) return;
    } else {
      world.complain(`the model does not know this command: ${command}`);
    }
  }
}

/**
 * Runs a quorum recovery on a machine, and starts the machine. Accepts data loss in one run out of five, and also if the recovery
 * is refused with the advice to accept the loss if the other member is lost too.
 */
export async function recoverOn(world: OperationsWorld, machine: Machine): Promise<void> {
  const { plan } = await recoverQuorum(world, { machine, acceptsLoss: world.oneIn(5) });
  if (plan?.refusal?.includes("if it is lost too")) await recoverQuorum(world, { machine, acceptsLoss: true });

  machine.start();
}
