/** The events of a life in which production's members start without their data. */
import { Volume } from "../../host/volume.ts";
import { bringUp, requireWhole, waitsIn } from "./advice.ts";
import { correctDefault, drain } from "./backup-checks.ts";
import { pruneKeeping } from "./backup-procedures.ts";
import type { LifeWorld } from "./life-world.ts";

/** Destroys every disk, and starts the same configuration again. Resolves with whether the cluster has waited. */
export async function loseAllDisks(world: LifeWorld): Promise<boolean> {
  const { production } = world;
  const expected = world.expectation();
  world.pauseClients();
  if (world.oneIn(3)) await production.shutDown();
  else production.cutPower();

  // A scheduled job does not know that production is down.
  if (world.oneIn(4)) await pruneKeeping(world, expected.kept);

  for (const machine of production.machines) machine.replaceVolume();
  const hasWaited = await bringUp(world, production);
  world.handOver(production, expected);
  return hasWaited;
}

/** Loses every disk, and again while the restored cluster serves and uploads its first snapshot. */
export async function loseTwice(world: LifeWorld): Promise<void> {
  const { production, storage } = world;
  const archive = storage.archiveAt(production.settings.backupUrl);
  const timelines = () => archive.names(".heartbeat").map((name) => name.replace(/\/heartbeats\/.*/, ""));
  const known = new Set(timelines());

  storage.stallsSnapshots = true;
  await loseAllDisks(world);
  if (!(await world.commits(production.machines, 10_000))) world.fail("the restored cluster takes no write");

  // A cluster that has left no trace in the backup is a stated limit.
  await world.require(
    () => timelines().some((timeline) => !known.has(timeline)),
    () => "the restored cluster begins no timeline",
  );
  storage.stallsSnapshots = false;
  await loseAllDisks(world);
}

/** Boots all machines once on empty root disks. Before a client has used them, the operator mounts the volumes. */
export async function bootWithoutVolume(world: LifeWorld): Promise<void> {
  if (world.mistake !== undefined) await correctDefault(world);

  const { production } = world;
  const { machines } = production;
  await drain(world);
  const expected = world.expectation();
  const volumes = machines.map(({ volume }) => volume);
  await production.shutDown();

  for (const machine of machines) machine.volume = new Volume(world.random);
  production.start();
  await world.require(
    () => world.isWhole(machines) || waitsIn(production).length > 0,
    () => "the empty members neither serve nor wait",
  );
  await world.pass(world.pick([1_000, 3_000]));
  await production.shutDown();

  for (const [at, machine] of machines.entries()) machine.replaceVolume(volumes[at]);
  await requireWhole(world, production);
  world.handOver(production, expected);
  world.mistake = "a boot without the volume";
}
