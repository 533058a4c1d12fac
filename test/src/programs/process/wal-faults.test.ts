/**
 * Tests how the process exits after a WAL fault. `adapters/os/wal-faults.test.ts` covers a fault in every write, sync
 * and file.
 */
import assert from "node:assert/strict";
import { readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { EtcdClient, EtcdProcess, endAll } from "../../harness/index.ts";
import { freshDirectory, memberFlags, startMember } from "./start-member.ts";

after(endAll);

const segmentIn = (dataDir: string) => join(dataDir, "member/wal/0000000000000000-0000000000000000.wal");
const pair = (text: string) => ({ key: Buffer.from(text), value: Buffer.from(text) });

/** A script for `--require` that fails every fdatasync with EIO while the file `FAIL_WHILE` exists. */
const failingSyncs = `
  const fs = require("node:fs");
  const { fdatasync, fdatasyncSync } = fs;
  const fault = () => fs.existsSync(process.env.FAIL_WHILE) && Object.assign(new Error("EIO: i/o error"), { code: "EIO" });
  fs.fdatasync = (fd, done) => (fault() ? setImmediate(done, fault()) : fdatasync(fd, done));
  fs.fdatasyncSync = (fd) => { if (fault()) throw fault(); fdatasyncSync(fd); };`;

test("a write whose fsync fails is not acknowledged, and the process exits with code 1, naming the file and how to repair it", async (t) => {
  const dir = freshDirectory(t);
  const dataDir = join(dir, "data");
  const script = join(dir, "fail.cjs");
  const trigger = join(dir, "fail");
  writeFileSync(script, failingSyncs);
  const { etcd, endpoint } = await startMember(dataDir, [], {
    NODE_OPTIONS: `--require "${script}"`,
    FAIL_WHILE: trigger,
  });
  const client = new EtcdClient(endpoint);
  t.after(() => client.close());
  await client.call("KV.Put", pair("before"));
  writeFileSync(trigger, "");
  await assert.rejects(client.call("KV.Put", pair("after")));
  assert.deepEqual(await etcd.exited, { code: 1, signal: null });
  assert.ok(etcd.stderr.includes(`writing ${segmentIn(dataDir)} failed`), etcd.stderr);
  assert.match(etcd.stderr, /Check the disk, then restart the member/);
});

test("a truncated WAL fails the start with code 1, naming the file and how to repair it, even if the store is missing", async (t) => {
  const dataDir = freshDirectory(t);
  const { etcd, endpoint } = await startMember(dataDir);
  const client = new EtcdClient(endpoint);
  await client.call("KV.Put", pair("acknowledged")).finally(() => client.close());
  await etcd.stop();
  const segment = segmentIn(dataDir);
  truncateSync(segment, readFileSync(segment).indexOf("acknowledged"));
  rmSync(join(dataDir, "member/store"), { recursive: true });
  const next = new EtcdProcess(memberFlags(dataDir));
  assert.deepEqual(await next.exited, { code: 1, signal: null });
  assert.ok(next.stderr.includes(`${segment} at `), next.stderr);
  assert.match(next.stderr, /etcdctl member remove/);
});
