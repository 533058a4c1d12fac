/** Tests the options that an embedded server refuses, and the compaction of its data directory. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { EtcdServer, type EtcdServerOptions } from "./index.ts";

// Not a unit test: it stores data in LMDB.

test("flags that need a peer in another process are refused with the alternative", async () => {
  const peers = "http://127.0.0.1:1,http://127.0.0.1:2";
  const refused = [{ join: peers }, { "initial-cluster": "m1=http://127.0.0.1:1,m2=http://127.0.0.1:2" }];
  for (const flags of refused) await assert.rejects(EtcdServer.start({ flags }), /use the option postgres/);
  await assert.rejects(EtcdServer.startCluster(3, { flags: { join: peers } }), /use the option postgres/);
});

test("an unset postgres URL is refused, because each instance would get a store of its own", async () => {
  for (const postgres of [undefined, ""])
    await assert.rejects(EtcdServer.start({ postgres }), /postgres must be a URL/);
});

/** Starts a server, and returns whether it begins a compaction after an hour. */
async function compacts(options: EtcdServerOptions): Promise<boolean> {
  const messages: string[] = [];
  await using server = await EtcdServer.start({ ...options, log: ({ message }) => messages.push(message) });

  // An expiring lease makes `advance` wait until the server's earlier timers have run.
  await server.client().put("a", "", { ttlSeconds: 3_600 });
  await server.advance(3_700_000);
  await server.client().put("a", "");
  return messages.includes("starting auto periodic compaction");
}

test("only a data directory that an embedded server created without compaction flags is compacted by default", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "etcd-embedded-"));
  t.after(() => rmSync(dir, { recursive: true }));
  const flags = { "unsafe-no-fsync": true };
  const off = { ...flags, "auto-compaction-retention": 0 };
  const fresh = join(dir, "fresh");
  const existing = join(dir, "existing");

  assert.equal(await compacts({ dataDir: fresh, flags }), true);
  assert.equal(await compacts({ dataDir: fresh, flags }), true);
  assert.equal(await compacts({ dataDir: fresh, flags: off }), false);
  assert.equal(await compacts({ dataDir: existing, flags: off }), false);
  assert.equal(await compacts({ dataDir: existing, flags }), false);
  assert.equal(await compacts({}), false);
});
