/** Tests that bootstrap clusters of real processes with `--initial-root-password-file`. */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  bin,
  type ClusterMember,
  type ClusterOptions,
  eventually,
  ProcessCluster,
  runProgram,
} from "../../harness/index.ts";

const password = "correct horse";

/** Configures, but does not start, a cluster whose members have a root password file and a join token. */
async function plan(t: TestContext, size: number, options: ClusterOptions = {}) {
  const flags = ["--log-level=info", "--bcrypt-cost=4"];
  const cluster = await ProcessCluster.plan(size, { ...options, flags });
  t.after(() => cluster.stop());

  const passwordFile = join(cluster.dir, "password");
  const tokenFile = join(cluster.dir, "token");
  writeFileSync(passwordFile, `\ufeff${password}\r\n`);
  writeFileSync(tokenFile, "token");
  flags.push(`--initial-root-password-file=${passwordFile}`, `--join-token-file=${tokenFile}`);
  return { cluster, passwordFile, flags };
}

function asRoot({ endpoint }: ClusterMember, ...args: string[]) {
  return runProgram(bin("etcdctl"), [`--endpoints=${endpoint}`, `--user=root:${password}`, ...args]);
}

/** Polls a member without a login, and resolves with the statuses of its first responses on v2 and v3. */
function firstStatuses({ clientUrl }: ClusterMember): Promise<number[]> {
  const requests = {
    "/v2/keys/a?value=1": { method: "PUT" },
    "/v3/kv/put": { method: "POST", body: '{"key":"YQ=="}' },
  };
  const poll = ([path, request]: [string, RequestInit]) =>
    eventually("the member responds", async () => (await fetch(clientUrl + path, request)).status, 120_000);
  return Promise.all(Object.entries(requests).map(poll));
}

async function startWhilePolling(cluster: ProcessCluster): Promise<void> {
  const [statuses] = await Promise.all([Promise.all(cluster.members.map(firstStatuses)), cluster.runAll()]);
  for (const ofMember of statuses) assert.deepEqual(ofMember, [401, 400]);
}

test("a cluster with --join and a witness rejects anonymous clients from the start, and a wiped member rejoins", async (t) => {
  const { cluster, flags, passwordFile } = await plan(t, 2, { bootstrapExpect: 2 });
  const witness = join(cluster.dir, "witness");
  mkdirSync(witness);
  flags.push(`--witness-url=file://${witness}`, "--target-voters=3");
  await startWhilePolling(cluster);
  const first = cluster.member("m1");
  await eventually("the witness is ready", async () => {
    assert.match((await asRoot(first, "witness", "status")).stdout, /\bready\b/);
    return true;
  });

  writeFileSync(passwordFile, "rotated");
  const third = await cluster.plan("m3");
  await cluster.run(third);
  await third.process?.kill();
  rmSync(third.dataDir, { recursive: true });
  await cluster.run(third);
  await eventually("root can write with the first password", async () => {
    assert.equal((await asRoot(third, "put", "a", "1")).stdout, "OK\n");
    return true;
  });
});

test("the root password appears in neither the log output nor the WAL, and its file is needed only at the first start", async (t) => {
  const { cluster, passwordFile } = await plan(t, 1);
  const member = cluster.member("m1");
  await startWhilePolling(cluster);
  assert.equal((await asRoot(member, "put", "a", "1")).stdout, "OK\n");
  await member.process?.stop();

  assert.ok(!member.process?.output.includes(password));
  const wal = join(member.dataDir, "member", "wal");
  for (const name of readdirSync(wal)) assert.ok(!readFileSync(join(wal, name)).includes(password), name);

  rmSync(passwordFile);
  await cluster.run(member);
  await member.process?.stop();
  rmSync(member.dataDir, { recursive: true });
  await assert.rejects(cluster.run(member), /cannot use --initial-root-password-file .*ENOENT/);
});

test("a cluster restored from a snapshot without authentication keeps it off, despite --initial-root-password-file", async (t) => {
  const source = await ProcessCluster.start(1);
  t.after(() => source.stop());
  const snapshot = join(source.dir, "snapshot.db");
  await source.member("m1").client.call("KV.Put", { key: Buffer.from("a") });
  await runProgram(bin("etcdctl"), [`--endpoints=${source.endpoints}`, "snapshot", "save", snapshot]);

  const { cluster } = await plan(t, 1);
  const member = cluster.member("m1");
  const { dataDir, peerUrl } = member;
  const identity = ["--name=m1", `--initial-cluster=m1=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  await runProgram(bin("etcdutl"), ["snapshot", "restore", snapshot, `--data-dir=${dataDir}`, ...identity]);
  await cluster.runAll();

  assert.equal((await member.client.call("KV.Range", { key: Buffer.from("a") })).count, "1");
  assert.match(member.process?.output ?? "", /authentication is off/);
});

test("a member with a root password does not serve until its peers, which started without one, enable authentication", async (t) => {
  const { cluster, flags } = await plan(t, 3);
  const own = flags.splice(-2);
  const [first, second, last] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await Promise.all([cluster.run(first), cluster.run(second)]);
  await first.client.call("KV.Put", { key: Buffer.from("a") });

  flags.push(...own);
  const starting = cluster.run(last);
  const statuses = firstStatuses(last);
  await eventually("the member waits", async () => last.process?.output.includes("not serving clients") || undefined);
  for (const line of [
    ["user", "add", `root:${password}`],
    ["auth", "enable"],
  ])
    await runProgram(bin("etcdctl"), [`--endpoints=${first.endpoint}`, ...line]);

  assert.deepEqual(await statuses, [401, 400]);
  await starting;
});
