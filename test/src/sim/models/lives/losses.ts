/** The events of a life in which production loses every disk. */
import { bringUp } from "./advice.ts";
import { pruneKeeping } from "./backup-procedures.ts";
import type { LifeWorld } from "./life-world.ts";

/** Destroys every disk, and starts the same configuration again. Resolves with whether the cluster has waited. */
export async function loseAllDisks(world: LifeWorld): Promise<boolean> {
  const { production } = world;
  const expected = world.expectation();
  const clusterId = world.leaders[0]?.member?.clusterId;
  world.pauseClients();
  if (world.oneIn(3)) await production.shutDown();
  else production.cutPower();
  if (clusterId !== undefined) noteLastUpload(world, clusterId.toString(16));

  // A scheduled job does not know that production is down.
  if (world.oneIn(4)) await pruneKeeping(world, expected.kept);

  for (const machine of production.machines) machine.replaceVolume();
  const hasWaited = await bringUp(world, production);
  world.handOver(production, expected);
  return hasWaited;
}

/**
 * Notes a first snapshot that a cluster has uploaded just before its end. If it had no record yet, because it was still
 * checking that its predecessor has stopped, its writes need a choice.
 */
function noteLastUpload(world: LifeWorld, clusterId: string): void {
  const archive = world.storage.archiveAt(world.production.settings.backupUrl);
  const timeline = archive
    .names(".checkpoint")
    .findLast((name) => name.startsWith(clusterId))
    ?.split("/checkpoints/")[0];
  if (timeline === undefined || world.timeline.startsWith(clusterId)) return;

  world.timeline = timeline;
  if (archive.names(`${timeline.replace("/", "-")}.record`).length === 0) world.mistake ??= "a loss before the record";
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
