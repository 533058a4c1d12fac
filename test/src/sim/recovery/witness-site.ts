/** Builds the clusters, images and copies for the scenarios with a witness. */
import { requestRejoin } from "@etcd-ts/server/testing";
import { Machine } from "../operations/machine.ts";
import { dataDir, type Volume } from "../operations/volume.ts";
import { RecoverySite } from "./recovery-site.ts";

/** The features of two members with a witness. */
export const pair = { size: 2, hasWitness: true, joins: false };

/**
 * Returns a two-member cluster whose leader holds the witness, and is the only member with the key `new`. The follower is stopped
 * and cut off.
 */
export async function degradedPair() {
  const cluster = await RecoverySite.start(pair);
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
export async function partitionedSites({ joins = false, size = 4 } = {}) {
  const { site, leader, follower: survivor } = await RecoverySite.start({ hasWitness: true, size, joins });
  survivor.stop();
  site.isolate(survivor);
  return { site, leader, survivor, majority: site.world.machines.filter((one) => one !== survivor) };
}

/** Returns a stopped pair whose witness was fenced by a recovery on an image of `leader`. The recovered cluster is stopped too. */
export async function fencedPair() {
  const cluster = await RecoverySite.start(pair);
  const { site, leader } = cluster;
  const survivor = forcedCopy(site, await outdatedImage(site, leader));
  site.stopAll();
  await site.startAlone(survivor);
  survivor.stop();
  return cluster;
}

/** Waits until all these machines wait for an operator with the reason `code`. */
export function allWait(site: RecoverySite, machines: readonly Machine[], code = "fenced"): Promise<void> {
  return site.until(() => machines.every(({ process }) => process?.waiting?.code === code));
}

/** Runs `etcdutl rejoin --keep-data` on these machines. */
export async function keepData(machines: readonly Machine[]): Promise<void> {
  for (const { volume } of machines) await requestRejoin(volume.disk, { dataDir, keepsData: true });
}
