/** Tests that the fence of a quorum recovery keeps the old members from serving. */

import assert from "node:assert/strict";
import { DiskError } from "@etcd-ts/server/testing";
import { dataDir } from "../../host/config-of.ts";
import { addForceFlag, RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import { allWait, degradedPair, forcedCopy, outdatedImage, pair, partitionedSites } from "./witness-site.ts";

function leaderNames({ world }: RecoverySite): string[] {
  return world.leaders.map(({ name }) => name);
}

test("a recovery that accepts the loss fences and stops a running witness holder before the survivor serves", async (seed) => {
  const { site, leader, follower } = await degradedPair(seed);
  await site.recover(follower, { acceptsLoss: true });
  await site.startAlone(follower);
  assert.ok(leader.member === undefined);
  await site.waits(leader, "fenced");
});

test("a recovery is refused while the witness shows a running majority, and accepting the loss stops it first", async (seed) => {
  const { site, leader, survivor, majority } = await partitionedSites(seed);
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

test("a recovery request is canceled if a majority has started since, although it is cut off", async (seed) => {
  const { site, leader, survivor, majority } = await partitionedSites(seed);
  site.stopAll();
  assert.equal((await site.recover(survivor)).outcome, "scheduled");

  for (const machine of majority) machine.start();
  await site.put(leader, "new");
  await site.pass(1_000);
  survivor.start();
  await site.logged(/canceled the quorum recovery.*are running/);
});

test("a recovery is canceled if the other member takes the witness between the consultation and the fence", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const { world } = site;
  site.stopAll();
  site.isolate(follower);
  assert.equal((await site.recover(follower)).outcome, "scheduled");

  // The survivor sees the witness as it is now, until it has planned the recovery.
  world.storage.mountCopy(follower.host);
  world.print = (line) => {
    site.log.push(line);
    if (line.includes("planned a quorum recovery")) world.storage.unmountCopies();
  };
  leader.start();
  await site.put(leader, "new");

  follower.start();
  await site.logged(/canceled the quorum recovery.*another member is using the witness/);
  await site.put(leader, "later");
  assert.deepEqual(leaderNames(site), [leader.name]);
});

for (const size of [3, 4]) {
  test(`a majority of ${size} voters that returns behind a partition after a recovery elects no leader, and waits for an operator`, async (seed) => {
    const { site, survivor, majority } = await partitionedSites(seed, { size });
    site.stopAll();
    await site.recover(survivor);
    await site.startAlone(survivor);

    site.log.length = 0;
    for (const machine of majority) machine.start();
    await allWait(site, majority);
    assert.doesNotMatch(site.log.join("\n"), /elected leader/);
  });
}

test("a member that has found the fence elects no leader after a restart without access to the witness", async (seed) => {
  const { site, survivor, majority } = await partitionedSites(seed, { size: 3 });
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

test("a recovery is refused if the witness fails while its members are watched", async (seed) => {
  const { site, survivor } = await partitionedSites(seed);
  site.stopAll();
  const { clock, storage } = site.world;
  clock.setTimer(5_000, () => storage.cutOff.add(survivor.host));
  assert.match((await site.recover(survivor)).plan!.refusal!, /failed before it showed/);

  storage.heal();
  clock.setTimer(3_000, () => storage.cutOff.add(survivor.host));
  clock.setTimer(6_000, () => storage.heal());
  assert.equal((await site.recover(survivor)).outcome, "scheduled");
});

test("a survivor that restarts right after its fence still waits for the running holder to stop", async (seed) => {
  const { site, leader, follower } = await degradedPair(seed);
  await site.recover(follower, { acceptsLoss: true });
  follower.start();
  await site.logged(/planned a quorum recovery/);
  await site.pass(200);

  follower.stop();
  await site.startAlone(follower);
  assert.ok(leader.member === undefined);
});

test("followers that find the fence stop a leader that cannot read the witness", async (seed) => {
  const { site, leader, survivor } = await partitionedSites(seed);
  site.world.storage.cutOff.add(leader.host);
  await site.recover(survivor);
  await site.startAlone(survivor);
  assert.deepEqual(leaderNames(site), [survivor.name]);
});

test("a minority that finds the fence keeps running, and joins the recovered cluster by itself when it meets it", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { ...pair, joins: true });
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

for (const place of ["its own address", "another address"]) {
  test(`after a recovery on an image of a member at ${place}, its real disk can neither lead nor be recovered unnoticed`, async (seed) => {
    const { site, leader, follower } = await RecoverySite.start(seed, pair);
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

test("a survivor fences the witness even if its disk has no room to remember the fence", async (seed) => {
  const { site, leader, follower } = await degradedPair(seed);
  await site.recover(follower, { acceptsLoss: true });

  const { disk } = follower.volume;
  const open = disk.open.bind(disk);
  disk.open = (path, mode) =>
    /witness-fence/.test(path) && mode !== "read"
      ? Promise.reject(new DiskError("ENOSPC", { operation: "open", path }))
      : open(path, mode);
  await site.startAlone(follower);
  await site.waits(leader, "fenced");
  assert.equal(await disk.stat(`${dataDir}/member/witness-fence`), undefined);
});
