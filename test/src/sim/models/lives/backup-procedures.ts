/** The procedures of the manual that read or change the backup, and leave production on its machines. */

import { dataDir } from "../../host/config-of.ts";
import { Volume } from "../../host/volume.ts";
import { historyOf } from "../operations/operations-world.ts";
import { bringUp, paste, requireWhole, restoreWith } from "./advice.ts";
import { awaitUpload, correctDefault, drain } from "./backup-checks.ts";
import { recoverWords } from "./cluster-procedures.ts";
import { Deployment } from "./deployment.ts";
import type { LifeWorld } from "./life-world.ts";

/** Undoes some writes: in place, or with the chart's `restore.url`, which stays in the values. */
export async function restoreToTime(world: LifeWorld): Promise<void> {
  const { production } = world;
  const { settings, machines } = production;
  if (settings.isChart && world.mistake !== undefined) await correctDefault(world);

  await drain(world);
  await world.pass(500);
  const expected = world.expectation();
  const toTime = `--to-time=${new Date(world.clock.wallMs()).toISOString()}`;
  await world.pass(500);

  world.sendClientsTo(production);
  await world.commits(machines, 5_000);
  await drain(world);
  await production.shutDown();

  if (settings.isChart) {
    settings.restore = [settings.backupUrl, toTime];
    for (const machine of machines) machine.volume = new Volume(world.random);
  } else {
    await restoreWith(world, machines[0]!, [...recoverWords(production), toTime]);
    machines[0]!.start();
    await requireLeader(world);
    for (const other of machines.slice(1)) await paste(world, other, `recover --data-dir ${dataDir} --keep cluster`);
  }

  production.start();
  await requireWhole(world, production);
  world.handOver(production, expected);
}

function requireLeader(world: LifeWorld): Promise<void> {
  return world.require(
    () => world.leaders.length > 0,
    () => "the restored member does not lead",
  );
}

/** Restores the backup on another machine with production's settings, writes to that copy, and discards it. */
export async function practise(world: LifeWorld): Promise<void> {
  const { backupUrl, keys } = world.production.settings;
  const copy = new Deployment(world, { isChart: false, backupUrl, keys }, 1);
  const machine = copy.machines[0]!;
  const { name, peerUrl } = machine;

  const member = [`--name=${name}`, `--initial-advertise-peer-urls=${peerUrl}`, `--initial-cluster=${name}=${peerUrl}`];
  const restoreWords = ["snapshot", "restore", backupUrl, `--data-dir=${dataDir}`, ...member, ...copy.keyFlags];
  await restoreWith(world, machine, world.oneIn(2) ? recoverWords(copy) : restoreWords);
  copy.start();
  await requireWhole(world, copy);

  for (let count = world.pick([1, 3]); count > 0; count--) {
    world.put(machine, () => {});
    await world.pass(1_000);
  }
  if (world.oneIn(2)) await copy.shutDown();
  else copy.cutPower();
}

/** Loses every disk, and looks at an earlier time on a spare machine before production restores itself. */
export async function lookAtEarlierTime(world: LifeWorld): Promise<void> {
  if (world.mistake !== undefined) await correctDefault(world);
  await drain(world);
  await world.pass(500);
  const toTime = `--to-time=${new Date(world.clock.wallMs()).toISOString()}`;
  await world.pass(500);

  const { production } = world;
  world.sendClientsTo(production);
  await world.commits(production.machines, 5_000);
  await drain(world);
  const expected = world.expectation();
  production.cutPower();

  const { backupUrl, keys } = production.settings;
  const copy = new Deployment(world, { isChart: false, backupUrl, keys }, 1);
  await restoreWith(world, copy.machines[0]!, [...recoverWords(copy), toTime]);
  copy.start();
  await requireWhole(world, copy);
  await world.pass(world.pick([1_000, 20_000]));
  await copy.shutDown();

  for (const machine of production.machines) machine.replaceVolume();
  await bringUp(world, production);
  world.handOver(production, expected);
}

/** Rotates the key, replaces it, or turns encryption on, with a rolling restart. */
export async function changeKey(world: LifeWorld): Promise<void> {
  const { production } = world;
  const { settings, machines } = production;
  settings.keys = [world.newPath("key"), ...(world.oneIn(2) ? settings.keys : [])];

  for (const machine of machines) {
    await world.finish(machine.shutDown());
    machine.start();
    await requireWhole(world, production);
  }
}

/** Prunes all that the command offers to delete. Production's last writes must stay. */
export async function prune(world: LifeWorld): Promise<void> {
  await awaitUpload(world);
  const error = await pruneKeeping(world, world.expectation().kept);
  if (error !== undefined && world.mistake === undefined) world.fail(`prune fails: ${error}`);
}

/** Runs `prune`, and fails unless production's timeline still has the writes in `kept`. Resolves with a refusal. */
export async function pruneKeeping(world: LifeWorld, kept: readonly number[]): Promise<string | undefined> {
  const { settings, machines } = world.production;
  const words = ["snapshot", "prune", settings.backupUrl, "--older-than=1s"];
  const { output, error } = await world.etcdutl(machines[0]!, words);
  for (const _ of output.matchAll(/^deleted timeline/gm)) world.count("pruned timelines");

  const archive = world.storage.archiveAt(settings.backupUrl);
  archive.keys = settings.keys;
  const replay = await archive
    .restore({ timeline: world.timeline })
    .catch((failure: Error) => world.fail(`after prune, production cannot be restored: ${failure.message}`));
  const restored = historyOf(replay.state);
  replay.close();
  if (kept.some((write) => !restored.includes(write))) world.fail("prune has deleted production's last writes");
  return error;
}
