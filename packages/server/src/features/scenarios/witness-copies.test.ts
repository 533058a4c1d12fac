import assert from "node:assert/strict";
import { test } from "node:test";
import { locateTarget } from "../backup/archive/index.ts";
import { detachFromCluster } from "../backup/index.ts";
import { FakeCluster, MemoryArchive } from "../testing/index.ts";
import { witnessExtension } from "../witness/index.ts";

test("a restored cluster and a replica do not inherit the primary's witness, and an export warns that the witness is left out", async () => {
  const archive = new MemoryArchive();
  const primary = new FakeCluster();
  const schedule = { intervalMs: 100, snapshotIntervalMs: 1_000, retentionMs: 1e9 };
  primary.morePorts = () => ({ backup: { ...schedule, store: archive.connect() } });
  const source = (await primary.found(1)).hosts[0]!.member!;
  const set = async (id: bigint) => {
    await primary.finish(source.cluster.witness!.set({ id, url: "file:///witness" }));
    await primary.until(() => source.backupStatus()!.newestRestorable?.index === source.appliedIndex);
  };
  const warning = () => witnessExtension.export!(source.state.backend).warning;
  assert.equal(warning(), undefined);
  await set(1n);
  assert.match(warning()!, /no witness/);
  // Wait for a checkpoint, so that the archive has the first witness in a checkpoint and the second in a segment.
  const { appliedIndex } = source;
  await primary.until(() => source.backupStatus()!.lastSnapshot!.index >= appliedIndex);
  await set(2n);

  const replay = await archive.restore();
  const { membership } = replay.state;
  assert.equal(membership.witness?.id, 2n);
  detachFromCluster(replay, await locateTarget(archive.connect(), {}));
  membership.reload();
  assert.equal(membership.hadWitness, false);
  replay.close();

  const replica = new FakeCluster();
  replica.morePorts = () => ({ replicaSource: { open: async () => archive.connect(), timeline: undefined } });
  const follower = (await replica.found(2)).hosts[0]!.member!;
  await replica.until(() => follower.extensions.replica.record?.position?.index === source.appliedIndex);
  follower.membership.reload();
  assert.equal(follower.membership.hadWitness, false);
});
