import assert from "node:assert/strict";
import { test } from "node:test";
import { ScriptedArchive, scriptedMs } from "../testing/index.ts";
import { findSuccessor } from "./production.ts";
import { deleteTimeline } from "./prune-timeline.ts";
import type { Timeline } from "./timeline.ts";

const peerUrl = "http://own";

/** Returns an archive whose only cluster has taken a write, and has stopped. */
async function stoppedCluster() {
  const archive = new ScriptedArchive();
  const own = await archive.begin({ at: 1, peerUrl });
  await archive.write(own, 2);
  await archive.runUntil(own, { at: 3, stops: true });

  const restore = (beginning: { readonly peerUrl: string; readonly beside?: Timeline }) =>
    archive.begin({ at: 10, parent: own, ...beginning });
  const successor = async ({ hasMoved = false } = {}) => {
    const data = { path: own.path, parent: undefined, reason: undefined, peerUrls: [peerUrl], nowMs: scriptedMs(20) };
    const found = findSuccessor({ ...data, hasMoved }, await archive.timelines());
    return found && { ...found, timeline: found.successor.path };
  };
  return { archive, own, restore, successor };
}

test("a restore at the member's address is its successor, which differs once a client has written to it", async () => {
  const { archive, restore, successor } = await stoppedCluster();
  assert.equal(await successor(), undefined);

  const restored = await restore({ peerUrl });
  await archive.write(restored, 11, "compaction");
  assert.deepEqual([(await successor())?.timeline, (await successor())?.differs], [restored.path, false]);
  assert.equal((await successor())?.record?.origin, "return");

  await archive.write(restored, 12);
  assert.equal((await successor())?.differs, true);
});

test("a successor differs if it has given up writes of the member's timeline", async () => {
  const { archive, own, restore, successor } = await stoppedCluster();
  const restored = await restore({ peerUrl });
  await archive.write(own, 4);
  await archive.choose(restored);

  assert.equal((await successor())?.differs, true);
});

test("data that was made for other addresses never takes the record back, because it may be a clone's", async () => {
  const { restore, successor } = await stoppedCluster();
  await restore({ peerUrl });

  assert.equal((await successor())?.differs, false);
  assert.equal((await successor({ hasMoved: true }))?.differs, true);
});

test("a restore elsewhere is no successor", async () => {
  const { archive, restore, successor } = await stoppedCluster();
  await archive.write(await restore({ peerUrl: "http://other" }), 11);

  assert.equal(await successor(), undefined);
});

test("a drill that has ended beside the running cluster is no successor, even with the same peer URL", async () => {
  const { archive, own, restore, successor } = await stoppedCluster();
  await archive.write(await restore({ peerUrl, beside: own }), 11);
  await archive.runUntil(own, { at: 12 });

  assert.equal(await successor(), undefined);
});

test("data whose timeline was pruned still has a successor, which differs", async () => {
  const { archive, own, restore, successor } = await stoppedCluster();
  await archive.write(await restore({ peerUrl }), 11);
  await deleteTimeline(own);

  assert.equal((await successor())?.differs, true);
});
