/** Tests recoveries during which the witness is unreachable, so that it must be fenced later. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Machine } from "../operations/machine.ts";
import { dataDir } from "../operations/volume.ts";
import { RecoverySite } from "./recovery-site.ts";
import { allWait, degradedPair, forcedCopy, keepData, outdatedImage, pair, partitionedSites } from "./witness-site.ts";

const pendingFolder = `${dataDir}/member/pending-fences`;

test("a recovered cluster that has grown reports another recovery's fence as critical", async () => {
  const { site, survivor, majority } = await partitionedSites({ joins: true, size: 3 });
  const [rival, joiner] = majority as [Machine, Machine];
  site.stopAll();
  site.isolate(rival);
  site.world.storage.cutOff.add(survivor.host);
  for (const machine of [rival, survivor]) {
    await site.recover(machine);
    await site.startAlone(machine);
  }
  joiner.replaceVolume();
  await site.until(() => survivor.member?.membership.voters.length === 2);

  site.world.storage.heal();
  await site.pass(20_000);
  const { members } = await site.finish(survivor.member!.doctor.examine());
  const problems = members.flatMap(({ report }) => report?.problems ?? []).filter(({ isCritical }) => isCritical);
  assert.match(problems[0]!.message, /two recovered clusters may be serving/);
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
