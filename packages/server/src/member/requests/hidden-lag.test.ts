import assert from "node:assert/strict";
import { test } from "node:test";
import { BareCluster, trackedPut } from "../testing/index.ts";

const cases = [
  ["is stalled once the leader's window is full", { putCount: 10, isShared: false, isStalled: true }],
  ["is not stalled while it has applied every entry", { putCount: 1, isShared: false, isStalled: false }],
  ["is not stalled if all disks hang", { putCount: 10, isShared: true, isStalled: false }],
] as const;

for (const [title, { putCount, isShared, isStalled }] of cases) {
  test(`a follower whose disk hangs ${title}`, async () => {
    const cluster = await new BareCluster({ raftTuning: { messageBytesMax: 1024, inflightMessagesMax: 4 } }).found(3);
    const leader = cluster.leader!;
    const follower = cluster.hosts.find((host) => host !== leader)!;
    const { applyMonitor, store } = follower.member!;
    for (const host of isShared ? cluster.hosts : [follower]) host.fsyncMs = 8_000;

    for (let step = 0; step < 120; step++) {
      if (step < putCount) trackedPut(leader.member!);
      await cluster.pass(50);
    }
    assert.equal(applyMonitor.isStalled, isStalled);

    for (const host of cluster.hosts) host.fsyncMs = 0;
    await cluster.until(() => !applyMonitor.isStalled && store.currentRevision > 1);
  });
}
