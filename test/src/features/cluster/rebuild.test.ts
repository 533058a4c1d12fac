/** Tests, with real processes, that a member with a corrupt store exits and that `etcdutl rebuild` repairs it. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { closeSync, existsSync, openSync, readdirSync, readFileSync, rmSync, truncateSync, writeSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { bin, type ClusterMember, ProcessCluster } from "../../harness/index.ts";

const etcdutl = bin("etcdutl");
const rebuild = (dataDir: string, ...flags: string[]) =>
  promisify(execFile)(etcdutl, ["rebuild", "--data-dir", dataDir, ...flags]);
let cluster: ProcessCluster;
let member: ClusterMember;
let other: ClusterMember;

const put = ({ client }: ClusterMember, key: string, value = "") =>
  client.call("KV.Put", { key: Buffer.from(key), value: Buffer.from(value) }, 10_000);
const storeOf = (one: ClusterMember) => join(cluster.dataDirOf(one), "member", "store");

function dataFile(): string {
  const names = readdirSync(storeOf(member), { recursive: true }).map(String);
  return join(storeOf(member), names.find((name) => name.endsWith("data.mdb"))!);
}

function changeBalance(): void {
  const bytes = readFileSync(dataFile());
  const descriptor = openSync(dataFile(), "r+");
  for (let at = bytes.indexOf("balance=100"); at >= 0; at = bytes.indexOf("balance=100", at + 1)) {
    writeSync(descriptor, "balance=900", at);
  }
  closeSync(descriptor);
}

/** Asserts that the member exits and reports `path` as corrupt. Then rebuilds the member and checks its data. */
async function exitsAndIsRebuilt(path: string): Promise<void> {
  const dataDir = cluster.dataDirOf(member);
  assert.deepEqual(await member.process!.exited, { code: 1, signal: null });
  const { output } = member.process!;
  assert.ok(output.includes(`${path} is corrupt`) && output.includes(`etcdutl rebuild --data-dir ${dataDir}`), output);
  await cluster.lead(other);
  await put(other, "while it was down");
  await rebuild(dataDir);
  await cluster.run(member);
  await put(member, "afterwards");
  await cluster.agree();
  assert.equal(existsSync(`${storeOf(member)}.corrupt`), false);
  const { kvs } = await member.client.call("KV.Range", { key: Buffer.from("account"), serializable: true }, 10_000);
  assert.equal(String(kvs[0].value), "balance=100");
  assert.equal((await fetch(`http://127.0.0.1:${member.ports[0]}/v2/keys/old`)).status, 200);
}

before(async () => {
  cluster = await ProcessCluster.start(3, { flags: ["--snapshot-count", "20"] });
  [member, other] = cluster.members as [ClusterMember, ClusterMember];
  await put(other, "account", "balance=100");
  await fetch(`http://127.0.0.1:${other.ports[0]}/v2/keys/old?value=1`, { method: "PUT" });
  for (let count = 0; count < 60; count++) await put(other, `key ${count}`, "x".repeat(3000));
  await cluster.agree();
});
after(() => cluster.stop());

test("etcdutl rebuild rejects the directory of a running member, and a directory that is not a data directory", async () => {
  await assert.rejects(
    rebuild(cluster.dataDirOf(member), "--timeout", "1ms"),
    /another process uses the data directory/,
  );
  await assert.rejects(rebuild(storeOf(member)), /is not a data directory/);
});

test("a member with a corrupt value, a truncated file or no store exits at startup, and etcdutl rebuild repairs it", async () => {
  const removeStore = () => rmSync(storeOf(member), { recursive: true });
  for (const damage of [changeBalance, () => truncateSync(dataFile(), 50_000), removeStore]) {
    await member.process!.stop();
    const path = damage === removeStore ? storeOf(member) : dataFile();
    damage();
    await cluster.spawn(member, "new");
    await exitsAndIsRebuilt(path);
  }
});

test("a running leader that reads a corrupt value exits instead of serving it, and etcdutl rebuild repairs it", async () => {
  await cluster.lead(member);
  changeBalance();
  await assert.rejects(member.client.call("Maintenance.HashKV", {}, 10_000));
  await exitsAndIsRebuilt(dataFile());
});
