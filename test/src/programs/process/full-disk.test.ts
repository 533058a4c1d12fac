/**
 * Tests a member on a full disk. The disk is a small tmpfs if this process may mount one, and is simulated otherwise.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import { bin, EtcdClient, endAll, makeSmallDisk, runProgram } from "../../harness/index.ts";
import { startMember } from "./start-member.ts";

after(endAll);

const mebibyte = 1024 * 1024;
const valueBytes = 256 * 1024;

/** Puts keys until a put fails. Returns the number of acknowledged puts and the error. */
async function putUntilRefused(client: EtcdClient): Promise<{ acknowledged: number; error: Error }> {
  for (let n = 0; n < 2000; n++) {
    try {
      await client.call("KV.Put", { key: Buffer.from(`k${n}`), value: Buffer.alloc(valueBytes, n % 251) });
    } catch (error) {
      return { acknowledged: n, error: error as Error };
    }
  }
  throw new Error("the disk never filled up");
}

async function countKeys(client: EtcdClient): Promise<number> {
  const range = { key: Buffer.from("k"), rangeEnd: Buffer.from("l"), countOnly: true, serializable: true };
  return Number((await client.call("KV.Range", range)).count);
}

test("on a full disk a member logs the cause and exits, and after a restart with free space it has every acknowledged key", async (t) => {
  const disk = makeSmallDisk(join(tmpdir(), `etcd-small-disk-${process.pid}`), 220 * mebibyte);
  t.after(() => disk.remove());
  disk.fill(140 * mebibyte);
  t.diagnostic(`the disk is ${disk.kind}`);
  const dataDir = join(disk.dir, "data");
  const { etcd, endpoint } = await startMember(dataDir, [], disk.env);
  const client = new EtcdClient(endpoint);
  t.after(() => client.close());
  const { acknowledged, error } = await putUntilRefused(client);
  assert.ok(acknowledged > 10, `${acknowledged} puts`);
  assert.match(error.message, /etcdserver: server stopped|UNAVAILABLE|no space/);
  assert.deepEqual(await etcd.exited, { code: 1, signal: null }, etcd.stderr);
  assert.match(etcd.stderr, /ENOSPC|no space left|MDB_MAP_FULL/i);
  disk.makeRoom();
  const next = await startMember(dataDir, [], disk.env);
  const later = new EtcdClient(next.endpoint);
  t.after(() => later.close());
  assert.ok((await countKeys(later)) >= acknowledged);
  await later.call("KV.Put", { key: Buffer.from("after"), value: Buffer.from("v") });
  await next.etcd.stop();
});

test("a failed write to an embedded server's store calls onFailure, and the process keeps running", async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-failed-store-"));
  t.after(() => rmSync(dataDir, { recursive: true, force: true }));

  // The WAL's next write is below the limit on file sizes, and the store's is above it.
  const service = `
    import { execFileSync } from "node:child_process";
    import { EtcdServer } from ${JSON.stringify(pathToFileURL(join(bin("etcd"), "../../dist/index.js")))};
    const onFailure = (error) => void server.stop().finally(() => console.log(error.message));
    const server = await EtcdServer.start({ dataDir: ${JSON.stringify(dataDir)}, onFailure });
    execFileSync("prlimit", ["--pid", String(process.pid), "--fsize=8192:"]);
    await server.client().put("key", "value");`;
  const { code, stdout, stderr } = await runProgram(process.execPath, ["--input-type=module", "--eval", service]);

  assert.equal(code, 0, stderr);
  assert.match(stdout, /^could not write/);
});
