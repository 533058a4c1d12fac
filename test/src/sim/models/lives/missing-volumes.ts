/** The procedure in which all machines boot once on empty root disks, and then get their volumes back. */

import { dataDir } from "../../host/config-of.ts";
import { Volume } from "../../host/volume.ts";
import { paste, requireWhole, waitsIn } from "./advice.ts";
import { correctDefault, drain, requireHealthyBackup } from "./backup-checks.ts";
import { prune } from "./backup-procedures.ts";
import type { Expectation, LifeWorld } from "./life-world.ts";
import { loseAllDisks } from "./losses.ts";

/** Clients only read from the restored cluster, so the volumes must serve again without a command. */
export async function bootWithoutVolume(world: LifeWorld): Promise<void> {
  const onVolumes = await bootEmpty(world, async () => {});

  await requireWhole(world, world.production);
  world.handOver(world.production, onVolumes);
}

/** Clients write to the restored cluster, so the members must wait until the operator has chosen either data. */
export async function writeWithoutVolume(world: LifeWorld): Promise<void> {
  let inBackup: Expectation | undefined;
  const onVolumes = await bootEmpty(world, async () => {
    world.sendClientsTo(world.production);
    if (!(await world.commits(world.machines, 10_000))) world.fail("the restored cluster takes no write");
    await drain(world);
    inBackup = world.expectation();
  });

  const { production } = world;
  if (inBackup === undefined) await requireWhole(world, production);
  else if (world.oneIn(2)) await keepVolumes(world);
  else return await keepBackup(world, inBackup);
  world.handOver(production, onVolumes);
}

/** Starts images from before a restore, whose timeline may have been pruned since. They must wait. */
export async function bootOldImages(world: LifeWorld): Promise<void> {
  if (world.mistake !== undefined) await correctDefault(world);
  const { production } = world;
  const { machines } = production;
  await drain(world);
  const images = machines.map(({ volume }) => volume.copy());

  await loseAllDisks(world);
  if (!(await world.commits(machines, 10_000))) world.fail("the restored cluster takes no write");
  await drain(world);
  await requireHealthyBackup(world);
  await world.pass(2_000);
  if (world.oneIn(2)) await prune(world);

  const expected = world.expectation();
  const volumes = machines.map(({ volume }) => volume);
  await production.shutDown();
  for (const [at, machine] of machines.entries()) machine.replaceVolume(images[at]);
  await awaitChoice(world);

  production.cutPower();
  for (const [at, machine] of machines.entries()) machine.replaceVolume(volumes[at]);
  await requireWhole(world, production);
  world.handOver(production, expected);
}

/** Calls `use` if the empty members serve. Resolves with the data of the volumes, once the machines start on them. */
async function bootEmpty(world: LifeWorld, use: () => Promise<void>): Promise<Expectation> {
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
  if (world.isWhole(machines)) {
    world.handOver(production, expected);
    world.pauseClients();
    await use();
  }

  await world.pass(world.pick([1_000, 3_000]));
  await production.shutDown();
  for (const [at, machine] of machines.entries()) machine.replaceVolume(volumes[at]);
  return expected;
}

/** Resolves with the machines that report later writes. Fails if the old data serves instead. */
async function awaitChoice(world: LifeWorld) {
  const { machines } = world.production;
  const waiting = () => machines.filter(({ process }) => process?.waiting?.reason.endsWith("has later writes"));
  await world.require(
    () => waiting().length > 0 || world.leaders.length > 0,
    () => "the members neither serve nor report later writes",
  );

  await world.pass(3_000);
  if (machines.some(({ member }) => member !== undefined))
    world.fail("the volumes serve old data, although the backup has later writes");
  world.count("waits for a choice between the volumes and the backup");
  return waiting();
}

async function keepVolumes(world: LifeWorld): Promise<void> {
  const [chosen] = await awaitChoice(world);
  await paste(world, chosen!, `recover --data-dir ${dataDir} --keep this`);
  await requireWhole(world, world.production);
}

async function keepBackup(world: LifeWorld, inBackup: Expectation): Promise<void> {
  const { production } = world;
  const [chosen] = await awaitChoice(world);
  const others = production.machines.filter((machine) => machine !== chosen);
  await world.finish(Promise.all(others.map((machine) => machine.shutDown())));

  await paste(world, chosen!, `recover --data-dir ${dataDir} --keep backup`);
  for (const other of others) await paste(world, other, `recover --data-dir ${dataDir} --keep cluster`);
  production.start();
  await requireWhole(world, production);
  world.handOver(production, inBackup);
}
