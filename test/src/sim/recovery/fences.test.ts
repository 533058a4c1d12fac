/** Tests that the fence of a quorum recovery keeps the old members from serving, and how an operator overrules it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskError, requestRejoin } from "@etcd-ts/server/testing";
import type { Machine } from "../operations/machine.ts";
import { Terminal } from "../operations/terminal.ts";
import { dataDir } from "../operations/volume.ts";
import { addForceFlag, RecoverySite } from "./recovery-site.ts";
import { copyOn, degradedPair, forcedCopy, outdatedImage, pair } from "./witness-site.ts";

const pendingFolder = `${dataDir}/member/pending-fences`;

/** Returns a cluster with a witness, in which `survivor` is stopped and cut off from the `majority`. */
async function partitionedSites({ joins = false, size = 4 } = {}) {
  const { site, leader, follower: survivor } = await RecoverySite.start({ hasWitness: true, size, joins });
  survivor.stop();
  site.isolate(survivor);
  return { site, leader, survivor, majority: site.world.machines.filter((one) => one !== survivor) };
}

/** Returns a stopped pair whose witness was fenced by a recovery on an image of `leader`. The recovered cluster is stopped too. */
async function fencedPair() {
  const cluster = await RecoverySite.start(pair);
  const { site, leader } = cluster;
  const survivor = forcedCopy(site, await outdatedImage(site, leader));
  site.stopAll();
  await site.startAlone(survivor);
  survivor.stop();
  return cluster;
}

function allWait(site: RecoverySite, machines: readonly Machine[], code = "fenced"): Promise<void> {
  return site.until(() => machines.every(({ process }) => process?.waiting?.code === code));
}

function leaderNames({ world }: RecoverySite): string[] {
  return world.leaders.map(({ name }) => name);
}

async function keepData(machines: readonly Machine[]): Promise<void> {
  for (const { volume } of machines) await requestRejoin(volume.disk, { dataDir, keepsData: true });
}

test("a recovery that accepts the loss fences and stops a running witness holder before the survivor serves", async () => {
  const { site, leader, follower } = await degradedPair();
  await site.recover(follower, { acceptsLoss: true });
  await site.startAlone(follower);
  assert.ok(leader.member === undefined);
  await site.waits(leader, "fenced");
});

test("a recovery is refused while the witness shows a running majority, and accepting the loss stops it first", async () => {
  const { site, leader, survivor, majority } = await partitionedSites();
  assert.match((await site.recover(survivor)).plan!.refusal!, /members m\d, m\d, m\d are running/);

  const { flags } = survivor;
  addForceFlag(survivor);
  survivor.start();
  await site.logged(/canceled the quorum recovery.*are running/);
  await site.put(leader, "later");

  survivor.flags = flags;
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  assert.deepEqual(leaderNames(site), [survivor.name]);
  await allWait(site, majority);
});

test("a recovery request is canceled if a majority has started since, although it is cut off", async () => {
  const { site, leader, survivor, majority } = await partitionedSites();
  site.stopAll();
  assert.equal((await site.recover(survivor)).outcome, "scheduled");

  for (const machine of majority) machine.start();
  await site.put(leader, "new");
  await site.pass(1_000);
  survivor.start();
  await site.logged(/canceled the quorum recovery.*are running/);
});

for (const size of [3, 4]) {
  test(`a majority of ${size} voters that returns behind a partition after a recovery elects no leader, and waits for an operator`, async () => {
    const { site, survivor, majority } = await partitionedSites({ size });
    site.stopAll();
    await site.recover(survivor);
    await site.startAlone(survivor);

    site.log.length = 0;
    for (const machine of majority) machine.start();
    await allWait(site, majority);
    assert.doesNotMatch(site.log.join("\n"), /elected leader/);
  });
}

test("a member that has found the fence elects no leader after a restart without access to the witness", async () => {
  const { site, survivor, majority } = await partitionedSites({ size: 3 });
  site.stopAll();
  await site.recover(survivor);
  await site.startAlone(survivor);
  majority[0]!.start();
  await site.pass(3_000);
  majority[0]!.stop({ isPowerCut: true });

  for (const machine of majority) {
    site.world.storage.cutOff.add(machine.host);
    machine.start();
  }
  await site.pass(20_000);
  assert.deepEqual(leaderNames(site), [survivor.name]);
});

test("a recovery is refused if the witness fails while its members are watched", async () => {
  const { site, survivor } = await partitionedSites();
  site.stopAll();
  const { clock, storage } = site.world;
  clock.setTimer(5_000, () => storage.cutOff.add(survivor.host));
  assert.match((await site.recover(survivor)).plan!.refusal!, /failed before it showed/);

  storage.heal();
  clock.setTimer(3_000, () => storage.cutOff.add(survivor.host));
  clock.setTimer(6_000, () => storage.heal());
  assert.equal((await site.recover(survivor)).outcome, "scheduled");
});

test("a survivor that restarts right after its fence still waits for the running holder to stop", async () => {
  const { site, leader, follower } = await degradedPair();
  await site.recover(follower, { acceptsLoss: true });
  follower.start();
  await site.logged(/planned a quorum recovery/);
  await site.pass(200);

  follower.stop();
  await site.startAlone(follower);
  assert.ok(leader.member === undefined);
});

test("members that have kept their data wait if the survivor returns, although its recovery had accepted their loss", async () => {
  const { site, leader, survivor, majority } = await partitionedSites({ joins: true });
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  await allWait(site, majority);
  survivor.stop();
  await keepData(majority);
  await site.put(leader, "kept");

  site.isolate();
  site.world.storage.cutOff.add(survivor.host);
  survivor.start();
  await allWait(site, majority, "generation");
});

for (const state of ["running", "restarted"]) {
  test(`a ${state} survivor waits once the old members have overruled its fence, and can rejoin them`, async () => {
    const { site, leader, survivor, majority } = await partitionedSites({ joins: true });
    await site.recover(survivor, { acceptsLoss: true });
    await site.startAlone(survivor);
    await allWait(site, majority);
    if (state === "restarted") survivor.stop();
    await keepData(majority);
    await site.logged(/automatic action .*replace-witness/);

    if (state === "restarted") site.isolate();
    survivor.start();
    await allWait(site, [survivor], "abandoned");
    await site.put(leader, "kept");

    site.isolate();
    await requestRejoin(survivor.volume.disk, { dataDir, keepsData: false });
    await site.startAll();
    assert.ok(site.has(survivor, "kept"));
  });
}

test("rejoin --keep-data lets an abandoned survivor serve again", async () => {
  const { site, survivor, majority } = await partitionedSites();
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  await allWait(site, majority);
  await keepData(majority);
  await allWait(site, [survivor], "abandoned");

  for (const machine of majority) machine.stop();
  await keepData([survivor]);
  await site.pass(35_000);
  await site.put(survivor, "later");
});

test("a survivor that finds another recovery's fence when the witness returns waits, until an operator keeps it", async () => {
  const { site, leader, follower } = await RecoverySite.start(pair);
  site.stopAll();
  site.isolate(follower);
  site.world.storage.cutOff.add(follower.host);
  for (const survivor of [leader, follower]) {
    await site.recover(survivor);
    await site.startAlone(survivor);
  }

  site.world.storage.heal();
  await allWait(site, [follower]);
  leader.stop();
  await keepData([follower]);
  await site.logged(/fenced the old witness/);
  await site.put(follower, "later");
});

test("followers that find the fence stop a leader that cannot read the witness", async () => {
  const { site, leader, survivor } = await partitionedSites();
  site.world.storage.cutOff.add(leader.host);
  await site.recover(survivor);
  await site.startAlone(survivor);
  assert.deepEqual(leaderNames(site), [survivor.name]);
});

test("a minority that finds the fence keeps running, and joins the recovered cluster by itself when it meets it", async () => {
  const { site, leader, follower } = await RecoverySite.start({ ...pair, joins: true });
  site.stopAll();
  await site.recover(follower);
  await site.startAlone(follower);

  site.isolate(follower);
  leader.start();
  await site.pass(30_000);
  assert.equal(leader.member?.leaderId, 0n);

  site.isolate();
  await site.startAll();
});

test("after rejoin --keep-data, the members serve and replace the fenced witness, so that either may fail", async () => {
  const { site, leader, follower } = await fencedPair();
  const terminal = new Terminal(site.world);

  leader.start();
  await site.pass(10_000);
  assert.match((await terminal.doctor()).findings[0]!.message, /no quorum.*has fenced the witness/);

  follower.start();
  await allWait(site, [leader, follower]);
  assert.match(leader.process!.waiting!.reason, /rejoin --keep-data/);
  await keepData([leader, follower]);
  await site.logged(/automatic action .*replace-witness/);
  await site.pass(5_000);
  assert.equal((await terminal.doctor()).status, "ok");

  follower.stop();
  await site.pass(5_000);
  await site.put(leader, "later");
});

test("a member that was down while the others overruled the fence catches up, instead of waiting", async () => {
  const { site, survivor, majority } = await partitionedSites({ size: 5 });
  const [late, ...early] = majority as [Machine, ...Machine[]];
  site.stopAll();
  await site.recover(survivor);
  await site.startAlone(survivor);
  survivor.stop();

  for (const machine of early) machine.start();
  await allWait(site, early);
  await keepData(early);
  await site.logged(/automatic action .*replace-witness/);

  // Let it find the fence first, and hear from the leader before it can apply the new witness.
  site.isolate(survivor, late);
  late.start();
  await site.pass(5_000);
  late.volume.hang();
  site.isolate(survivor);
  await site.until(() => late.member?.leaderId !== 0n);
  await site.pass(600);
  late.volume.resume();

  await site.pass(20_000);
  await site.put(late, "later");
});

for (const witness of ["reachable", "unreachable"]) {
  test(`rejoin --keep-data does not overrule the fence of a later recovery that found the witness ${witness}`, async () => {
    const { site, leader, follower } = await fencedPair();
    const second = copyOn(site, follower.volume.copy());
    for (const machine of [leader, follower]) machine.start();
    await allWait(site, [leader, follower]);
    site.stopAll();
    await keepData([leader, follower]);

    if (witness === "unreachable") site.world.storage.cutOff.add(second.host);
    await site.recover(second, { acceptsLoss: true });
    await site.startAlone(second);
    site.world.storage.heal();
    await site.pass(20_000);

    site.log.length = 0;
    for (const machine of [leader, follower]) machine.start();
    await allWait(site, [leader, follower]);
    assert.doesNotMatch(site.log.join("\n"), /elected leader/);
  });
}

test("a member whose recovery was canceled after its fence writes a new fence when it is recovered again", async () => {
  const { site, survivor, majority } = await partitionedSites();
  site.stopAll();
  const unchanged = survivor.volume.copy();
  await site.recover(survivor);
  await site.startAlone(survivor);

  // The unchanged data with the survivor's record of its fence is what a crash leaves just before the log is changed.
  const path = `${dataDir}/member/witness-fence`;
  unchanged.disk.place(path, survivor.volume.disk.contents(path));
  survivor.stop();
  survivor.volume = unchanged;
  for (const machine of majority) machine.start();
  await allWait(site, majority);
  site.stopAll();
  await keepData(majority);

  assert.equal((await site.recover(survivor)).outcome, "scheduled");
  await site.startAlone(survivor);
  for (const machine of majority) machine.start();
  await site.pass(5_000);
  await allWait(site, majority);
});

test("a majority that has met the recovered cluster can keep its data in spite of the fence, and take the survivor back", async () => {
  const { site, leader, survivor, majority } = await partitionedSites({ joins: true });
  await site.put(leader, "new");
  site.stopAll();
  await site.recover(survivor);
  site.isolate();
  await site.startAlone(survivor);

  for (const machine of majority) machine.start();
  await allWait(site, majority, "generation");
  survivor.stop();
  await keepData(majority);
  await allWait(site, majority, "fenced");
  await keepData(majority);

  survivor.replaceVolume();
  await site.startAll();
  await site.pass(20_000);
  await site.put(survivor, "later");
  assert.ok(site.has(survivor, "new"));
});

for (const place of ["its own address", "another address"]) {
  test(`after a recovery on an image of a member at ${place}, its real disk can neither lead nor be recovered unnoticed`, async () => {
    const { site, leader, follower } = await RecoverySite.start(pair);
    follower.stop();
    await site.put(leader, "new");
    const image = await outdatedImage(site, leader);
    leader.stop();
    site.isolate(follower);
    follower.start();

    const realDisk = leader.volume;
    const survivor = place === "its own address" ? leader : forcedCopy(site, image);
    survivor.volume = image;
    if (survivor === leader) await site.recover(leader);
    await site.startAlone(survivor);
    survivor.stop();

    leader.replaceVolume(realDisk);
    await site.pass(20_000);
    assert.equal(leader.member!.leaderId, 0n);
    assert.match((await site.recover(leader)).plan!.refusal!, /already recovered on another copy of this member/);
  });
}

for (const restarts of [0, 2]) {
  test(`a witness that was unreachable during a recovery is fenced when it returns, after ${restarts} power cuts`, async () => {
    const { site, leader, follower } = await degradedPair();
    site.world.storage.cutOff.add(follower.host);
    await site.recover(follower);
    await site.startAlone(follower);
    for (let count = 0; count < restarts; count++) {
      follower.stop({ isPowerCut: true });
      await site.startAlone(follower);
    }

    const findings = async () => {
      const { members } = await site.finish(follower.member!.doctor.examine());
      return JSON.stringify(members[0]!.report!.problems);
    };
    assert.match(await findings(), /has not fenced the old witness yet/);

    site.world.storage.heal();
    await site.waits(leader, "fenced");
    assert.doesNotMatch(await findings(), /has not fenced/);
  });
}

test("a survivor fences the witness even if its disk has no room to remember the fence", async () => {
  const { site, leader, follower } = await degradedPair();
  await site.recover(follower, { acceptsLoss: true });

  const { disk } = follower.volume;
  const open = disk.open.bind(disk);
  disk.open = (path, mode) =>
    path.includes("/witness-fence") && mode !== "read"
      ? Promise.reject(new DiskError("ENOSPC", { operation: "open", path }))
      : open(path, mode);
  await site.startAlone(follower);
  await site.waits(leader, "fenced");
  assert.equal(await disk.stat(`${dataDir}/member/witness-fence`), undefined);
});

test("a recovery on an image of a member fences a witness that returns later", async () => {
  const { site, leader } = await degradedPair();
  const image = await outdatedImage(site, leader);
  leader.stop();

  const survivor = forcedCopy(site, image);
  site.world.storage.cutOff.add(survivor.host);
  await site.startAlone(survivor);
  site.world.storage.heal();
  await site.pass(35_000);

  site.isolate(leader);
  leader.start();
  await site.pass(20_000);
  assert.equal(leader.member!.leaderId, 0n);
});

test("--force-new-cluster at a new address fences a witness that returns together with the old majority", async () => {
  const { site, survivor, majority } = await partitionedSites();
  site.stopAll();
  const moved = forcedCopy(site, survivor.volume);
  site.world.storage.cutOff.add(moved.host);
  await site.startAlone(moved);

  for (const machine of majority) machine.start();
  site.world.storage.heal();
  await allWait(site, majority);
});

test("the pending fence of a recovery that never took place is dropped", async () => {
  const { site, leader, follower } = await RecoverySite.start(pair);
  follower.stop();
  const abandoned = forcedCopy(site, follower.volume.copy());
  site.world.storage.cutOff.add(abandoned.host);
  await site.startAlone(abandoned);
  abandoned.stop();

  // These files on the unchanged data are what a crash leaves just before the log is changed.
  const { disk } = follower.volume;
  await disk.mkdir(pendingFolder);
  for (const name of await abandoned.volume.disk.readdir(pendingFolder)) {
    const text = abandoned.volume.textOf(`${pendingFolder}/${name}`).replace('"mayBeDrill":true', '"mayBeDrill":false');
    disk.place(`${pendingFolder}/${name}`, new TextEncoder().encode(text));
  }

  await site.startAll();
  await site.pass(35_000);
  assert.deepEqual(await disk.readdir(pendingFolder), []);
  await site.put(leader, "later");
});
