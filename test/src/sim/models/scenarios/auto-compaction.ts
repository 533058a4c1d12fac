/** Tests that automatic compaction keeps the history that its retention promises, also across changes of the leader. */

import assert from "node:assert/strict";
import type { Settings } from "../../host/config-of.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";

const retentionMs = 20_000;
const stepMs = 1_000;

async function startWith(seed: number, settings: Settings): Promise<RecoverySite> {
  const { site } = await RecoverySite.start(seed);
  site.stopAll();
  for (const machine of site.world.machines) machine.settings = settings;
  await site.startAll();
  return site;
}

/** Moves the leadership to a random member, after restarting it in half of the cases. */
async function changeLeader(site: RecoverySite): Promise<void> {
  const { world } = site;
  const next = world.pick(world.machines.filter(({ member }) => !member!.isLeader));
  if (world.oneIn(2)) {
    next.stop();
    await site.startAll();
  }
  await site.finish(world.leaders[0]!.member!.cluster.leadership.moveTo(next.member!.memberId));
  await site.until(() => world.isWhole());
}

test("periodic compaction keeps every revision of the retention period, and removes older ones", async (seed) => {
  const site = await startWith(seed, { autoCompaction: { mode: "periodic", retentionMs } });
  const { world } = site;
  const writes = [{ atMs: 0, revision: 2 }];
  const revisionAt = (agoMs: number) =>
    writes.findLast(({ atMs }) => atMs <= world.clock.nowMs() - agoMs)?.revision ?? 0;

  for (let count = 1; count <= 120; count++) {
    const { store } = world.leaders[0]!.member!;
    await site.put(world.leaders[0]!, "key");
    await site.pass(stepMs / 2);
    writes.push({ atMs: world.clock.nowMs() - stepMs, revision: store.currentRevision });

    assert.ok(store.compactRevision <= revisionAt(retentionMs), `${store.compactRevision} is compacted too early`);
    await site.pass(stepMs / 2);
    if (count === 30 || count === 55) await changeLeader(site);
  }

  const { compactRevision } = world.leaders[0]!.member!.store;
  assert.ok(compactRevision >= revisionAt(2.5 * retentionMs), `only ${compactRevision} is compacted`);
});

test("compaction by revision keeps exactly the retained revisions", async (seed) => {
  const site = await startWith(seed, { autoCompaction: { mode: "revision", retentionRevisions: 5 } });
  const { world } = site;
  for (let count = 0; count < 20; count++) await site.put(world.leaders[0]!, "key");
  await changeLeader(site);

  for (let minutes = 0; minutes < 5; minutes++) await site.pass(61_000);
  for (const { member } of world.machines)
    assert.equal(member!.store.compactRevision, member!.store.currentRevision - 5);
});
