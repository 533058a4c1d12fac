import assert from "node:assert/strict";
import { closeSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { EtcdClient, EtcdProcess, endAll } from "../../harness/index.ts";
import { freshDirectory, memberFlags, startMember } from "./start-member.ts";

after(endAll);

const marker = "a value that is easy to find";

/** Writes ten small keys and a large one to a member, stops it, and returns the path of its only WAL segment. */
async function writtenMember(dataDir: string): Promise<string> {
  const { etcd, endpoint } = await startMember(dataDir);
  const client = new EtcdClient(endpoint);
  for (let n = 0; n < 10; n++) await client.call("KV.Put", { key: Buffer.from(`k${n}`), value: Buffer.from(marker) });
  await client.call("KV.Put", { key: Buffer.from("large"), value: Buffer.alloc(8192, 7) });
  client.close();
  await etcd.stop();
  const wal = join(dataDir, "member", "wal");
  const [name = ""] = readdirSync(wal).filter((one) => one.endsWith(".wal"));
  return join(wal, name);
}

async function keyCount(endpoint: string): Promise<number> {
  const client = new EtcdClient(endpoint);
  const all = { key: Buffer.of(0), rangeEnd: Buffer.of(0), countOnly: true };
  const { count } = await client.call("KV.Range", all).finally(() => client.close());
  return Number(count);
}

function overwrite(path: string, at: number, bytes: Uint8Array): void {
  const file = openSync(path, "r+");
  writeSync(file, bytes, 0, bytes.length, at);
  closeSync(file);
}

test("corruption in the middle of the WAL fails the start with the file and offset, and leaves the segment unchanged", async (t) => {
  const dataDir = freshDirectory(t);
  const segment = await writtenMember(dataDir);
  const before = readFileSync(segment);
  overwrite(segment, before.indexOf(marker) + 3, Buffer.from("X"));
  const damaged = readFileSync(segment);
  const etcd = new EtcdProcess(memberFlags(dataDir));
  assert.deepEqual(await etcd.exited, { code: 1, signal: null });
  const error = String(etcd.log.find(({ level }) => level === "error")?.["error"]);
  assert.match(error, /0000000000000000-0000000000000000\.wal at \d+: expected .*, found /);
  assert.deepEqual(readFileSync(segment), damaged);
});

test("a record torn by a crash is truncated and saved in a copy, and earlier data is served", async (t) => {
  const dataDir = freshDirectory(t);
  const segment = await writtenMember(dataDir);
  // Simulate a crash that lost one sector of the last record (an 8 KiB put) and the store's commit.
  const contents = readFileSync(segment);
  const sector = Math.ceil((contents.indexOf(Buffer.alloc(4096, 7)) + 512) / 512) * 512;
  overwrite(segment, sector, Buffer.alloc(512));
  // Remove the file that marks how far the WAL was synced, because a torn record would never have been synced.
  rmSync(join(dataDir, "member", "wal", "synced.tmp"));
  rmSync(join(dataDir, "member", "store"), { recursive: true });
  const { etcd, endpoint } = await startMember(dataDir);
  await etcd.logged("repaired a torn record at the end of the WAL");
  assert.equal(await keyCount(endpoint), 10);
  await etcd.stop();
  assert.ok(readdirSync(join(dataDir, "member", "wal")).some((name) => name.endsWith(".broken")));
});

test("a deleted store is rebuilt at startup if the WAL still has all entries", async (t) => {
  const dataDir = freshDirectory(t);
  await writtenMember(dataDir);
  rmSync(join(dataDir, "member", "store"), { recursive: true });
  const { etcd, endpoint } = await startMember(dataDir);
  assert.equal(await keyCount(endpoint), 11);
  await etcd.stop();
});

test("a member whose store was deleted exits with an error if it has already saved a snapshot", async (t) => {
  const dataDir = freshDirectory(t);
  const flags = ["--snapshot-count", "5"];
  const { etcd, endpoint } = await startMember(dataDir, flags);
  const client = new EtcdClient(endpoint);
  for (let n = 0; n < 30; n++) await client.call("KV.Put", { key: Buffer.from(`k${n}`), value: Buffer.from(marker) });
  client.close();
  await etcd.logged("saved snapshot");
  await etcd.stop();
  rmSync(join(dataDir, "member", "store"), { recursive: true });
  const next = new EtcdProcess(memberFlags(dataDir, flags));
  assert.deepEqual(await next.exited, { code: 1, signal: null });
  const error = String(next.log.find(({ level }) => level === "error")?.["error"]);
  assert.match(error, /the backend is missing, and the snapshot file has the v2 keys only/);
});

test("an invalid file in place of a WAL segment is rejected", async (t) => {
  const dataDir = freshDirectory(t);
  const segment = await writtenMember(dataDir);
  writeFileSync(segment, "not a log at all, only text that somebody put here by mistake");
  const etcd = new EtcdProcess(memberFlags(dataDir));
  assert.deepEqual(await etcd.exited, { code: 1, signal: null });
  assert.match(etcd.stderr, /\.wal at 0: expected /);
});
