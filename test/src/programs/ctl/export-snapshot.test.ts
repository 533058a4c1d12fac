import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { bin, EtcdClient, etcdutl, ServerProcess } from "../../harness/index.ts";

test("etcdutl export --snapshot of a killed member includes the writes that are only in its WAL", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-export-"));
  t.after(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  const dataDir = join(folder, "data");
  const snapshot = join(folder, "saved.db");
  const store = join(dataDir, "member/store");
  const earlier = join(folder, "earlier");
  await (await ServerProcess.start({ binary: bin("etcd"), dataDir })).stop();
  cpSync(store, earlier, { recursive: true });
  const server = await ServerProcess.start({ binary: bin("etcd"), dataDir });
  t.after(() => server.stop());
  const client = new EtcdClient(server.endpoint);
  t.after(() => client.close());
  const { ID } = await client.call("Lease.LeaseGrant", { TTL: 600 });
  for (const key of ["a", "b", "c"]) await client.call("KV.Put", { key: Buffer.from(key), lease: ID });
  await client.call("KV.Compact", { revision: 3 });
  await client.call("KV.Put", { key: Buffer.from("last") });
  await server.kill();
  // Restore the copy of the store from before the writes, so that they are only in the WAL. Otherwise timing would
  // decide whether the store was committed before the kill.
  rmSync(store, { recursive: true });
  cpSync(earlier, store, { recursive: true });

  const save = async (...flags: string[]) => {
    await etcdutl.output("export", "--data-dir", dataDir, "--snapshot", snapshot, ...flags);
    const { stdout, stderr } = await etcdutl.run("snapshot", "status", snapshot, "-w", "json");
    const { revision, totalKey } = JSON.parse(stdout);
    return { revision, totalKey, stderr };
  };
  await assert.rejects(etcdutl.output("export", "--data-dir", dataDir, "--snapshot", "-"), /path of a regular file/);
  assert.deepEqual(await save(), { revision: 5, totalKey: 4, stderr: "" });
  assert.deepEqual(readdirSync(folder).sort(), ["data", "earlier", "saved.db"]);
  rmSync(join(dataDir, "member/wal"), { recursive: true });
  await assert.rejects(save(), /WAL is not in/);
  assert.equal((await save("--skip-wal")).totalKey, 0, "the member's own store is unchanged");
});

test("etcdutl refuses a pipe as a snapshot, without waiting for its writer", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-export-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const pipe = join(folder, "pipe");
  execFileSync("mkfifo", [pipe]);

  await assert.rejects(etcdutl.output("snapshot", "status", pipe), /is a pipe/);
  await assert.rejects(etcdutl.output("snapshot", "restore", pipe, "--data-dir", join(folder, "data")), /is a pipe/);
});
