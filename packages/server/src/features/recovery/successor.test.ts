import assert from "node:assert/strict";
import { test } from "node:test";
import { parseId } from "../../state/membership/index.ts";
import type { Timeline } from "../backup/archive/index.ts";
import { ScriptedArchive } from "../backup/testing/index.ts";
import { findSuccessor } from "./successor.ts";

const peerUrl = "http://own";

/** Returns an archive whose only cluster has taken a write, and has stopped. */
async function stoppedCluster() {
  const archive = new ScriptedArchive();
  const own = await archive.begin({ at: 1, peerUrl });
  await archive.write(own, 2);
  await archive.runUntil(own, { at: 3, stops: true });

  const restore = (beginning: { readonly peerUrl: string; readonly beside?: Timeline }) =>
    archive.begin({ at: 10, parent: own, ...beginning });
  const successor = async (clusterId = own.clusterId) => {
    const membership = { members: [{ peerUrls: [peerUrl] }] };
    return findSuccessor({ timeline: own.path, clusterId: parseId(clusterId)!, membership }, await archive.timelines());
  };
  return { archive, own, restore, successor };
}

test("a restore at the member's address is its successor, which differs once a client has written to it", async () => {
  const { archive, restore, successor } = await stoppedCluster();
  assert.equal(await successor(), undefined);

  const restored = await restore({ peerUrl });
  await archive.write(restored, 11, "compaction");
  assert.deepEqual([(await successor())?.timeline, (await successor())?.differs], [restored.path, false]);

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

test("a restore elsewhere is no successor", async () => {
  const { archive, restore, successor } = await stoppedCluster();
  await archive.write(await restore({ peerUrl: "http://other" }), 11);

  assert.equal(await successor(), undefined);
});

test("a drill beside the running cluster is no successor, even with the same peer URL", async () => {
  const { archive, own, restore, successor } = await stoppedCluster();
  await archive.write(await restore({ peerUrl, beside: own }), 11);

  assert.equal(await successor(), undefined);
});

test("a member that was itself restored from a replaced timeline has no successor", async () => {
  const { restore, successor } = await stoppedCluster();
  await restore({ peerUrl });

  assert.equal(await successor("ff"), undefined);
});
