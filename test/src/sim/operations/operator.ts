/** The model's operator, who pastes the commands that `doctor` prints, and assumes that every unresponsive machine is lost. */
import type { Diagnosis } from "@etcd-ts/server";
import { recoverQuorum, rejoin } from "./etcdutl.ts";
import type { Machine } from "./machine.ts";
import type { OperationsWorld } from "./operations-world.ts";
import type { Terminal } from "./terminal.ts";

/** A diagnosis, and the terminal that has printed it. */
export interface Consultation {
  readonly terminal: Terminal;
  readonly diagnosis: Diagnosis;
}

/** The actions that change nothing in the cluster. */
const readOnlyKinds: readonly string[] = ["inspect", "shell", "saveSnapshot", "archiveData"];

/** Runs every command that a diagnosis advises, except read-only ones. Ignores any condition that the advice puts on a command. */
export async function followAdvice(world: OperationsWorld, { terminal, diagnosis }: Consultation): Promise<void> {
  for (const { action, command, host } of diagnosis.findings.flatMap(({ advice }) => advice ?? [])) {
    // This operator runs the advised dry run as a real recovery, so the `recoverQuorum` action that follows it is skipped.
    if (readOnlyKinds.includes(action.kind) || action.kind === "recoverQuorum") continue;

    const [program, ...words] = command.replace(/\s+#.*/, "").split(" ");
    const machine = terminal.machines.find(({ name, clientUrl }) => host === name || host === clientUrl);
    if (program === "etcdctl") {
      world.count("pasted commands");
      await terminal.etcdctl(words);
    } else if (machine === undefined) {
      world.note(`cannot log in to run ${command}`);
    } else if (words[0] === "recover-quorum") {
      await recoverOn(world, machine);
    } else if (words[0] === "rejoin") {
      await rejoin(world, machine);
    } else {
      world.complain(`the model does not know this command: ${command}`);
    }
  }
}

/** Recovers the quorum on a machine and starts it. Accepts data loss one time in five, or if a refusal advises it for a lost member. */
export async function recoverOn(world: OperationsWorld, machine: Machine): Promise<void> {
  const { plan } = await recoverQuorum(world, { machine, acceptsLoss: world.oneIn(5) });
  if (plan?.refusal?.includes("if it is lost too")) await recoverQuorum(world, { machine, acceptsLoss: true });

  machine.start();
}
