import assert from "node:assert/strict";
import { test } from "node:test";
import { ScriptedArchive, scriptedMs } from "../testing/index.ts";
import { chooseTimeline, earlierStateOf } from "./choose-timeline.ts";
import { openQuestions } from "./production.ts";
import { obsoleteTimelines } from "./prune-timeline.ts";
import type { Timeline } from "./timeline.ts";

/** Returns production, and a second cluster that was restored beside it at minute 10 and has written at minute 11. */
async function withSecondCluster() {
  const archive = new ScriptedArchive();
  const first = await archive.begin({ at: 0 });
  await archive.write(first, 1);
  const second = await archive.begin({ at: 10, parent: first, beside: first, peerUrl: "http://second" });
  await archive.write(second, 11);
  return { archive, first, second };
}

async function expectLater(archive: ScriptedArchive, expected: Timeline[], peerUrl = "http://other"): Promise<void> {
  const all = await archive.timelines();
  const found = openQuestions(chooseTimeline(all, undefined), all, { peerUrls: [peerUrl] });
  assert.deepEqual(
    found.map(({ timeline }) => timeline.path),
    expected.map(({ path }) => path),
  );
}

test("a drill beside a running production has no later writes, even if it runs on and takes a snapshot", async () => {
  const { archive, first, second } = await withSecondCluster();
  await archive.runUntil(first, { at: 20 });
  await archive.write(second, 30, "clusterMemberAttrSet");
  await archive.snapshot(second, { at: 40 });
  await expectLater(archive, []);
});

for (const field of ["put", "authUserAdd", "leaseGrant"] as const)
  test(`a ${field} after production has stopped is a later write`, async () => {
    const { archive, first, second } = await withSecondCluster();
    await archive.runUntil(first, { at: 20, stops: true });
    await archive.write(second, 20.1, field);
    await expectLater(archive, [second]);
  });

test("after a crash, production may have run until its next heartbeat was overdue", async () => {
  const { archive, first, second } = await withSecondCluster();
  await archive.runUntil(first, { at: 20 });
  await archive.write(second, 21);
  await expectLater(archive, []);

  await archive.write(second, 22);
  await expectLater(archive, [second]);
});

test("a cluster that ran on at the asking member's address was no drill, whenever it wrote", async () => {
  const { archive, first, second } = await withSecondCluster();
  await archive.runUntil(first, { at: 20, stops: true });
  await archive.runUntil(second, { at: 30 });
  await expectLater(archive, []);
  await expectLater(archive, [second], "http://second");
});

test("writes are known without the key, and entries that no heartbeat describes count as writes", async () => {
  const { archive, first, second } = await withSecondCluster();
  await archive.runUntil(first, { at: 20 });
  await archive.write(second, 30, "leaseRevoke");
  archive.store.readKeys = () => ["another key"];
  await archive.store.reloadKeys();
  await expectLater(archive, []);

  await archive.snapshot(second, { at: 40, index: 99 });
  await expectLater(archive, [second]);
});

test("a replica that was promoted beside its running primary was no drill", async () => {
  const archive = new ScriptedArchive();
  const primary = await archive.begin({ at: 0 });
  const promoted = await archive.begin({ at: 10, parent: primary, beside: primary, reason: "promotion" });
  await archive.write(promoted, 11);
  await archive.runUntil(primary, { at: 20 });
  await expectLater(archive, [promoted]);
});

test("set-default gives up only the writes that exist", async () => {
  const { archive, first, second } = await withSecondCluster();
  await archive.runUntil(first, { at: 20 });
  await archive.write(second, 30);
  await archive.choose(first);
  await expectLater(archive, []);

  await archive.write(second, 40);
  await expectLater(archive, [second]);
});

test("a replaced cluster that runs again and writes has later writes", async () => {
  const archive = new ScriptedArchive();
  const original = await archive.begin({ at: 0 });
  await archive.write(original, 1);
  const restored = await archive.begin({ at: 10, parent: original });
  await archive.choose(restored);
  await archive.runUntil(restored, { at: 11, stops: true });
  await archive.write(original, 12, "clusterMemberAttrSet");
  await expectLater(archive, []);

  await archive.write(original, 13);
  await expectLater(archive, [original]);
});

test("the writes of a replaced cluster stay later writes when its successor is restored in turn", async () => {
  const archive = new ScriptedArchive();
  const original = await archive.begin({ at: 0 });
  const restored = await archive.begin({ at: 10, parent: original });
  await archive.choose(restored);
  await archive.runUntil(restored, { at: 11, stops: true });
  await archive.write(original, 13);
  await archive.begin({ at: 20, parent: restored });
  await expectLater(archive, [original]);
});

test("an open question stays open after the old default has been restored and runs", async () => {
  const { archive, first, second } = await withSecondCluster();
  await archive.runUntil(first, { at: 20 });
  await archive.write(second, 30);
  const restored = await archive.begin({ at: 40, parent: first });
  await archive.write(restored, 50);
  await expectLater(archive, [second]);
});

test("a restore to an earlier timeline gives up its successor, and the drills beside that count no more than before", async () => {
  const archive = new ScriptedArchive();
  const oldest = await archive.begin({ at: 0 });
  await archive.write(oldest, 1);
  const middle = await archive.begin({ at: 10, parent: oldest });
  const drill = await archive.begin({ at: 20, parent: middle, beside: middle });
  await archive.write(drill, 21);
  await archive.write(middle, 30);
  await archive.begin({ at: 40, parent: oldest });
  await expectLater(archive, []);
});

test("timelines that were lost before their first snapshot are restored from where they began", async () => {
  const archive = new ScriptedArchive();
  const original = await archive.begin({ at: 0 });
  await archive.write(original, 1);
  const lost = await archive.begin({ at: 10, parent: original, hasSnapshot: false });
  const all = await archive.timelines();

  assert.deepEqual(earlierStateOf(await archive.overviewOf(lost), all), { timeline: original.path, toIndex: 2 });
  assert.equal(earlierStateOf(await archive.overviewOf(original), all), undefined);

  const overview = await archive.overviewOf(lost);
  const withDeletedSnapshot = { ...overview, heartbeat: { ...overview.heartbeat!, checkpoints: "1@5 1@5" } };
  assert.equal(earlierStateOf(withDeletedSnapshot, all), undefined);
});

test("members at a moved cluster's address must ask about its writes, even if the retired one has run since", async () => {
  const { archive, first, second } = await withSecondCluster();
  await archive.runUntil(first, { at: 30, stops: true });
  await expectLater(archive, []);
  await expectLater(archive, [second], "http://second");
});

test("prune keeps an undecided promotion, and the timelines that continue it", async () => {
  const archive = new ScriptedArchive();
  const primary = await archive.begin({ at: 0 });
  const promoted = await archive.begin({ at: 10, parent: primary, beside: primary, reason: "promotion" });
  await archive.begin({ at: 11, parent: promoted, beside: primary, reason: "key change" });
  await archive.runUntil(primary, { at: 60 });

  const all = await archive.timelines();
  assert.deepEqual(obsoleteTimelines(chooseTimeline(all, undefined), all, { nowMs: scriptedMs(60), ageMs: 1 }), []);
});
