/** Tests the backup and defrag commands that installers run on a data directory, which may still belong to Go etcd. */
import assert from "node:assert/strict";
import { chmodSync, existsSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { bin, endAll, runProgram, ServerProcess, skipWithout } from "../../harness/index.ts";
import { freshDirectory } from "../process/index.ts";

const goEtcd = process.env["ETCD_TS_PEER"] ?? "etcd";

after(endAll);

async function post({ endpoint }: ServerProcess, path: string, body: object): Promise<Record<string, unknown>> {
  const response = await fetch(`http://${endpoint}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  assert.equal(response.status, 200);
  return (await response.json()) as Record<string, unknown>;
}

async function backUp(dataDir: string, backupDir: string): Promise<void> {
  const args = ["backup", "--data-dir", dataDir, "--backup-dir", backupDir];
  const { code, stderr } = await runProgram(bin("etcdctl"), args, { env: { ...process.env, ETCDCTL_API: "2" } });
  assert.equal(code, 0, stderr);
  assert.match(stderr, /after a restore, v3 authentication is disabled/);
}

test("a v2 backup taken during writes contains all keys written before it, and leaves the member's temporary files alone", async (t) => {
  const binary = bin("etcd");
  const server = await ServerProcess.start({ binary, flags: ["--enable-v2", "--snapshot-count=200"] });
  const put = async (key: string) =>
    (await fetch(`http://${server.endpoint}/v2/keys/${key}?value=x`, { method: "PUT" })).text();
  for (let n = 0; n < 210; n++) await put(`early/${n}`);
  const temporary = join(server.dataDir, `member/snap/${"f".repeat(16)}-${"f".repeat(16)}.snap.tmp`);
  writeFileSync(temporary, "");

  const dataDir = freshDirectory(t);
  let isDone = false;
  const keepWriting = async () => {
    while (!isDone) await put("late");
  };
  await Promise.all([keepWriting(), backUp(server.dataDir, dataDir).finally(() => (isDone = true))]);
  assert.ok(existsSync(temporary));
  await server.stop();

  const restored = await ServerProcess.start({ binary, dataDir, flags: ["--enable-v2", "--force-new-cluster"] });
  const listing = await (await fetch(`http://${restored.endpoint}/v2/keys/early`)).text();
  assert.equal(JSON.parse(listing).node.nodes.length, 210);
  await restored.stop();
});

test("etcdutl defrag shrinks the database of a stopped Go etcd member", { skip: skipWithout(goEtcd) }, async (t) => {
  const dataDir = freshDirectory(t);
  const database = join(dataDir, "member/snap/db");
  const defragment = () => runProgram(bin("etcdutl"), ["defrag", "--data-dir", dataDir, "--timeout=1ms"]);

  const first = await ServerProcess.start({ binary: goEtcd, dataDir });
  for (let n = 0; n < 30; n++) await post(first, "kv/put", { key: "YQ==", value: "A".repeat(100_000) });
  await post(first, "kv/compaction", { revision: 31, physical: true });
  const { kvs } = await post(first, "kv/range", { key: "YQ==" });

  await backUp(dataDir, freshDirectory(t));
  assert.match((await defragment()).stderr, /another process uses the data directory/);
  await first.stop();

  chmodSync(database, 0o640);
  const original = statSync(database);
  assert.match((await defragment()).stderr, /finished defragmenting/);
  assert.ok(statSync(database).size < original.size / 10);
  assert.equal(statSync(database).mode, original.mode);
  assert.deepEqual(readdirSync(dataDir), ["member"]);

  const second = await ServerProcess.start({ binary: goEtcd, dataDir, ports: first.ports });
  assert.deepEqual((await post(second, "kv/range", { key: "YQ==" }))["kvs"], kvs);
  await second.stop();
});
