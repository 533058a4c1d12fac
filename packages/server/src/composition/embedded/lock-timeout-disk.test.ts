import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { NodeDisk } from "../../adapters/index.ts";
import { EmbeddedWorld, startEmbedded } from "./start-embedded.ts";

// Not a unit test: members use a real directory.

test("an embedded member waits for a locked data directory, up to a timeout", async (t) => {
  const dataDir = await mkdtemp(join(tmpdir(), "etcd-busy-"));
  const world = new EmbeddedWorld();
  t.after(() => world.clock.end());
  t.after(() => rm(dataDir, { recursive: true }));
  const startAndTimeOut = () => startEmbedded(world, { dataDir, warn: () => world.clock.leap(10_000) });
  const busy = /data directory ".*etcd-busy-.*" is in use by another server/;

  const first = await startEmbedded(world, { dataDir });
  await assert.rejects(startAndTimeOut(), busy);

  const second = await startEmbedded(world, { dataDir, warn: () => void first.stop() });
  await second.stop();

  // Imitate a running Go etcd, which locks only its WAL segment and not the data directory.
  const wal = join(dataDir, "member/wal");
  const segment = await new NodeDisk().open(
    join(wal, (await readdir(wal)).find((name) => name.endsWith(".wal"))!),
    "write",
  );
  assert.ok(segment.tryLock());
  await assert.rejects(startAndTimeOut(), busy);
  await segment.close();
});
