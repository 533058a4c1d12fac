/** Tests that no choice of a history goes on at a revision or a v2 index that clients have seen in another. */

import assert from "node:assert/strict";
import { backupUrl } from "../../cluster/shared-storage.ts";
import type { Machine } from "../operations/machine.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import { allWait, grownRecovery, keepData } from "./witness-site.ts";

/** Returns a function that writes through a machine, and asserts that the write follows all its earlier ones. */
function client(site: RecoverySite): (machine: Machine) => Promise<void> {
  let seen = { revision: 0, index: 0 };
  return async (machine) => {
    await site.put(machine, "counted");
    const { store, v2 } = machine.member!;
    assert.ok(store.currentRevision > seen.revision, `${store.currentRevision} follows ${seen.revision}`);
    assert.ok(v2.index >= seen.index, `the v2 index ${v2.index} follows ${seen.index}`);
    seen = { revision: store.currentRevision, index: v2.index };
  };
}

/** Writes often enough that a history which misses these writes would repeat their revisions. */
async function writeSome(write: (machine: Machine) => Promise<void>, machine: Machine): Promise<void> {
  for (let count = 0; count < 5; count++) await write(machine);
}

for (const acceptsLoss of [false, true]) {
  test(`a recovery that ${acceptsLoss ? "accepts" : "risks"} a loss raises the revision, also if it crashes at once`, async (seed) => {
    const { site, leader, follower } = await RecoverySite.start(seed);
    const write = client(site);
    follower.stop();
    await writeSome(write, leader);
    site.stopAll();

    await site.recover(follower, { acceptsLoss });
    follower.start();
    await site.until(() => follower.member !== undefined);
    follower.crash({ isPowerCut: true });
    await site.until(() => follower.process?.isReady === true);
    await write(follower);
  });
}

test("a recovery that accepts the loss goes on above an earlier one, which it cannot see", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed);
  const write = client(site);
  for (const survivor of [leader, follower]) {
    site.stopAll();
    await site.recover(survivor, { acceptsLoss: survivor === follower });
    await site.startAlone(survivor);
    await site.until(() => survivor.process!.isReady);
    await writeSome(write, survivor);
  }
});

test("a recovery goes on above every timeline of the backup, although the newest has the lowest revisions", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed, { hasBackup: true });
  const write = client(site);
  site.stopAll();
  await site.recover(leader);
  await site.startAlone(leader);
  await site.until(() => leader.process!.isReady);
  await writeSome(write, leader);
  await site.pass(10_000);
  leader.stop();

  second.flags = () => [`--initial-cluster=${second.name}=${second.peerUrl}`, `--backup-url=${backupUrl}`];
  second.replaceVolume();
  await site.put(second, "of a new cluster");
  await site.pass(10_000);
  second.stop();

  await site.recover(follower);
  await site.startAlone(follower);
  await site.until(() => follower.process!.isReady);
  await write(follower);
});

test("a recovery goes on above an earlier one that only the backup shows", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { hasBackup: true });
  const write = client(site);
  for (const survivor of [leader, follower]) {
    site.stopAll();
    await site.recover(survivor);
    await site.startAlone(survivor);
    await site.until(() => survivor.process!.isReady);
    await writeSome(write, survivor);
    await site.pass(5_000);
  }
});

test("old members that keep their data go on above the recovery that they give up", async (seed) => {
  const { site, leader, survivor, majority, recovered } = await grownRecovery(seed);
  const write = client(site);
  await writeSome(write, survivor);

  await keepData(majority);
  await allWait(site, recovered, "abandoned");
  await site.until(() => leader.process!.isReady && leader.member!.writePause === undefined);
  await site.pass(2_000);
  await write(leader);
});

for (const hasUploaded of [true, false]) {
  test(`a second restore goes on above the first, which ${hasUploaded ? "has" : "has not"} uploaded a snapshot`, async (seed) => {
    const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
    const { world } = site;
    const write = client(site);
    world.restoresItself = true;

    for (const isFirst of [true, false]) {
      world.storage.stallsSnapshots = isFirst && !hasUploaded;
      await site.finish(leader.shutDown());
      leader.replaceVolume();
      await site.pass(30_000);
      await writeSome(write, leader);
      await site.pass(3_000);
    }
  });
}

test("a recovery goes on above an earlier one, although the old majority has written to the backup since", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed, { hasBackup: true });
  const write = client(site);
  site.stopAll();
  await site.recover(leader);
  await site.startAlone(leader);
  await writeSome(write, leader);
  await site.pass(5_000);
  leader.stop();

  for (const machine of [follower, second]) machine.start();
  await site.put(follower, "uncounted");
  await site.pass(15_000);
  site.stopAll();

  await site.recover(follower);
  await site.startAlone(follower);
  await site.until(() => follower.process!.isReady);
  await write(follower);
});
