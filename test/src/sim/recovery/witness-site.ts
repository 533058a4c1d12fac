/** Builds the clusters, images and copies for the scenarios with a witness. */
import { Machine } from "../operations/machine.ts";
import type { Volume } from "../operations/volume.ts";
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
