/** Ends the faults of the operations model. */
import type { OperationsWorld } from "./operations-world.ts";

/** Ends all faults of the network, the storage and the disks, and starts the machines that are down. */
export function heal({ network, storage, machines }: OperationsWorld): void {
  network.isolated = new Set();
  network.unplugged.clear();
  storage.heal();
  for (const machine of machines) {
    machine.volume.resume();
    machine.start();
  }
}

/**
 * Heals all faults. Returns whether all members then become healthy voters that do not depend on the witness, and each
 * acknowledges a write.
 */
export async function becomesRedundant(world: OperationsWorld): Promise<boolean> {
  heal(world);
  if (!(await world.until(() => world.isRedundant(), 8_000))) return false;

  for (const machine of world.machines) if (!(await world.commits([machine], 3_000))) return false;
  return world.isRedundant();
}
