/** Builds the clusters, images and copies for the scenarios with a witness. */

import { writeDecision } from "@etcd-ts/server/testing";
import { dataDir } from "../../host/config-of.ts";
import type { Volume } from "../../host/volume.ts";
import { Machine } from "../operations/machine.ts";
import { RecoverySite } from "./recovery-site.ts";

/** The features of two members with a witness. */
export const pair = { size: 2, hasWitness: true, joins: false };

/**
 * Returns a two-member cluster whose leader holds the witness, and is the only member with the key `new`. The follower
 * is stopped and cut off.
 */
export async function degradedPair(seed: number) {
  const cluster = await RecoverySite.start(seed, pair);
  const { site, leader, follower } = cluster;
  follower.stop();
  site.isolate(follower);
  await site.put(leader, "new");
  return cluster;
}

/** Returns an image of a machine's disk that is older than the machine's last check of the witness. */
export async function outdatedImage(site: RecoverySite, machine: Machine): Promise<Volume> {
  const image = machine.volume.copy();
  await site.pass(25_000);
  return image;
}

/** Returns a stopped machine at a new address that has `volume` mounted. */
export function copyOn({ world }: RecoverySite, volume: Volume, flags: string[] = []): Machine {
  const copy = new Machine(world, { name: "copy", host: "copy", flags: () => flags });
  copy.volume = volume;
  return copy;
}

/** Returns a stopped machine at a new address that forces a new cluster on `volume`. */
export function forcedCopy(site: RecoverySite, volume: Volume): Machine {
  return copyOn(site, volume, ["--force-new-cluster"]);
}

/** Returns a cluster with a witness, in which `survivor` is stopped and cut off from the `majority`. */
export async function partitionedSites(seed: number, { joins = false, size = 4, hasBackup = false } = {}) {
  const {
    site,
    leader,
    follower: survivor,
  } = await RecoverySite.start(seed, { hasWitness: true, size, joins, hasBackup });
  survivor.stop();
  site.isolate(survivor);
  return { site, leader, survivor, majority: site.world.machines.filter((one) => one !== survivor) };
}

/**
 * Returns a stopped pair whose witness was fenced by a recovery on an image of `leader`. The recovered cluster is
 * stopped too.
 */
export async function fencedPair(seed: number) {
  const cluster = await RecoverySite.start(seed, pair);
  const { site, leader } = cluster;
  const survivor = forcedCopy(site, await outdatedImage(site, leader));
  site.stopAll();
  await site.startAlone(survivor);
  survivor.stop();
  return cluster;
}

/**
 * Returns a stopped cluster in which `survivor` has fenced the witness, and has crashed just before it changed its log.
 */
export async function interruptedRecovery(seed: number) {
  const cluster = await partitionedSites(seed);
  const { site, survivor } = cluster;
  site.stopAll();
  const unchanged = survivor.volume.copy();
  await site.recover(survivor);
  await site.startAlone(survivor);

  const path = `${dataDir}/member/witness-fence`;
  unchanged.disk.place(path, survivor.volume.disk.contents(path));
  survivor.stop();
  survivor.volume = unchanged;
  return cluster;
}

/**
 * Lets `count` new machines join the cluster of `survivor`, cut off from all others like the survivor. Returns that
 * cluster's machines once all are voters.
 */
export async function grow(
  site: RecoverySite,
  survivor: Machine,
  { count = 2, reachesStorage = true } = {},
): Promise<Machine[]> {
  const { world } = site;
  const side = [survivor];
  for (let added = 0; added < count; added++) {
    const host = world.newHost();
    if (!reachesStorage) world.storage.cutOff.add(host);
    side.push(new Machine(world, { name: `new-${host}`, host, flags: () => world.flagsFor(side, { joins: true }) }));
  }

  world.strangers.push(...side.slice(1));
  site.isolate(...side);
  for (const machine of side) machine.start();
  await site.until(() =>
    side.every(({ member }) => member?.serving && member.membership.voters.length === side.length),
  );
  return side;
}

/** Returns the `recovered` cluster of three voters, cut off from an old `majority` that waits as `fenced`. */
export async function grownRecovery(seed: number, { hasBackup = false } = {}) {
  const { site, leader, survivor, majority } = await partitionedSites(seed, { joins: true, hasBackup });
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  await allWait(site, majority);
  return { site, leader, survivor, majority, recovered: await grow(site, survivor) };
}

/**
 * Returns a `grownRecovery` that the old majority has given up. `survivor` and `early` wait as `abandoned`, and `late`
 * was stopped before it could notice.
 */
export async function abandonedWithLateMember(seed: number) {
  const cluster = await grownRecovery(seed);
  const { site, survivor, majority, recovered } = cluster;
  const [, early, late] = recovered as [Machine, Machine, Machine];

  late.stop();
  await keepData(majority);
  await allWait(site, [survivor, early], "abandoned");
  return { ...cluster, early, late };
}

/** Returns the messages of the problems that the members of a machine's cluster report to `doctor`. */
export async function problemsAt(site: RecoverySite, { member }: Machine): Promise<string> {
  const { members } = await site.finish(member!.doctor.examine());
  return members.flatMap(({ report }) => report?.problems.map(({ message }) => message) ?? []).join("\n");
}

/** Waits until all these machines wait for an operator with the reason `code`. */
export function allWait(site: RecoverySite, machines: readonly Machine[], code = "fenced"): Promise<void> {
  return site.until(() => machines.every(({ process }) => process?.waiting?.code === code));
}

/** Runs `etcdutl recover --keep this` on these machines. */
export async function keepData(machines: readonly Machine[]): Promise<void> {
  for (const { volume } of machines) await writeDecision(volume.disk, dataDir, "keepData");
}

/** Returns the number of old witnesses that a machine's running member has. */
export function countOld({ member }: Machine): number {
  return member!.membership.oldWitnesses.length;
}
