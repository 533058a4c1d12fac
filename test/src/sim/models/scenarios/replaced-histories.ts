/** Tests that every kind of recovery replaces the old history alike, and `--bootstrap-from-backup`. */
import assert from "node:assert/strict";
import { locateTarget, makeDefault, standingOf } from "@etcd-ts/server/testing";
import { backupUrl } from "../../cluster/shared-storage.ts";
import { Machine } from "../operations/machine.ts";
import { runRecover } from "../operations/recover-tool.ts";
import { returnAfterRecovery, type Source } from "../operations/recovery-incidents.ts";
import { Terminal } from "../operations/terminal.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";

const sequences: Source[][] = [
  ["this", "backup"],
  ["backup", "backup"],
  ["snapshot", "snapshot"],
  ["snapshot", "this"],
];
for (const [at, sources] of sequences.entries()) {
  test(`a majority that returns after recoveries from ${sources.join(" and ")} displaces nothing`, async (seed) => {
    const { site, follower } = await RecoverySite.start(seed, { hasBackup: true, joins: at % 2 === 0 });
    await returnAfterRecovery(site.world, follower, sources).finally(() => assert.deepEqual(site.world.complaints, []));
    assert.ok(site.world.counts[`recoveries from ${sources[1]} before a return`]);
  });
}

function wipe(site: RecoverySite, { restoresItself = true } = {}): void {
  site.stopAll();
  site.world.restoresItself = restoresItself;
  for (const machine of site.world.machines) machine.replaceVolume();
}

async function expectRestored(site: RecoverySite): Promise<void> {
  await site.pass(60_000);
  await site.startAll();
  for (const machine of site.world.machines) assert.ok(site.has(machine, "old"));
}

function strangerOf({ world }: RecoverySite): Machine {
  const machine: Machine = new Machine(world, {
    name: "other",
    host: world.newHost(),
    flags: () => world.flagsFor([machine]),
  });
  return machine;
}

async function standings({ world }: RecoverySite): Promise<string[]> {
  const all = await world.storage.archive.timelines();
  return all.map((one) => standingOf(one, all));
}

test("empty members all wait while their backup is unreachable, and then restore it, with their witness", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { size: 2, hasBackup: true, hasWitness: true });
  for (const { host } of [leader, follower]) site.world.storage.cutOff.add(host);
  wipe(site);
  for (const machine of [leader, follower]) await site.waits(machine, "backup");
  for (const { process } of [leader, follower]) assert.match(process!.waiting!.reason, /: etcdutl snapshot list \S+/);

  site.world.storage.heal();
  await expectRestored(site);
  await site.until(() => site.world.leaders[0]?.member?.cluster.witness?.role === "released");
});

test("a restored cluster reports when it began, and how old its data was", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  assert.equal(leader.member!.backupStatus()!.restore, undefined);
  await site.finish(leader.shutDown());
  wipe(site);
  await expectRestored(site);

  const { startMs, dataMs } = leader.member!.backupStatus()!.restore!;
  assert.ok(startMs! - dataMs! >= 15_000 && startMs! - dataMs! < 60_000, "the members watch the backup for 15 s");
});

test("a restore to a time names the timeline that had the record until the original took it back", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  const store = site.world.storage.archive.connect();
  await site.finish(leader.shutDown());
  wipe(site);
  await expectRestored(site);
  const toTimeMs = site.world.clock.wallMs();
  await site.pass(1_000);
  await site.finish(leader.shutDown());

  const [original, interim] = (await site.world.storage.archive.timelines()).map(({ path }) => path);
  await makeDefault(store, original);
  assert.match((await locateTarget(store, { toTimeMs })).warnings.join(), new RegExp(`pass --timeline ${interim}`));
});

test("recover on a waiting old image restores the backup that its server has, not the one that the image had", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  const { world } = site;
  const image = leader.volume.copy();
  const flagsFor = world.flagsFor.bind(world);
  world.flagsFor = (...args) => flagsFor(...args).map((flag) => flag.replace(backupUrl, `${backupUrl}-moved`));
  await site.finish(leader.shutDown());
  await site.startAlone(leader);
  await site.put(leader, "moved");
  await site.pass(5_000);

  leader.replaceVolume(image);
  await site.waits(leader, "reverted");
  await site.pass(3_000);
  await site.finish(runRecover(world, { machine: leader, keep: "backup" }));
  await site.until(() => leader.member?.serving === true && site.has(leader, "moved"));
});

test("an empty member waits while its backup is damaged, and bootstraps if that is empty", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  const { objects } = site.world.storage.archive;
  await site.finish(leader.shutDown());
  for (const name of objects.keys()) if (name.endsWith(".checkpoint")) objects.delete(name);
  wipe(site);
  await site.logged(/waiting for an operator.*the backup cannot be restored/);

  objects.clear();
  await site.startAll();
  assert.equal(leader.member?.store.currentRevision, 1);
});

test("an empty member waits beside two histories, until one is the default", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  wipe(site, { restoresItself: false });
  await site.put(leader, "other");
  await site.pass(5_000);
  wipe(site);
  await site.logged(/waiting for an operator.*has later writes than its default timeline/);
  assert.match(leader.process!.waiting!.command, /^etcdutl snapshot list \S+$/);

  const all = await site.world.storage.archive.timelines();
  await makeDefault(all[0]!.timeline.store, all[0]!.path);
  await expectRestored(site);
});

test("a second cluster waits beside an idle one with the same backup, even while that restarts", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  site.world.restoresItself = true;
  const second = strangerOf(site);
  second.start();
  await site.logged(/waiting for an operator.*another cluster still writes/);

  await site.finish(leader.shutDown());
  for (let minute = 0; minute < 2; minute++) await site.pass(60_000);
  assert.equal(second.member, undefined);
  assert.deepEqual(await standings(site), ["default"]);
});

test("a practice restore replaces nothing, even when production stops later", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  const machine = strangerOf(site);
  const restore = { name: machine.name, peerUrls: [machine.peerUrl], backupUrl };
  await site.finish(runRecover(site.world, { machine, keep: "backup", restore }));
  await site.startAlone(machine);
  await site.pass(10_000);

  await site.finish(leader.shutDown());
  await site.pass(60_000);
  assert.deepEqual(await standings(site), ["default", "side branch"]);
});

test("a machine that was reverted while its backup was unreachable reports the backup's later writes", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  const image = leader.volume.copy();
  for (const key of "abcdefgh") await site.put(leader, key);
  await site.pass(3_000);
  site.world.storage.cutOff.add(leader.host);
  leader.replaceVolume(image);
  await site.startAll();

  site.world.storage.heal();
  await site.logged(/has later writes, which this cluster lacks, up to revision 10 .*--keep backup --timeline/);
});

for (const isWritten of [false, true])
  test(`once the other side of a partition has stopped, a recovery ${isWritten ? "lacks its writes" : "is the default"}`, async (seed) => {
    const { site, leader, follower, second } = await RecoverySite.start(seed, { hasBackup: true });
    site.isolate(follower);
    await site.recover(follower);
    await site.startAlone(follower);
    if (isWritten) await site.put(leader, "split");
    await site.pass(20_000);
    assert.deepEqual(await standings(site), ["default", "side branch"]);

    for (const machine of [leader, second]) machine.stop();
    for (let minute = 0; minute < 4; minute++) await site.pass(60_000);
    assert.deepEqual(await standings(site), isWritten ? ["default", "side branch"] : ["superseded", "default"]);
  });

test("members report the progress of an automatic restore until they listen, and call for no operator", async (seed) => {
  const { site } = await RecoverySite.start(seed, { hasBackup: true });
  const { machines } = site.world;
  wipe(site);
  for (const machine of machines) machine.start();
  await site.until(() => machines.every(({ process }) => process?.progress?.includes("15 to 90 s")));
  assert.match((await new Terminal(site.world).doctor()).summary, /automatic restore is in progress.*15 to 90 s/);

  await site.pass(60_000);
  assert.ok(machines.every(({ member }) => member === undefined));
  await site.until(() => {
    for (const { process } of machines) assert.equal(process?.progress === undefined, process?.isListening);
    return site.world.isWhole();
  });
  assert.doesNotMatch(site.log.join(), /waiting for an operator/);
});

test("an automatic restore at another address stays the default when the old cluster returns, which reports that", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  await site.finish(leader.shutDown());
  site.world.restoresItself = true;
  await site.startAlone(strangerOf(site));
  await site.pass(10_000);
  assert.deepEqual(await standings(site), ["superseded", "default"]);

  await site.startAlone(leader);
  await site.pass(10_000);
  assert.deepEqual(await standings(site), ["superseded", "default"]);
  assert.match(leader.member!.backupStatus()!.error!, /is not the default/);
});

async function restoreInPlace(site: RecoverySite, machine: Machine, toTimeMs?: number): Promise<void> {
  await site.finish(machine.shutDown());
  await site.finish(runRecover(site.world, { machine, keep: "backup", restore: { toTimeMs } }));
  await site.startAlone(machine);
  await site.pass(10_000);
}

test("a restore to an earlier time can be undone, from the timeline that was production", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  const { clock, storage } = site.world;
  const earlyMs = clock.wallMs();
  await restoreInPlace(site, leader);
  await site.put(leader, "later");
  await site.pass(3_000);
  const toTimeMs = clock.wallMs();
  await restoreInPlace(site, leader, earlyMs);
  assert.ok(!site.has(leader, "later"));

  // `etcdctl rollback` names its cluster.
  const { path } = (await storage.archive.timelines())[1]!.timeline;
  const cluster = { id: leader.member!.clusterId, timeline: undefined };
  for (const target of [{}, { cluster }, { cluster, timeline: path }])
    assert.equal((await locateTarget(storage.archive.connect(), { ...target, toTimeMs })).timeline.path, path);

  await restoreInPlace(site, leader, toTimeMs);
  assert.ok(site.has(leader, "later"));
});

test("a restore to a time uses the timeline that had the record then, although it ran at another address", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  const { clock, storage } = site.world;
  const earlyMs = clock.wallMs();
  await site.finish(leader.shutDown());
  site.world.restoresItself = true;
  const drill = strangerOf(site);
  await site.startAlone(drill);
  await site.pass(10_000);
  const toTimeMs = clock.wallMs();
  await site.finish(drill.shutDown());
  await restoreInPlace(site, leader, earlyMs);

  const [, second, third] = (await storage.archive.timelines()).map(({ path }) => path);
  await makeDefault(storage.archive.connect(), third);
  const plan = await locateTarget(storage.archive.connect(), { toTimeMs });
  assert.equal(plan.timeline.path, second);
  assert.match(plan.warnings.join(), /was production at that time/);
});
