/** Carries out `etcdutl rejoin --keep-data` for the witness: an operator has chosen this member's history over a recovered one. */
import { type RecoveryPorts, targetOf, withWitness } from "./consult-witness.ts";
import { type Directories, readSurvivor } from "./survivor.ts";

/**
 * Lets a stopped member disregard the fence that its witness has now, but no later one. If the witness cannot be read, nothing is
 * overruled, and the member waits again when it finds the fence. The caller holds the lock of the data directory.
 */
export async function overruleFence(ports: RecoveryPorts, directories: Directories): Promise<void> {
  const survivor = await readSurvivor(ports, directories);
  const target = survivor && targetOf(survivor);
  if (target === undefined) return;

  const outcome = await withWitness(ports, target, (witness) => witness.overrule());
  if (outcome instanceof Error)
    ports.log.warn("cannot read the witness; if it is fenced, this member will wait again", { error: outcome.message });
  else if (outcome) ports.log.warn("overruled the witness's fence; run etcdctl witness set again");
}
