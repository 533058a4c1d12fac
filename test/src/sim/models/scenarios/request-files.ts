/** Tests the file `recover-quorum`, by which an operator asks a pod for a recovery. */

import assert from "node:assert/strict";
import { dataDir } from "../../host/config-of.ts";
import type { Machine } from "../operations/machine.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";

const path = `${dataDir}/recover-quorum`;

function request({ volume }: Machine, choice: string): void {
  volume.disk.place(path, new TextEncoder().encode(choice));
}

/** Returns a stopped cluster whose `follower` lacks the key `new`. */
async function laggingFollower(seed: number) {
  const cluster = await RecoverySite.start(seed);
  const { site, leader, follower } = cluster;
  follower.stop();
  await site.put(leader, "new");
  await site.pass(1_000);
  site.stopAll();
  return cluster;
}

for (const choice of ["", "this\n", "accept-data-loss"]) {
  test(`the file with ${JSON.stringify(choice)} recovers once, and only an accepted loss discards the others' writes`, async (seed) => {
    const { site, leader, follower } = await laggingFollower(seed);
    request(follower, choice);
    await site.startAlone(follower);
    assert.equal(await follower.volume.disk.stat(path), undefined);

    leader.start();
    if (choice !== "accept-data-loss") return await site.waits(leader, "generation");
    await site.startAll();
    site.stopAll();
    await site.startAll();
    assert.equal(follower.member!.membership.generations.length, 1);
  });
}

for (const { what, choice, ageMs } of [
  { what: "a misspelled choice in the file", choice: "clutser", ageMs: 0 },
  { what: "a file that is a minute older than the log", choice: "", ageMs: 60_000 },
]) {
  test(`${what} recovers nothing`, async (seed) => {
    const { site, follower } = await laggingFollower(seed);
    request(follower, choice);
    follower.volume.modifiedMs.set(path, -ageMs);
    follower.start();
    await site.pass(10_000);

    await site.startAll();
    assert.ok(site.has(follower, "new"));
    assert.deepEqual(follower.member!.membership.generations, []);
  });
}

test("a file that is older than the log only by a shutdown recovers", async (seed) => {
  const { site, follower } = await laggingFollower(seed);
  request(follower, "");
  follower.volume.modifiedMs.set(path, -10_000);
  await site.startAlone(follower);
});

test("a member without a quorum keeps the file until it restarts", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed);
  for (const machine of [follower, second]) machine.stop();
  request(leader, "");
  await site.pass(10_000);

  leader.stop();
  await site.startAlone(leader);
});

test("a power cut at any step does not leave the file behind a recovery that has begun", async (seed) => {
  const { site, follower } = await laggingFollower(seed);
  request(follower, "");
  const image = follower.volume;

  for (let step = 1; step <= 30; step++) {
    follower.volume = image.copy();
    const { disk } = follower.volume;
    disk.cutPowerAt(disk.operationCount + step);
    follower.start();
    await site.until(() => disk.isOff);
    follower.stop({ isPowerCut: true });

    const files = [path, `${dataDir}/member/RECOVER_QUORUM`].map((one) => follower.volume.disk.stat(one));
    assert.ok((await Promise.all(files)).includes(undefined), `both files exist after step ${step}`);
  }
});
