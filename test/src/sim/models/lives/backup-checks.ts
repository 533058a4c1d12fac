/** The steps in which the operator of a life looks at production's backup, as `backup-status` shows it. */
import { chooseProduction } from "./advice.ts";
import type { LifeWorld } from "./life-world.ts";

/** The time in which a new timeline learns whether another cluster runs. */
const standingMs = 1_500;

/** Waits until production's backup has every write that was acknowledged before the call. */
export async function awaitUpload(world: LifeWorld): Promise<void> {
  const { production, seenRevision } = world;
  await world.require(
    () => (production.backup?.newestRestorable?.revision ?? -1) >= seenRevision,
    () => `the backup does not catch up: ${production.backup?.error}`,
  );
  world.timeline = production.backup!.timeline;
}

/** Pauses the clients, and waits until the backup has all their writes. */
export async function drain(world: LifeWorld): Promise<void> {
  world.pauseClients();
  await world.pass(200);
  await awaitUpload(world);
}

/** Fails unless the backup becomes healthy without a command. */
export async function requireHealthyBackup(world: LifeWorld): Promise<void> {
  const { production } = world;
  await world.require(
    () => production.backup !== undefined && production.backup.error === undefined,
    () => `backup-status fails, although nobody has made a mistake: ${production.backup?.error}`,
  );
}

/** Resolves with the error of `backup-status`, if there is one. */
export async function backupProblem(world: LifeWorld): Promise<string | undefined> {
  await world.pass(standingMs);
  await awaitUpload(world);
  return world.production.backup!.error;
}

/** Runs the `set-default` that `backup-status` asks for, if it does. */
export async function correctDefault(world: LifeWorld): Promise<void> {
  const problem = await backupProblem(world);
  if (problem !== undefined) await chooseProduction(world, world.production.machines[0]!, problem);
  await requireHealthyBackup(world);
  world.mistake = undefined;
}
