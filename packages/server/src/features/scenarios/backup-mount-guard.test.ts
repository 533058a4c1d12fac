import assert from "node:assert/strict";
import { test } from "node:test";
import { waitMs } from "../../lib/wait.ts";
import { formatId } from "../../state/membership/index.ts";
import { FakeCluster, MemoryArchive } from "../testing/index.ts";

/** Starts two members, and waits until they have backed up to a file share. */
async function setUp() {
  const archive = new MemoryArchive();
  const share = { url: "file:///share", pinFolder: (name: string) => `/share/${name}` };
  const schedule = { intervalMs: 100, snapshotIntervalMs: 1e9, retentionMs: 1e9 };
  const cluster = new FakeCluster();
  cluster.morePorts = () => ({ backup: { ...schedule, store: Object.assign(archive.connect(), share) } });

  const errorsAfter = async (ms: number) => {
    await cluster.finish(waitMs(cluster.clock, ms));
    return cluster.hosts.flatMap(({ member }) => member!.backupStatus()!.error ?? []);
  };
  const restart = async () => {
    for (const host of cluster.hosts) await cluster.kill(host);
    for (const host of cluster.hosts) await cluster.run(host);
  };

  await cluster.found(2);
  assert.deepEqual(await errorsAfter(3_000), []);
  return { archive, share, cluster, errorsAfter, restart };
}

for (const when of ["while the members run", "when the members start"]) {
  test(`if the backup's file share is unmounted ${when}, the backup writes nothing and fails until it is mounted`, async () => {
    const { archive, errorsAfter, restart } = await setUp();
    const mounted = new Map(archive.objects);
    archive.objects.clear();
    if (when === "when the members start") await restart();

    const errors = await errorsAfter(15_000);
    assert.equal(errors.filter((error) => error.includes("check that the share is mounted")).length, 2);
    assert.equal(archive.objects.size, 0);

    for (const [name, bytes] of mounted) archive.objects.set(name, bytes);
    assert.deepEqual(await errorsAfter(5_000), []);
    await archive.verify();
  });
}

test("a lost backup archive on a file share is rebuilt once the operator creates the folder that the error names", async () => {
  const { archive, cluster, errorsAfter } = await setUp();
  const folder = formatId(cluster.leader!.member!.clusterId);
  archive.objects.clear();
  assert.ok((await errorsAfter(1_000))[0]!.endsWith(`create the folder /share/${folder}`));

  archive.objects.set(`${folder}/empty`, new Uint8Array(0));
  assert.deepEqual(await errorsAfter(3_000), []);
  await archive.verify();
});

test("a new backup URL starts a new archive", async () => {
  const { archive, share, errorsAfter, restart } = await setUp();
  archive.objects.clear();
  share.url = "file:///other";
  await restart();

  assert.deepEqual(await errorsAfter(10_000), []);
  await archive.verify();
});
