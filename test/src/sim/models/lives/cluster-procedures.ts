/** The procedures of the manual that give production other machines. */

import { formatId } from "@etcd-ts/server/testing";
import { dataDir } from "../../host/config-of.ts";
import { Terminal } from "../operations/terminal.ts";
import { requireWhole, restoreWith } from "./advice.ts";
import { correctDefault, drain, requireHealthyBackup } from "./backup-checks.ts";
import { Deployment, overdueMs } from "./deployment.ts";
import type { LifeWorld } from "./life-world.ts";

const removalsMax = 10;

/** Adds a member without `--bootstrap-expect`, removes another, and edits the join lines. A pod gets a new volume. */
export async function replaceMachine(world: LifeWorld): Promise<void> {
  const { production } = world;
  const { machines, settings } = production;
  const old = world.pick(machines);
  if (settings.isChart) {
    if (machines.length > 2) old.replaceVolume();
    return await requireWhole(world, production);
  }

  production.addMachine({ bootstrapExpect: 0 }).start();
  await requireWhole(world, production);

  const words = ["member", "remove", formatId(old.member!.memberId)];
  machines.splice(machines.indexOf(old), 1);
  world.sendClientsTo(production);

  // As in etcd, a removal is refused until the members have been connected for some seconds.
  for (let count = 1; (await new Terminal(world).etcdctlAt(machines, words)).code !== 0; count++) {
    if (count === removalsMax) world.fail(`${old.name} cannot be removed`);
    await world.pass(2_000);
  }
  old.stop();
  await requireWhole(world, production);
}

/** Restores the backup on new machines, before or after the old ones stop, and then runs `set-default` if it is due. */
export async function move(world: LifeWorld): Promise<void> {
  await moveProduction(world, { isBesideOld: !world.oneIn(3) });
  await correctDefault(world);
}

/** Moves production while the old cluster runs, and misses that `set-default` is due. */
export async function moveAndForget(world: LifeWorld): Promise<void> {
  if (world.mistake !== undefined) await correctDefault(world);
  await moveProduction(world, { isBesideOld: true });
  world.mistake = "a move without set-default";
}

async function moveProduction(world: LifeWorld, { isBesideOld }: { readonly isBesideOld: boolean }): Promise<void> {
  const old = world.production;
  const { isChart, backupUrl, keys } = old.settings;
  // A named source is the operator's own choice, which takes a look at the backup.
  if (isChart && world.mistake !== undefined) await correctDefault(world);

  await drain(world);
  const expected = world.expectation();
  if (!isBesideOld) await old.shutDown();

  const restore = isChart ? [backupUrl] : undefined;
  const next = new Deployment(world, { isChart, backupUrl, keys, restore }, world.drawSize());
  if (!isChart) await restoreWith(world, next.machines[0]!, recoverWords(next));
  next.start();
  await requireWhole(world, next);
  world.handOver(next, expected);
  if (!isBesideOld) return;

  await world.pass(world.pick([1_000, 3_000]));
  if (!world.oneIn(4)) return await old.shutDown();
  old.cutPower();
  await world.pass(overdueMs);
}

/** Starts a replica with the same archive or its own, stops the primary, and promotes. `--replica-of` stays. */
export async function promoteReplica(world: LifeWorld): Promise<void> {
  // The operator compares the replica with the primary, and so notices if it would follow another timeline.
  if (world.mistake !== undefined) await correctDefault(world);

  const primary = world.production;
  const { isChart, backupUrl: replicaOf, keys } = primary.settings;
  const backupUrl = world.oneIn(2) ? replicaOf : `file://${world.newPath("backup")}`;
  await failOver(world, new Deployment(world, { isChart, backupUrl, keys, replicaOf }, world.drawSize()));
}

/** Fails over to a replica, and then back to the first machines, which start on empty disks with their old backup. */
export async function failBack(world: LifeWorld): Promise<void> {
  const first = world.production;
  await promoteReplica(world);
  if (!(await world.commits(world.machines, 10_000))) world.fail("the promoted cluster takes no write");
  await drain(world);
  await requireHealthyBackup(world);

  world.sendClientsTo(world.production);
  Object.assign(first.settings, { replicaOf: world.production.settings.backupUrl, restore: undefined });
  first.bootstrapExpect = first.machines.length;
  for (const machine of first.machines) machine.replaceVolume();
  await failOver(world, first);
  first.bootstrapExpect = undefined;
}

async function failOver(world: LifeWorld, replica: Deployment): Promise<void> {
  const primary = world.production;
  replica.start();
  await requireWhole(world, replica);
  await world.pass(1_000);

  const isPlanned = world.oneIn(2);
  if (isPlanned) await drain(world);
  const expected = world.expectation();
  world.pauseClients();
  if (isPlanned) await primary.shutDown();
  else primary.cutPower();

  const words = ["replica", "promote", ...(isPlanned ? ["--bump-revision=0"] : [])];
  const { code } = await new Terminal(world).etcdctlAt(replica.machines, words);
  if (code !== 0) world.fail("the replica cannot be promoted");
  world.handOver(replica, expected);
}

/** Returns the arguments of `etcdutl` that restore the backup on the first machine of a cluster. */
export function recoverWords({ machines: [first], settings, keyFlags }: Deployment): string[] {
  const member = [`--name=${first!.name}`, `--initial-advertise-peer-urls=${first!.peerUrl}`];
  return [
    "recover",
    `--data-dir=${dataDir}`,
    "--keep=backup",
    ...member,
    `--backup-url=${settings.backupUrl}`,
    ...keyFlags,
  ];
}
