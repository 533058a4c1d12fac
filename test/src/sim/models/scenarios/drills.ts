/**
 * Tests that a recovery drill on a copy leaves the original cluster alone, and that a real recovery on a copy does not.
 */

import assert from "node:assert/strict";
import { backupUrl, witnessUrl } from "../../cluster/shared-storage.ts";
import { dataDir } from "../../host/config-of.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import { copyOn, degradedPair, forcedCopy, outdatedImage, pair, partitionedSites } from "./witness-site.ts";

for (const state of ["running", "stopped", "unreachable"]) {
  test(`recover --as-copy leaves the witness to a cluster that is ${state}`, async (seed) => {
    const { site, leader, follower } = await RecoverySite.start(seed, pair);
    const drill = copyOn(site, await outdatedImage(site, follower));
    follower.stop();
    if (state === "stopped") leader.stop();
    if (state === "unreachable") site.world.storage.cutOff.add(drill.host);

    const { lines } = await site.recover(drill, { isDrill: true });
    assert.match(lines.join(" "), /this is a drill, so the original cluster keeps it/);
    await site.startAlone(drill);

    site.world.storage.heal();
    await site.pass(35_000);
    leader.start();
    await site.put(leader, "later");
  });
}

test("a drill on a copy of a survivor does not take over its pending fence", async (seed) => {
  const { site, leader, follower } = await degradedPair(seed);
  site.world.storage.cutOff.add(follower.host);
  await site.recover(follower);
  await site.startAlone(follower);
  follower.stop();

  const drill = copyOn(site, follower.volume.copy());
  await site.recover(drill, { isDrill: true });
  await site.startAlone(drill);
  await site.pass(35_000);
  await site.put(leader, "later");
});

test("a drill gives up its copy of the witness token, so that no later start of it can replace the original's", async (seed) => {
  const { site, follower } = await RecoverySite.start(seed, pair);
  const drill = copyOn(site, follower.volume.copy());
  const path = `${dataDir}/member/witness-token`;
  assert.notEqual(await drill.volume.disk.stat(path), undefined);

  await site.recover(drill, { isDrill: true });
  await site.startAlone(drill);
  assert.equal(await drill.volume.disk.stat(path), undefined);
});

test("a drill at the original member's address fails to start, and keeps its request", async (seed) => {
  const { site, follower } = await degradedPair(seed);
  await site.recover(follower, { isDrill: true });
  follower.expectedExits.push({
    name: "drill",
    errorClass: Error,
    message: /cannot start the recovery drill.*peer URL/,
  });
  follower.start();
  await site.until(() => follower.hasExited);

  follower.stop();
  await site.startAlone(copyOn(site, follower.volume));
});

test("a drill with the original cluster's backup URL fails to start, also at a later start", async (seed) => {
  const { site, follower } = await RecoverySite.start(seed, { hasBackup: true });
  site.stopAll();
  const drill = copyOn(site, follower.volume.copy(), [`--backup-url=${backupUrl}`]);
  await site.recover(drill, { isDrill: true });

  drill.expectedExits.push({
    name: "drill",
    errorClass: Error,
    message: /change --backup-url.*--data-dir \/data --cancel/,
  });
  drill.start();
  await site.until(() => drill.hasExited);

  const { flags } = drill;
  drill.stop();
  drill.flags = () => [];
  await site.startAlone(drill);

  drill.stop();
  drill.flags = flags;
  site.log.length = 0;
  drill.start();
  await site.logged(/must not write to the original cluster's backup/);
});

test("without --drill, a recovery on an outdated copy is refused beside a running cluster, and accepting the loss stops that cluster", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const copy = copyOn(site, await outdatedImage(site, follower));
  assert.match((await site.recover(copy)).plan!.refusal!, /outdated copy: for a drill, use .*--as-copy/);

  const { lines } = await site.recover(copy, { acceptsLoss: true });
  assert.match(lines.join(" "), /STOPS that cluster/);
  site.isolate(copy);
  await site.startAlone(copy);
  assert.deepEqual([leader.process?.waiting?.code, follower.process?.waiting?.code], ["fenced", "fenced"]);
});

test("--force-new-cluster on a copy of the witness holder's disk does not stop the original from accepting writes", async (seed) => {
  const { site, leader } = await degradedPair(seed);
  await site.startAlone(forcedCopy(site, leader.volume.copy()));

  await site.pass(20_000);
  await site.put(leader, "later");
});

test("--force-new-cluster on an image of a stopped member does not stop the holder of the witness", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const image = await outdatedImage(site, follower);
  follower.stop();
  await site.put(leader, "new");

  await site.startAlone(forcedCopy(site, image));
  await site.pass(20_000);
  await site.put(leader, "later");
});

test("--force-new-cluster on a current copy of a stopped member does not stop the majority", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { ...pair, size: 4 });
  follower.stop();

  await site.startAlone(forcedCopy(site, follower.volume.copy()));
  await site.pass(20_000);
  await site.put(leader, "later");
});

test("--force-new-cluster on an image leaves the witness to a healthy pair in which the original cannot reach it", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const image = await outdatedImage(site, follower);
  site.world.storage.cutOff.add(follower.host);
  await site.startAlone(forcedCopy(site, image));

  follower.stop();
  await site.put(leader, "later");
});

test("a pending fence does not take the original for stopped because an outage of the store kept it from renewing its token", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const { cutOff } = site.world.storage;
  const drill = forcedCopy(site, await outdatedImage(site, follower));
  cutOff.add(drill.host);
  await site.startAlone(drill);

  // The drill reads the token once. Then the store fails for both, and returns for the drill a moment earlier.
  cutOff.add(follower.host);
  cutOff.delete(drill.host);
  await site.pass(11_000);
  cutOff.add(drill.host);
  await site.pass(20_000);
  cutOff.delete(drill.host);
  await site.pass(11_000);
  cutOff.clear();

  await site.logged(/this recovery is a drill/);
  await site.put(leader, "later");
});

test("--force-new-cluster on an image leaves the witness to the running cluster if it reaches the witness only after a restart", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const drill = forcedCopy(site, await outdatedImage(site, follower));
  site.world.storage.cutOff.add(drill.host);
  await site.startAlone(drill);
  drill.stop();

  site.world.storage.heal();
  await site.startAlone(drill);
  await site.logged(/this recovery is a drill/);
  await site.pass(20_000);
  await site.put(leader, "later");
});

test("a running cluster is still noticed in a witness that it has replaced while a voter was down", async (seed) => {
  const { site, leader, survivor } = await partitionedSites(seed);
  await site.put(leader, "new");
  await site.finish(leader.member!.witness.set(witnessUrl));
  assert.match((await site.recover(survivor)).plan!.refusal!, /are running/);

  await site.startAlone(forcedCopy(site, survivor.volume.copy()));
  await site.pass(20_000);
  await site.put(leader, "later");
});
