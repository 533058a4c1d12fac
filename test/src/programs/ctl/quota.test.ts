/** Tests usage, quotas and rate limits on real members, through `etcdctl`, the client library and HTTP. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { EtcdClient, services } from "@etcd-ts/client";
import { PutRequest, RangeRequest, RequestOp, WatchCreateRequest, type WatchRequest } from "@etcd-ts/proto";
import {
  bin,
  type ClusterMember,
  etcdutl,
  eventually,
  inProcessEtcdctl,
  ProcessCluster,
  ServerProcess,
  skipWithout,
} from "../../harness/index.ts";
import { freshDirectory } from "../process/index.ts";

const endpointOf = ({ process }: ClusterMember): string => process!.endpoint;

const ctl = inProcessEtcdctl.with("--command-timeout=20s");

test("top counts the watches of all members; a Go etcd learner blocks new quotas, and catches up only once quotas are deleted", {
  skip: skipWithout("etcd"),
}, async (t) => {
  const cluster = new ProcessCluster();
  t.after(() => cluster.stop());
  for (const name of ["m1", "m2"]) await cluster.plan(name);
  // Use `--compat 3.4`, because the Go etcd on PATH, which joins the cluster later, may be as old as 3.4.
  const flags = ["--compat", "3.4", "--log-level", "warn"];
  await Promise.all(cluster.members.map((member) => cluster.run(member, "new", { flags })));
  const [first, second] = cluster.members.map(endpointOf) as [string, string];
  assert.match(await ctl.at(first).text("quota set a --max-keys 1"), /MAX KEYS/);
  assert.equal(await ctl.at(second).text("put a1 x"), "OK\n");
  assert.match(await ctl.at(second).text("put a2 x"), /quota exceeded: prefix "a" uses 1 of 1 keys/);
  using watcher = new EtcdClient({ endpoints: second });
  const stream = watcher.stream(services.Watch.Watch);
  void stream.send({ createRequest: watchOf("a") });
  await stream.next();
  // Expect two watches: the one that `top` opens on the first member, and the one created above on the second.
  await eventually("top shows both watches", async () =>
    /address │ 127\.0\.0\.1 │.* 2 │/.test(await ctl.at(first).text("top --once")) ? true : undefined,
  );

  const go = await cluster.plan("go");
  await eventually("the learner is added", async () =>
    /added/.test(await ctl.at(first).text(`member add go --learner --peer-urls ${go.peerUrl}`)) ? true : undefined,
  );
  assert.match(await ctl.at(first).text("quota set b --max-keys 1"), /not capable: member \w+ has not connected yet/);
  await cluster.spawn(go, "existing", { binary: "etcd" });
  const leader = (await cluster.leader()).process!;
  await eventually("the leader ignores it", async () => leader.output.includes("cannot enforce quotas") || undefined);
  assert.match(
    await ctl.at(leader.endpoint).text("rate-limit set x --reads 1"),
    /not capable: member .* runs Go etcd 3\./,
  );
  assert.equal(await ctl.at(first).text("quota delete a"), "Quota of a deleted\n");
  const keys = await eventually("it catches up", async () => {
    const found = await ctl.at(endpointOf(go)).text("get a --prefix --consistency s --command-timeout 1s");
    return found.startsWith("a1") ? found : undefined;
  });
  assert.equal(keys, "a1\nx\n");
});

test("only root sets quotas; rate limits apply to gRPC, JSON and v2; both survive a crash and a restore, but not an export", async (t) => {
  const folder = freshDirectory(t);
  const start = async (name: string) => {
    const flags = ["--enable-v2", "--bcrypt-cost", "4"];
    const started = await ServerProcess.start({ binary: bin("etcd"), dataDir: join(folder, name), flags });
    t.after(() => started.stop());
    return started;
  };
  let server = await start("first");
  const as = (user: string, line: string) => ctl.at(server.endpoint).text(`--user ${user}:pw ${line}`);
  const setUp = ["user add root:pw", "user add alice:pw", "role add a", "role grant-permission a readwrite a --prefix"];
  for (const line of [...setUp, "user grant-role root root", "user grant-role alice a", "auth enable"])
    assert.doesNotMatch(await ctl.at(server.endpoint).text(line), /Error/);
  for (const line of ["quota set a --max-keys 9", "rate-limit list", "rate-limit delete default", "usage"])
    assert.equal(await as("alice", line), "Error: etcdserver: permission denied\n");
  assert.match(await as("alice", "usage a"), /total of a/);

  await as("root", "quota set a --max-bytes 2KiB");
  assert.match(await as("alice", "quota list"), /2 KiB/);
  assert.match(await as("root", "quota set a --max-keys 5 -w json"), /"max_bytes":2048,"max_keys":5/);
  assert.match(await as("root", "quota set a --max-keys 0 -w json"), /"max_bytes":2048,"max_keys":0/);
  await as("root", "rate-limit set default --writes 9 --watches 2");
  assert.match(await as("root", "rate-limit set * --writes 0 -w json"), /"writes":0,.*"watches":2/);
  await as("root", "rate-limit set default --read-bytes 1 --watches 1");
  await as("root", `put a ${"x".repeat(2000)}`);
  await checkLimits(server.endpoint);
  for (let read = 0; read < 2; read++) assert.match(await as("root", "get a"), /^a\nx/);
  await as("root", "rate-limit set user:root --read-bytes 1");
  const readV2 = () =>
    fetch(`http://${server.endpoint}/v2/keys/`, { headers: { authorization: `Basic ${btoa("root:pw")}` } });
  assert.equal((await readV2()).status, 200);
  const rejected = await readV2();
  assert.ok(Number(rejected.headers.get("retry-after")) > 1);
  assert.match(`${rejected.status} ${await rejected.text()}`, /^429 \{"errorCode":300,"message":".*user:root.* allows/);

  const rules = async () => (await as("root", "quota list -w json")) + (await as("root", "rate-limit list -w json"));
  const before = await rules();
  assert.match(before, /"used_bytes":2001.*\n.*"default".*"user:root"/);
  await server.kill("SIGKILL");
  server = await start("first");
  assert.equal(await rules(), before);
  const file = join(folder, "saved.db");
  const restored = join(folder, "second");
  await as("root", `snapshot save ${file}`);
  assert.equal((await etcdutl.run("snapshot", "restore", file, "--data-dir", restored)).code, 0);
  server = await start("second");
  assert.equal(await rules(), before);
  assert.match(await as("root", `put ab ${"x".repeat(50)}`), /uses 2001 of 2048 bytes, and the request adds 52/);
  await server.stop();
  const { stderr } = await etcdutl.run("export", "--data-dir", restored);
  assert.match(
    stderr,
    /dropped the quota of prefix "a"\ndropped the rate limit "default"\ndropped the rate limit "user:root"/,
  );
});

test("a range read inside a read-write transaction counts toward the rate limit on read bytes", async (t) => {
  const server = await ServerProcess.start({ binary: bin("etcd") });
  t.after(() => server.stop());
  using client = new EtcdClient({ endpoints: server.endpoint });
  for (let at = 0; at < 8; at++) await client.put(`k${at}`, "x".repeat(1_000_000));
  await client.call(services.Quota.RateLimitSet, { name: "default", readBytes: 10_000 });
  const key = Buffer.from("k");
  const readOrPut = (rangeEnd: string) =>
    client.call(services.KV.Txn, {
      success: [RequestOp.create({ requestRange: RangeRequest.create({ key, rangeEnd: Buffer.from(rangeEnd) }) })],
      failure: [RequestOp.create({ requestPut: PutRequest.create({ key }) })],
    });
  await readOrPut("l");
  await assert.rejects(readOrPut("l"), /allows 10000 read bytes per second/);
  await readOrPut("");
  const { clients } = await client.call(services.Quota.Clients, {});
  assert.ok(clients[0]!.readBytes > 8_000_000);
});

function watchOf(key: string): WatchCreateRequest {
  return WatchCreateRequest.create({ key: new TextEncoder().encode(key) });
}

/**
 * Uses up alice's rate limits on read bytes and watches, and checks that gRPC and JSON requests count toward the same
 * limits.
 */
async function checkLimits(endpoint: string): Promise<void> {
  using alice = new EtcdClient({ endpoints: endpoint, auth: { username: "alice", password: "pw" } });
  await alice.get("a");
  await assert.rejects(alice.get("a"), { code: "resourceExhausted", message: /"default" allows 1 read bytes/ });
  const { token } = await alice.call(services.Auth.Authenticate, { name: "alice", password: "pw" });
  const request = { method: "POST", headers: { authorization: token }, body: '{"key":"YQ=="}' };
  const { status, headers } = await fetch(`http://${endpoint}/v3/kv/range`, request);
  assert.deepEqual([status, Number(headers.get("retry-after")) > 1_000], [429, true]);

  const stream = alice.stream(services.Watch.Watch);
  const reasonOf = async (asked: Partial<WatchRequest>) => {
    void stream.send(asked);
    return (await stream.next()).value?.cancelReason;
  };
  assert.equal(await reasonOf({ createRequest: watchOf("a") }), "");
  assert.match((await reasonOf({ createRequest: watchOf("a") })) ?? "", /ResourceExhausted.* allows 1 open watches/);
  await reasonOf({ cancelRequest: { watchId: 0 } });
  assert.equal(await reasonOf({ createRequest: watchOf("a") }), "");
}
