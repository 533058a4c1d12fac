/**
 * Correct and mistaken operator actions on clusters with continuous backup, and the faults that can happen between
 * them.
 */

import { EtcdError } from "@etcd-ts/proto";
import { buckets } from "@etcd-ts/server";
import {
  currentTimelines,
  deleteTimeline,
  detachFromCluster,
  isArchiveDamage,
  locateTarget,
  makeDefault,
  nobody,
  obsoleteTimelines,
} from "@etcd-ts/server/testing";
import { isBug } from "../../checks/bugs.ts";
import type { Excuse } from "../../checks/excuses.ts";
import type { OperatorWorld } from "./operator-world.ts";
import { type Host, readingOf, type Site } from "./site.ts";

type Action = (world: OperatorWorld) => Promise<void> | void;

const yearMs = 365 * 86_400_000;
/** The documented number of upload intervals within which the uploader detects a deleted object. */
const deletionNoticeIntervals = 100;

const replicaBehind: Excuse = { name: "promotion that needs --force", errorClass: EtcdError, message: /use --force/ };

const someHost = (world: OperatorWorld): Host => world.pick(world.production.hosts)!;

function killSite(site: Site): void {
  for (const host of site.hosts) site.kill(host);
}

/** Restores the default timeline into a new site, and starts it. Returns undefined if the restore is refused. */
async function restoreArchive(world: OperatorWorld, role: string): Promise<Site | undefined> {
  const site = world.addSite(role);
  world.archive.keys = world.keys;
  try {
    const plan = await locateTarget(world.archive.connect(), {});
    const { timeline } = plan;
    const restoring = site.restore(async (backend) => {
      const replay = await world.archive.restoreInto(backend, { timeline: timeline.path });
      site.values.add(readingOf(replay.state).value);
      replay.close();
      detachFromCluster(replay, plan);
      await replay.commit();
      return replay.point.revision;
    });
    await world.finish(restoring);
  } catch (error) {
    if (!isArchiveDamage(error) || isBug(error)) throw error;
    world.excuses.count("refused restore of a damaged archive");
    world.sites.pop();
    return undefined;
  }
  site.start();
  return site;
}

async function restoreFile(world: OperatorWorld): Promise<void> {
  const { production } = world;
  const records = production.hosts[0]!.store.copy().bucket(buckets.key);
  const site = world.addSite("file");
  for (const value of production.values) site.values.add(value);
  const restoring = site.restore(async (backend) => {
    records.scan({ start: new Uint8Array(0) }, (key, value) => {
      backend.put(buckets.key, key, value);
      return true;
    });
    return Math.max(1, ...world.sites.flatMap(({ acknowledged }) => acknowledged.at(-1)?.revision ?? [])) + 1_000;
  });
  await world.finish(restoring);
  replaceProduction(world, site);
}

function replaceProduction(world: OperatorWorld, site: Site): void {
  killSite(world.production);
  world.production = site;
  site.start();
}

async function clone(world: OperatorWorld, { isStale }: { isStale: boolean }): Promise<void> {
  const site = world.addSite("clone", world.production.hosts.length);
  site.isReplica = world.production.isReplica;
  site.copy(world.production);
  if (isStale) await world.pass(10);
  site.start();
}

async function promote(world: OperatorWorld): Promise<void> {
  const site = world.sites.find(({ members }) => members[0]?.replica.status().state === "following");
  if (site === undefined) return;
  const { replica } = site.members[0]!;
  if (world.random.below(4) > 0) killSite(world.production);
  const promoteWith = (force: boolean) => world.finish(replica.promote(nobody, { force, bumpRevision: 1_000 }));
  await promoteWith(false).catch((error) => {
    if (!world.excuses.accept(error, [replicaBehind])) throw error;
    return promoteWith(true);
  });
  site.values.add(readingOf(site.members[0]!).value);
  world.production = site;
}

/** Makes the production cluster's backup timeline the default one, if it has a timeline that contains a snapshot. */
export async function chooseProduction(world: OperatorWorld): Promise<void> {
  const status = world.production.members
    .map((member) => member.backupStatus()!)
    .find(({ lastSnapshot }) => lastSnapshot);
  if (status === undefined) return;
  const all = await world.archive.timelines();
  const chosen = all.find(({ timeline }) => timeline.path === status.timeline);
  if (chosen !== undefined && chosen.checkpoints.length > 0) await makeDefault(chosen.timeline.store, chosen.path);
}

function rotateKey(world: OperatorWorld, { keepsOld }: { keepsOld: boolean }): void {
  if (world.keys.length === 0) return;
  world.keys = [`key${world.keys.length}`, ...world.keys];
  const forgotten = world.random.below(3) === 0 ? world.pick(world.sites.flatMap(({ hosts }) => hosts)) : undefined;
  for (const host of world.sites.flatMap(({ hosts }) => hosts))
    if (host !== forgotten && host.keys.length > 0) host.keys = keepsOld ? world.keys : world.keys.slice(0, 1);
}

async function restart(world: OperatorWorld, change: Partial<Host>): Promise<void> {
  const host = someHost(world);
  if (world.random.below(2) === 0) world.production.kill(host);
  else await world.finish(world.production.stop(host));
  await world.pass(world.random.below(8));
  Object.assign(host, change);
  world.production.start();
}

async function during(
  world: OperatorWorld,
  { hosts, change }: { hosts: Host[]; change: Partial<Host> },
): Promise<void> {
  for (const host of hosts) Object.assign(host, change);
  await world.pass(10 + world.random.below(20));
  await world.check();
  for (const host of hosts) Object.assign(host, { wallOffsetMs: 0, isCutOffFromArchive: false });
}

/**
 * The operator actions by name. Each returns once the operator's part is complete; the clusters may still be reacting.
 */
export const operatorActions: Readonly<Record<string, Action>> = {
  wait: (world) => world.pass(20),
  restart: (world) => restart(world, {}),
  "omit the key": (world) => restart(world, { keys: [] }),
  "use a wrong key": (world) => restart(world, { keys: world.keys.length === 0 ? [] : ["wrong"] }),
  "rotate the key": (world) => rotateKey(world, { keepsOld: true }),
  "replace the key": (world) => rotateKey(world, { keepsOld: false }),
  outage: (world) => during(world, { hosts: world.production.hosts, change: { isCutOffFromArchive: true } }),
  "outage of one member": (world) => during(world, { hosts: [someHost(world)], change: { isCutOffFromArchive: true } }),
  "step a clock": (world) =>
    during(world, { hosts: [someHost(world)], change: { wallOffsetMs: world.pick([yearMs, -yearMs])! } }),
  drill: async (world) => void (await restoreArchive(world, "drill")),
  "drill without the key": async (world) => {
    const site = await restoreArchive(world, "drill");
    if (site !== undefined) site.hosts[0]!.keys = [];
  },
  clone: (world) => clone(world, { isStale: false }),
  "stale clone": (world) => clone(world, { isStale: true }),
  "end the tests": (world) => {
    for (const site of world.sites) if (site !== world.production && !site.isReplica) killSite(site);
  },
  "start an old cluster": (world) => world.pick(world.sites)!.start(),
  "restore after a disaster": async (world) => {
    killSite(world.production);
    world.production = (await restoreArchive(world, "restored")) ?? world.production;
    world.production.start();
  },
  "restore from a file": restoreFile,
  "wipe and bootstrap": (world) => replaceProduction(world, world.addSite("wiped")),
  "add a replica": (world) => {
    const site = world.addSite("replica");
    site.isReplica = true;
    site.start();
  },
  promote,
  "set the default": chooseProduction,
  "delete an object": async (world) => {
    const timeline = world.production.members[0]?.backupStatus()?.timeline || "none";
    world.archive.objects.delete(world.pick(world.archive.names("").filter((name) => name.startsWith(timeline))) ?? "");
    await world.pass(deletionNoticeIntervals);
  },
  prune: async (world) => {
    const all = await world.archive.timelines();
    const [production, rival] = currentTimelines(all);
    if (production === undefined || rival !== undefined) return;

    const obsolete = obsoleteTimelines(production, all, { nowMs: world.clock.wallMs(), ageMs: 30_000 });
    for (const { timeline } of obsolete) await deleteTimeline(timeline);
  },
};
