/** Tests machines that return from their own backups, and waits that end once nothing is left to choose. */

import assert from "node:assert/strict";
import { standingOf } from "@etcd-ts/server/testing";
import { dataDir } from "../../host/config-of.ts";
import { Volume } from "../../host/volume.ts";
import type { Machine } from "../operations/machine.ts";
import { type CopyMethod, copyMachine } from "../operations/machine-backups.ts";
import type { Features } from "../operations/operations-world.ts";
import { Terminal } from "../operations/terminal.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import { allWait, copyOn, grownRecovery, outdatedImage, pair } from "./witness-site.ts";

/** Returns stopped machines with their restored disks. Only the last disk has the key `last`, and none has `lost`. */
async function restoredSite(seed: number, method: CopyMethod, features: Partial<Features> = {}) {
  const { site } = await RecoverySite.start(seed, { joins: false, ...features });
  const { world } = site;
  const last = world.machines.at(-1)!;

  const images: Volume[] = [];
  for (const machine of world.machines) {
    if (machine === last) await site.put(last, "last");
    images.push(await copyMachine(world, { machine, method }));
  }
  await site.put(last, "lost");
  await site.pass(features.hasBackup ? 15_000 : 0);

  site.stopAll();
  for (const [at, machine] of world.machines.entries()) machine.volume = images[at]!;
  return { site, machines: world.machines as [Machine, Machine, Machine], last };
}

/** Asserts that a machine's cluster soon uploads to the default timeline, and that a restore gives its last write. */
async function awaitDefaultTimeline(site: RecoverySite, machine: Machine): Promise<void> {
  const { archive } = site.world.storage;
  await site.put(machine, "chosen");
  await site.pass(20_000);

  const all = await archive.timelines();
  const defaults = all.filter((one) => standingOf(one, all) === "default").map(({ timeline }) => timeline.path);
  assert.deepEqual(defaults, [machine.member!.backupStatus()!.timeline]);

  const replay = await archive.restore();
  assert.equal(replay.point.revision - machine.member!.store.currentRevision, 0);
  replay.close();
}

for (const method of ["stopped", "walBeforeMark", "walBeforeStore"] as const) {
  for (const size of [1, 3]) {
    test(`${size} restored machines go on with the newest copy by themselves (${method})`, async (seed) => {
      const { site, machines } = await restoredSite(seed, method, { size });
      await site.startAll();

      await site.put(machines[0], "later");
      assert.ok(site.has(machines[0], "last"));

      // Only a WAL that ends early shows the loss. All members then share one bump.
      const bumps = machines.map(({ member }) => Math.floor(member!.store.compactRevision / 1e9));
      const hasResumed = machines.some(({ member }) => member!.options.terms?.isResumed);
      assert.ok(hasResumed || method !== "walBeforeMark");
      assert.deepEqual(new Set(bumps), new Set([Number(hasResumed)]));
    });
  }
}

test("restored machines wait for the one that may have a newer copy, also across a restart, and then take its data", async (seed) => {
  const { site, machines } = await restoredSite(seed, "walBeforeMark");
  const early = machines.slice(0, 2);
  for (const machine of early) machine.start();
  await allWait(site, early, "reverted");
  for (const machine of early) machine.crash({ isPowerCut: true });
  await site.pass(10_000);

  assert.match(machines[0].process!.waiting!.reason, /once it can compare its data with m2$/);
  assert.equal(machines[0].process!.waiting!.command, "etcdutl recover --data-dir /data");
  await site.startAll();
  assert.ok(site.has(machines[0], "last"));
});

test("members that have gone on elect no leader without the newest copy, even after they restart", async (seed) => {
  const { site, machines, last } = await restoredSite(seed, "walBeforeMark");
  const early = machines.slice(0, 2);
  for (const machine of machines) machine.start();
  await site.until(() => {
    if (last.member !== undefined) site.dropMessages(last);
    for (const machine of early) if (machine.member !== undefined) site.dropMessages(machine);
    return early.every(({ member }) => member !== undefined);
  });

  last.stop();
  for (const machine of early) machine.crash({ isPowerCut: true });
  await site.pass(15_000);
  assert.ok(early.every(({ member }) => member?.leaderId === 0n));

  await site.startAll();
  assert.ok(site.has(machines[0], "last"));
});

test("members whose copies look intact let a waiting member with a newer copy go on first", async (seed) => {
  for (let lateMs = 0; lateMs < 1_000; lateMs += 200) {
    const { site, leader, follower, second } = await RecoverySite.start(seed, { joins: false });
    const early = [follower, second].map((machine) => ({ machine, image: machine.volume.copy() }));
    await site.put(leader, "last");
    const newest = await copyMachine(site.world, { machine: leader, method: "walBeforeMark" });

    site.stopAll();
    leader.replaceVolume(newest);
    await allWait(site, [leader], "reverted");
    await site.pass(lateMs);
    for (const { machine, image } of early) machine.replaceVolume(image);

    await site.startAll();
    assert.ok(site.has(follower, "last"));
  }
});

test("a restored member takes part only in terms in which it cannot have voted", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { joins: false });
  const image = follower.volume.copy();
  await site.put(follower, "new");
  const { term } = leader.member!;

  follower.replaceVolume(image);
  await site.logged(/going on with this data/);
  await site.until(() => follower.member !== undefined);
  assert.ok(follower.member!.term > term);

  await site.startAll();
  assert.ok(site.has(follower, "new"));
  assert.ok(follower.member!.store.currentRevision < 1e9, "nothing was lost");
});

test("if one machine is lost for good, --keep this on one of the two others is enough", async (seed) => {
  const { site, machines } = await restoredSite(seed, "walBeforeMark");
  const [first, second] = machines;
  for (const machine of [first, second]) machine.start();
  await allWait(site, [first, second], "reverted");

  assert.match(await site.choose(first, "this"), /goes on with this data/);
  await site.put(second, "later");
  assert.equal(second.member!.membership.voters.length, 3);
});

test("--keep this on the only machine that is left makes it the only member, without a restart", async (seed) => {
  const { site, last } = await restoredSite(seed, "walBeforeMark");
  last.start();
  await allWait(site, [last], "reverted");
  const { process } = last;

  await site.choose(last, "this");
  await site.put(last, "later");
  assert.ok(site.has(last, "last"));
  assert.equal(last.process, process);
  assert.ok(last.member!.store.compactRevision > 1e9);
});

test("restored machines wait if the backup has more, and doctor lists both histories once", async (seed) => {
  const { site, machines } = await restoredSite(seed, "walBeforeMark", { hasBackup: true });
  for (const machine of machines) machine.start();
  await site.until(() => machines.every(({ process }) => process?.waiting?.reason.endsWith("backup has later writes")));

  const { output } = await new Terminal(site.world).etcdctlAt(machines, ["doctor"]);
  const histories = output.match(/^timeline [^:]*/gm);
  assert.deepEqual(histories, ["timeline on m0, m1, m2", "timeline in the backup"]);
  assert.match(output, /^ {4}# etcdutl recover --data-dir \/data --keep backup/m);
  assert.doesNotMatch(output, /^ {4}etcdutl .*--keep/m);

  await site.choose(machines[0], "this");
  await site.startAll();
  await awaitDefaultTimeline(site, machines[0]);
});

test("--keep cluster sets no data aside before there is a leader to join", async (seed) => {
  const { site, machines } = await restoredSite(seed, "walBeforeMark", { joins: true });
  const [first] = machines;
  first.start();
  await allWait(site, [first], "reverted");

  await site.choose(first, "cluster");
  await site.pass(10_000);
  assert.match(await first.volume.walText(), /old/);
});

test("a restored copy at another address does not take the place of its stopped original", async (seed) => {
  const { site, follower } = await RecoverySite.start(seed, { joins: false });
  const image = await copyMachine(site.world, { machine: follower, method: "walBeforeMark" });
  follower.stop();

  const copy = copyOn(site, image);
  site.world.strangers.push(copy);
  copy.start();
  await allWait(site, [copy], "reverted");
  assert.match(copy.process!.waiting!.reason, /not at its member's address/);

  await site.choose(copy, "copy");
  await site.put(copy, "drill");
  assert.deepEqual(
    copy.member!.membership.members.map(({ peerUrls }) => peerUrls),
    [[copy.peerUrl]],
  );
  await site.startAll();
  assert.ok(!site.has(follower, "drill"));
});

test("a recovery at a new address is canceled while the other members have a leader", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { joins: false });
  await site.recover(follower);
  follower.host = site.world.newHost();
  follower.flags = () => [];
  follower.start();

  await site.logged(/canceled the quorum recovery.*is a leader with a quorum/);
  await site.put(leader, "later");
});

test("the old members go on once the recovered member has been emptied, but not while it is merely down", async (seed) => {
  const { site, leader, follower: survivor, second } = await RecoverySite.start(seed);
  survivor.stop();
  await site.put(leader, "new");
  site.stopAll();
  await site.recover(survivor);
  await site.startAlone(survivor);
  for (const machine of [leader, second]) machine.start();
  await allWait(site, [leader, second], "generation");
  await assert.rejects(site.choose(leader, "this"), /only if the cluster at \S+ is stopped/);

  survivor.stop();
  await site.pass(10_000);
  await allWait(site, [leader, second], "generation");

  survivor.replaceVolume();
  await site.startAll();
  assert.ok(site.has(survivor, "new"));
});

test("a second cluster goes on once every member of the first has been emptied", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed);
  follower.flags = () => [`--initial-cluster=${follower.name}=${follower.peerUrl}`];
  follower.replaceVolume();
  await allWait(site, [follower], "second-cluster");

  second.stop();
  leader.replaceVolume();
  await site.pass(10_000);
  assert.equal(follower.process?.waiting?.code, "second-cluster");

  second.replaceVolume();
  await site.startAll();
});

/** Returns stopped machines that were restored from snapshots of one instant. Only the backup has the key `lost`. */
async function restoredAtOnce(seed: number, size: number, { joins = false } = {}) {
  const { site, leader } = await RecoverySite.start(seed, { joins, size, hasBackup: true });
  const { machines } = site.world;
  const images = machines.map(({ volume }) => volume.copy());
  await site.put(leader, "lost");
  await site.pass(5_000);

  site.stopAll();
  for (const [at, machine] of machines.entries()) machine.volume = images[at]!;
  return { site, machines: machines as [Machine, ...Machine[]] };
}

for (const size of [1, 3]) {
  test(`${size} machines from one instant wait for a backup with more, which one command for each restores`, async (seed) => {
    const { site, machines } = await restoredAtOnce(seed, size);
    const [first, ...others] = machines;
    for (const machine of machines) machine.start();
    await allWait(site, machines, "reverted");
    await site.pass(3_000);
    assert.match(await site.choose(first), /^Choices:\n.* --keep backup$/m);

    await site.choose(first, "backup");
    for (const machine of others) await site.choose(machine, "cluster");
    await site.startAll();
    assert.ok(machines.every((machine) => site.has(machine, "lost")));
    await awaitDefaultTimeline(site, first);
  });
}

test("--keep backup on a second waiting member is refused, also right after the first", async (seed) => {
  const { site, machines } = await restoredAtOnce(seed, 3);
  for (const machine of machines) machine.start();
  await allWait(site, machines, "reverted");
  await site.pass(3_000);

  assert.match(await site.choose(machines[0]), /--keep backup\n.*\n +Choose it on one member/);
  await site.choose(machines[0], "backup");
  await assert.rejects(site.choose(machines[1]!, "backup"), /a cluster serves on m0: join it with --keep cluster/);
});

for (const joins of [true, false]) {
  test(`a second member that has restored the backup waits beside the first, ${joins ? "with" : "without"} --join`, async (seed) => {
    const { site, machines } = await restoredAtOnce(seed, 3, { joins });
    const [first, second] = machines as [Machine, Machine];
    for (const machine of [first, second]) await site.choose(machine, "backup");

    await site.startAlone(first);
    second.start();
    await site.waits(second, "second-cluster");

    await site.choose(second, "cluster");
    await site.until(() => first.member?.membership.voters.length === 2);
    await site.put(first, "later");
    assert.ok(site.has(second, "lost"));
    assert.equal(second.member!.clusterId, first.member!.clusterId);
  });
}

for (const keeps of [
  ["backup", "backup"],
  ["backup", "this"],
  ["this", "backup"],
] as const) {
  test(`--keep ${keeps.join(" and --keep ")} on two stopped members make at most one cluster`, async (seed) => {
    for (const delayMs of [0, 1, 5, 20, 100, 1_000, 10_000]) {
      const { site, machines } = await restoredAtOnce(seed, 3, { joins: false });
      const [first, second] = machines as [Machine, Machine];
      await site.choose(first, keeps[0]);
      await site.choose(second, keeps[1]);

      first.start();
      await site.pass(delayMs);
      second.start();
      await site.pass(30_000);

      const leaders = machines.filter(({ member }) => member !== undefined && member.leaderId === member.memberId);
      assert.ok(leaders.length <= 1, `two members lead if they start ${delayMs} ms apart`);
    }
  });
}

test("restored machines that start one by one elect no leader beside a backup with more, until --keep this", async (seed) => {
  const { site, machines } = await restoredAtOnce(seed, 3);
  for (const machine of machines) {
    machine.start();
    await site.pass(10_000);
  }
  assert.equal(site.world.leaders.length, 0);

  const { output } = await new Terminal(site.world).etcdctlAt(machines, ["doctor"]);
  assert.match(output, /^ {4}etcdutl recover --data-dir \/data --keep backup/m);
  assert.doesNotMatch(output, /^ {4}etcdutl .*--keep this/m);

  await site.choose(machines[1]!, "this");
  await site.startAll();
  await awaitDefaultTimeline(site, machines[0]);
});

test("a majority starts without a command if only one of its members is behind the backup", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed, { joins: false, hasBackup: true });
  follower.stop();
  await site.put(leader, "new");
  await site.pass(5_000);
  site.stopAll();

  follower.start();
  await site.until(() => follower.process?.isListening === true);
  second.start();
  await site.put(follower, "later");
});

test("--keep this for the old members makes their history the default again after a recovery", async (seed) => {
  const { site, leader, survivor, majority, recovered } = await grownRecovery(seed, { hasBackup: true });
  await site.put(survivor, "given up");
  await site.pass(10_000);
  for (const machine of recovered) machine.stop();

  for (const machine of majority) await site.choose(machine, "this");
  await awaitDefaultTimeline(site, leader);
});

for (const isHeld of [false, true]) {
  test(`a restored pair gets its witness back by itself, which was ${isHeld ? "held" : "free"} at the disaster`, async (seed) => {
    const { site, machines, last } = await restoredSite(seed, "stopped", pair);
    const images = machines.map(({ volume }) => volume.copy());
    if (isHeld) {
      await site.startAll();
      await site.pass(30_000);
      last.stop();
      await site.put(machines[0], "alone");
      await site.pass(12_000);
      site.stopAll();
      for (const [at, machine] of machines.entries()) machine.volume = images[at]!;
    }

    await site.startAll();
    await site.pass(30_000);
    assert.equal((await site.finish(last.member!.witness.status())).state, "ready");

    last.stop();
    await site.put(machines[0], "later");
    assert.ok(site.has(machines[0], "last"));
  });
}

test("a restored member does not take over a witness token that another process keeps renewing", async (seed) => {
  const { site, leader: original } = await RecoverySite.start(seed, { size: 1, hasWitness: true, joins: false });
  const copy = copyOn(site, await outdatedImage(site, original));
  copy.start();
  await site.pass(60_000);

  assert.equal(original.member!.witness.report().problem, "");
  assert.match(copy.member!.witness.report().problem, /is a clone or a restored copy/);
});

test("--keep this on a reverted holder of the witness keeps both members and the witness", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  follower.stop();
  await site.put(leader, "new");
  leader.replaceVolume(await outdatedImage(site, leader));
  follower.start();
  await site.waits(leader, "reverted-holder");

  await site.choose(leader, "this");
  await site.startAll();
  await site.pass(30_000);
  assert.equal((await site.finish(leader.member!.witness.status())).state, "ready");
  assert.ok(site.has(follower, "new"));
});

test("after --keep this on the survivor of a pair, the other joins without --join, and they have a witness again", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  for (const machine of [leader, follower]) machine.stop();
  assert.match(await site.choose(follower), /^ {2}on m\d: revision \d+, last write at .* \(this one\)$/m);
  await site.choose(follower, "this");
  await site.startAlone(follower);

  await site.choose(leader, "cluster");
  await site.startAll();
  await site.pass(15_000);
  assert.equal((await site.finish(leader.member!.witness.status())).state, "ready");
});

test("--keep cluster on a new disk replaces a member that has no --join, even if it crashes while it joins", async (seed) => {
  const { site, follower } = await RecoverySite.start(seed, { joins: false });
  follower.stop();
  follower.volume = new Volume(site.world.random);
  await follower.volume.disk.mkdir(dataDir);
  await site.choose(follower, "cluster");

  follower.start();
  await site.logged(/joining a cluster as a learner/);
  follower.crash({ isPowerCut: true });
  await site.startAll();
  assert.ok(site.has(follower, "old"));
});

test("doctor gives the last write of each history, which a restart does not change, and the actions of release 1.2", async (seed) => {
  const { site, leader, follower: survivor, second } = await RecoverySite.start(seed);
  const { clock } = site.world;
  survivor.stop();
  await site.put(leader, "new");
  const writtenMs = clock.wallMs();
  await site.pass(30_000);

  for (const machine of [leader, second]) machine.stop();
  await site.recover(survivor);
  await site.startAlone(survivor);
  await site.put(survivor, "other");
  const otherMs = clock.wallMs();
  for (const machine of [leader, second]) machine.start();
  await allWait(site, [leader, second], "generation");
  await site.pass(3_000);

  // A terminal would let the model's client write while it waits for `doctor`.
  site.world.write = () => {};
  const { histories = [], findings } = await new Terminal(site.world).doctor();
  const ageMs = histories.map(({ isServing, lastWriteMs }) => (isServing ? otherMs : writtenMs) - lastWriteMs);
  assert.deepEqual(
    ageMs.map((ms) => Math.abs(ms) < 1_000),
    [true, true],
  );

  const kinds = findings.flatMap(({ alternatives = [] }) => alternatives.map(({ action }) => action.kind));
  assert.deepEqual(kinds, ["keepData", "keepData"]);
});

test("a survivor that is behind the backup lists that first, and can still restore it after --keep this", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { joins: false, hasBackup: true });
  follower.stop();
  await site.put(leader, "new");
  await site.pass(5_000);
  site.stopAll();

  assert.match(await site.choose(follower), /^Choices:\n.* --keep backup$/m);
  assert.match(await site.choose(follower, "this"), /^Until you start the member, .* --keep backup$/m);
  await site.choose(follower, "backup");
  await site.startAlone(follower);
  assert.ok(site.has(follower, "new"));
});
