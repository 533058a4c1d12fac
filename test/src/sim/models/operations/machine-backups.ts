/**
 * The incident in which a nightly job copies one machine after another, and the whole site is later restored from that.
 */

import type { Volume } from "../../host/volume.ts";
import { becomesRedundant } from "./heal.ts";
import type { Machine } from "./machine.ts";
import { historyOf, keyOf, type OperationsWorld } from "./operations-world.ts";

/** The ways to copy a machine: stopped, as one snapshot, or file by file with the WAL read before another file. */
export const copyMethods = ["stopped", "snapshot", "walBeforeMark", "walBeforeStore"] as const;

/** The name of one way to copy a machine. */
export type CopyMethod = (typeof copyMethods)[number];

const recoveryMsMax = 30_000;

/** Backs up and restores all machines. Every write in the newest copy must survive, without a command if possible. */
export async function restoreMachines(world: OperationsWorld): Promise<void> {
  const { machines, features, ledger } = world;
  if (world.strangers.length > 0 || !(await becomesRedundant(world))) return;

  const method = world.pick(copyMethods);
  world.note(`BACKUP ${method}`);
  const images: Volume[] = [];
  for (const machine of machines) images.push(await copyMachine(world, { machine, method }));
  await world.pass(world.pick([0, 3_000]));

  const history = machines.flatMap(({ member }) => (member === undefined ? [] : historyOf(member)));
  const newest = await images.at(-1)!.walText();
  for (const machine of machines) machine.stop({ isPowerCut: true });
  ledger.announce({ kept: history.filter((write) => newest.includes(keyOf(write))), discardsOthers: true });
  ledger.forgetRevisions();
  for (const [at, machine] of machines.entries()) machine.replaceVolume(images[at]);

  // A witness or a backup may know of later writes, and then the operator must choose.
  if ((await world.commits(machines, recoveryMsMax)) || features.hasBackup) return;
  if (!machines.some(({ process }) => process?.waiting?.code === "reverted-holder"))
    world.complain("the machines were restored from one night's backups, and no write commits");
}

/** Returns a copy of a machine's volume, and leaves the machine running. Clients write meanwhile. */
export async function copyMachine(
  world: OperationsWorld,
  { machine, method }: { readonly machine: Machine; readonly method: CopyMethod },
): Promise<Volume> {
  if (method === "stopped") await world.finish(machine.shutDown());
  const image = machine.volume.copy();
  machine.start();

  await world.commits([machine], 8_000);
  await world.pass(method === "stopped" ? 6_000 : 500);
  if (method === "walBeforeMark") image.takeSyncMark(machine.volume);
  if (method === "walBeforeStore") image.takeStores(machine.volume);
  return image;
}
