/**
 * Tests the audit log of real processes. `AUDIT_KILLS` sets how often the failover test kills the leader (default 1).
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";
import { EtcdClient, services } from "@etcd-ts/client";
import { EtcdServer } from "@etcd-ts/embedded";
import { quorumProbe, RangeRequest, WatchCreateRequest } from "@etcd-ts/proto";
import {
  bin,
  type ClusterMember,
  eventually,
  inProcessEtcdctl,
  ProcessCluster,
  ServerProcess,
  skipWithout,
} from "../../harness/index.ts";
import { startProxy } from "../proxy/index.ts";
import { runPage } from "./run-page.ts";
import { freshDirectory } from "./start-member.ts";

const binary = bin("etcd");

interface Line extends Record<"user" | "api" | "method" | "result", string> {
  readonly keys?: { readonly op: string; readonly key: string }[];
  readonly revision?: number;
  readonly actor?: string;
}

const textIn = (folder: string) =>
  readdirSync(folder)
    .map((name) => (name.endsWith(".gz") ? gunzipSync : String)(readFileSync(join(folder, name))))
    .join("");
const linesOf = (text: string) =>
  text
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Line);
const summaryOf = ({ user, api, method, keys = [], result }: Line) =>
  [user || "-", api, method.replace(/^.*\./, ""), ...keys.map(({ op, key }) => `${op}:${key}`), result].join(" ");

async function start(t: TestContext, flags: readonly string[]): Promise<ServerProcess> {
  const server = await ServerProcess.start({ binary, flags: ["--bcrypt-cost", "4", ...flags] });
  t.after(() => server.stop());
  return server;
}

test("gRPC, JSON and v2 writes and denied requests are written to the audit log, with the user and without values or passwords", async (t) => {
  const cwd = freshDirectory(t);
  const { endpoint } = await start(t, ["--audit-log", join(cwd, "audit.log"), "--modules"]);
  await runPage("security.md", { cwd, env: { ETCDCTL_ENDPOINTS: endpoint } });
  let seen = 2;
  const newLines = () => {
    const lines = linesOf(textIn(cwd)).slice(seen);
    seen += lines.length;
    return lines.map(summaryOf).filter((line) => !line.endsWith("Authenticate ok"));
  };
  const http = async (method: string, path: string, body: string) => {
    const headers = { "content-type": "application/x-www-form-urlencoded", "x-etcd-dashboard": "1" };
    await (await fetch(`http://${endpoint}${path}`, { method, headers, body })).text();
  };
  await http("POST", "/v3/kv/put", JSON.stringify({ key: btoa('\xff\n"\\'), value: btoa("SECRET") }));
  await http("POST", "/dashboard/api/v3/kv/deleterange", JSON.stringify({ key: btoa("gone") }));
  await http("PUT", "/v2/keys/caf%C3%A9", "value=SECRET");
  await http("PUT", "/v2/keys/caf%C3%A9?prevValue=SECRET2", "value=SECRET");
  await http("POST", "/v2/keys/queue", "value=SECRET");
  await inProcessEtcdctl.at(endpoint).text("get /config/color");
  await inProcessEtcdctl.at(endpoint).text("lease grant 60");
  await http("POST", "/v3/lock/lock", JSON.stringify({ name: btoa("l") }));
  assert.deepEqual(
    newLines().map((line) => line.replace(/(queue|:l)\/\w+/, "$1/N")),
    [
      '- json KV/Put put:\\xff\\x0a"\\\\ ok',
      "- json KV/DeleteRange delete:gone ok",
      "- http PUT /v2/keys put:/café ok",
      "- http PUT /v2/keys put:/café error",
      "- http POST /v2/keys put:/queue/N ok",
      "- grpc Lease/LeaseGrant ok",
      "- json Lock/Lock ok",
      "- json Lock/Lock put:l/N ok",
    ],
  );

  for (const line of ["user add root:SECRET", "user add eve:SECRET", "auth enable"])
    await inProcessEtcdctl.at(endpoint).text(line);
  newLines();
  await inProcessEtcdctl.at(endpoint).text("--user root:SECRET put k SECRET");
  await inProcessEtcdctl.at(endpoint).text("--user eve:SECRET get k");
  await inProcessEtcdctl.at(endpoint).text("--user eve:WRONGSECRET get k");
  await http("PUT", "/v2/keys/k", "value=SECRET");
  const eve = new EtcdClient({ endpoints: endpoint, auth: { username: "eve", password: "SECRET" } });
  using detector = eve.as(undefined);
  await assert.rejects(detector.call(services.KV.Range, RangeRequest.decode(quorumProbe)), /user name is empty/);
  const watch = eve.stream(services.Watch.Watch);
  await watch.send({ createRequest: WatchCreateRequest.create({ key: Buffer.from("k") }) });
  await watch[Symbol.asyncIterator]().next();
  eve.close();
  // A watch response can be sent before its audit line is written.
  await eventually("the watch has a line", async () => /"op":"watch".*\n/.test(textIn(cwd)) || undefined);
  assert.deepEqual(newLines(), [
    "root grpc KV/Put put:k ok",
    "eve grpc KV/Range get:k denied",
    "- grpc Auth/Authenticate denied",
    "- http PUT /v2/keys put:/k denied",
    "eve grpc Watch/Watch watch:k denied",
  ]);
  assert.doesNotMatch(textIn(cwd), new RegExp(`SECRET|${btoa("SECRET")}|"password"|hashed|token`));
  assert.match(
    await inProcessEtcdctl.at(endpoint).text("--user root:SECRET history k --who"),
    /"SECRET"\t\S+Z\troot\t-\t127\.0\.0\.1\n$/,
  );
});

test("history --who finds the audit record of a write whose transaction also reads a large range", async (t) => {
  const { endpoint } = await start(t, ["--audit-log", join(freshDirectory(t), "audit.log")]);
  using client = new EtcdClient({ endpoints: endpoint });
  for (const key of ["big/1", "big/2", "gone"]) await client.put(key, "v".repeat(200_000));
  const post = (success: object[]) =>
    fetch(`http://${endpoint}/v3/kv/txn?encoding=utf8`, { method: "POST", body: JSON.stringify({ success }) });
  const range = { request_range: { key: "big/", range_end: "big0" } };
  await (await post([range, { request_put: { key: "new", value: "v" } }])).text();
  await (await post([{ request_txn: { success: [range, { request_delete_range: { key: "gone" } }] } }])).text();
  for (const key of ["new", "gone"])
    assert.match(await inProcessEtcdctl.at(endpoint).text(`history ${key} --who`), /Z\t-\t-\t127\.0\.0\.1\n$/, key);
});

test("history --who finds the audit record of a transaction that was applied but whose response was too large", async (t) => {
  const { endpoint } = await start(t, ["--audit-log", join(freshDirectory(t), "audit.log"), "--max-txn-ops", "500"]);
  using client = new EtcdClient({ endpoints: endpoint });
  await client.put("big/value", "v".repeat(1_500_000));
  const put = (key: string) => ({ request_put: { key, value: "v" } });
  // The transaction writes into the range both before and after the reads, which forces the server to do the reads
  // while it applies the transaction.
  const ranges = Array.from({ length: 400 }, () => ({ request_range: { key: "big/", range_end: "big0" } }));
  const body = JSON.stringify({ success: [put("big/first"), ...ranges, put("big/last")] });
  const response = await fetch(`http://${endpoint}/v3/kv/txn?encoding=utf8`, { method: "POST", body });
  assert.match(await response.text(), /larger than max; the request was applied: revision 3/);
  for (const key of ["big/first", "big/last"])
    assert.match(await inProcessEtcdctl.at(endpoint).text(`history ${key} --who`), /Z\t-\t-\t127\.0\.0\.1\n$/, key);
});

test("history --who fails if a shown change has no author, unless that change is an expiry", async (t) => {
  const dataDir = freshDirectory(t);
  await using unaudited = await EtcdServer.start({ dataDir });
  await unaudited.client().put("k", "1");
  await unaudited.stop();

  await using server = await EtcdServer.start({ dataDir, listen: true, flags: { "audit-log": join(dataDir, "log") } });
  await server.client().put("k", "2", { ttlSeconds: 60 });
  await server.advance(120_000);

  const etcdctl = inProcessEtcdctl.at(server.urls[0]!);
  const { code, stdout, stderr } = await etcdctl.run("history k --who");
  assert.deepEqual([code, stdout.match(/PUT|DELETE/g)], [1, ["PUT", "PUT", "DELETE"]]);
  assert.match(stderr, /^Error: unknown author of revision 2: no running member has a record/);
  assert.equal((await etcdctl.run("history k --who --limit 2")).code, 0);
});

test("history --who reports a member whose URL leads to another, and then takes no deletion for an expiry", async (t) => {
  const flags = { "audit-log": join(freshDirectory(t), "log") };
  await using cluster = await EtcdServer.startCluster(3, { listen: true, flags });
  const first = cluster.members[0]!;
  const last = cluster.members[2]!;
  await last.stop();
  await using _successor = await EtcdServer.start({ listen: Number(new URL(last.urls[0]!).port), flags });
  await first.client().put("k", "1", { ttlSeconds: 60 });

  const etcdctl = inProcessEtcdctl.at(first.urls[0]!);
  const warned = await etcdctl.run("history k --who");
  assert.match(warned.stderr, /^Warning: .* member m3 \(its client URL \S+ leads to another member\)\n$/);
  assert.equal(warned.code, 0);

  await eventually("the key expires", async () => {
    await cluster.advance(120_000);
    return (await first.client().get("k")) === undefined || undefined;
  });
  const failed = await etcdctl.run("history k --who");
  assert.match(failed.stderr, /Error: unknown author of revision 3: not every member's audit log was searched/);
  assert.equal(failed.code, 1);
});

test("an embedded client's actor is logged and shown as escaped text, and is not a user", async (t) => {
  const folder = freshDirectory(t);
  const flags = { "audit-log": join(folder, "log"), "bcrypt-cost": 4 };
  await using server = await EtcdServer.start({ listen: true, flags, onWarning: assert.fail });
  const forged = 'eve","user":"root\n\t"revision":2,"result":"ok"';
  await server.client({ actor: "ann" }).put("k", "1");
  await server.client({ actor: forged }).put("k", "2");
  await server.client().put("k", "3");
  const headers = { actor: "ann", "grpc-metadata-actor": "ann" };
  const body = JSON.stringify({ key: btoa("k") });
  await (await fetch(`${server.urls[0]}/v3/kv/put`, { method: "POST", headers, body })).text();

  assert.deepEqual(
    linesOf(textIn(folder)).map(({ user, actor }) => [user, actor]),
    ["ann", forged, undefined, undefined].map((actor) => ["", actor]),
  );
  const etcdctl = inProcessEtcdctl.at(server.urls[0]!);
  const rows = (await etcdctl.text("history k --who")).trimEnd().split("\n");
  assert.deepEqual(
    rows.map((row) => row.split("\t").slice(6).join(" ")),
    ["- - local ann", `- - local ${JSON.stringify(forged).slice(1, -1)}`, "- - local", "- - 127.0.0.1"],
  );

  await server.client({ actor: "bob" }).call(services.Lock.Lock, { name: Buffer.from("l") });
  assert.equal(linesOf(textIn(folder)).at(-1)?.actor, "bob");

  for (const line of ["user add root:SECRET", "auth enable"]) await etcdctl.text(line);
  await assert.rejects(server.client({ actor: "root" }).put("k", "4"), /user name is empty/);
  for (const actor of [7, "a".repeat(257)]) assert.throws(() => server.client({ actor } as never), TypeError);
});

test("the audit log can go to standard output, and includes reads with --audit-log-reads", async (t) => {
  const server = await start(t, ["--audit-log", "stdout", "--audit-log-reads"]);
  await inProcessEtcdctl.at(server.endpoint).text("get k");
  await eventually("the line is printed", async () => server.output.includes('[{"op":"get","key":"k"}]') || undefined);
  using client = new EtcdClient({ endpoints: server.endpoint });
  const stream = client.stream(services.KV.RangeStream);
  await stream.send(RangeRequest.create({ key: Buffer.from("streamed") }));
  await eventually("a stream has its key", async () => server.output.includes('"key":"streamed"') || undefined);
  assert.match(await inProcessEtcdctl.at(server.endpoint).text("history k --who"), /--who needs an audit log/);
});

test("every acknowledged write has exactly one audit line, while leaders are killed and files are rotated", async (t) => {
  const folder = freshDirectory(t);
  const cluster = new ProcessCluster({ flags: ["--audit-log-max-size", "1", "--audit-log-max-backups", "0"] });
  t.after(() => cluster.stop());
  const run = (member: ClusterMember) =>
    cluster.run(member, "new", { flags: ["--audit-log", join(folder, `${member.name}.log`)] });
  for (const name of ["m1", "m2", "m3"]) await cluster.plan(name);
  await Promise.all(cluster.members.map(run));
  const acknowledged = new Map<string, number>();
  let next = 0;
  let isDone = false;
  const writers = Array.from({ length: 24 }, async (_, at) => {
    const { client } = cluster.members[at % 3]!;
    while (!isDone) {
      const response = await eventually("a member responds", async () => {
        const attempt = String(next++).padEnd(4_000, ".");
        return { attempt, ...(await client.call("KV.Put", { key: Buffer.from(attempt) }, 2_000)) };
      });
      acknowledged.set(response.attempt, Number(response.header.revision));
    }
  });
  const progress = (count = acknowledged.size + 400) =>
    eventually("writes are acknowledged", async () => acknowledged.size >= count || undefined);
  for (let kills = Number(process.env["AUDIT_KILLS"] ?? 1); kills > 0; kills--) {
    await progress();
    const leader = await cluster.leader();
    await leader.process?.kill("SIGKILL");
    await run(leader);
  }
  await progress();
  isDone = true;
  await Promise.all(writers);

  const revisionsOf = new Map<string, (number | undefined)[]>();
  for (const { keys: [{ key } = { key: "" }] = [], revision } of linesOf(textIn(folder)))
    revisionsOf.set(key, [...(revisionsOf.get(key) ?? []), revision]);
  for (const [key, revision] of acknowledged) assert.deepEqual(revisionsOf.get(key), [revision], key.slice(0, 20));
  assert.ok(readdirSync(folder).length > 3, "files were rotated");
  for (const key of [...acknowledged.keys()].slice(0, 6))
    assert.match(
      await inProcessEtcdctl.at(cluster.endpoints.split(",")[0]!).text(`history ${key} --who`),
      /Z\t-\t-\t127\.0\.0\.1\n$/,
    );
  // `history --who` through the proxy searches the audit logs of all members, whichever member the proxy is connected
  // to.
  const proxy = await startProxy(["--endpoints", cluster.endpoints.split(",")[0]!, "--namespace", "tenant/"]);
  t.after(() => proxy.stop());
  for (const { client } of cluster.members)
    await eventually("a member responds", () => client.call("KV.Put", { key: Buffer.from("tenant/k") }));
  assert.match(await inProcessEtcdctl.at(proxy.endpoint).text("history k --who"), /^(.*Z\t-\t-\t127\.0\.0\.1\n){3,}$/);
  await cluster.members[2]!.process?.kill("SIGKILL");
  await cluster.leader();
  assert.match(
    await inProcessEtcdctl.at(proxy.endpoint).text("history k --who"),
    /Warning: failed to search the audit log of member m3/,
  );
  t.diagnostic(`${acknowledged.size} acknowledged writes`);
});

const logrotate = "/usr/sbin/logrotate";
const withLogrotate = {
  skip: skipWithout(logrotate),
};
for (const recipe of ["create", "nocreate", "copytruncate"])
  test(`logrotate with compress and ${recipe} loses no line, and --who reads old files`, withLogrotate, async (t) => {
    const folder = freshDirectory(t);
    const settings = freshDirectory(t);
    const path = join(folder, "audit.log");
    const config = join(settings, "config");
    writeFileSync(config, `${path} {\n rotate 20\n compress\n ${recipe}\n}\n`, { mode: 0o600 });
    const server = await start(t, ["--audit-log", path, "--audit-log-max-size", "0"]);
    using client = new EtcdClient({ endpoints: server.endpoint });
    let count = 0;
    let isDone = false;
    const writers = Array.from({ length: 4 }, async () => {
      while (!isDone) await client.put(`k${count++}`, "v");
    });
    for (let round = 0; round < 3; round++) {
      const wanted = count + 200;
      await eventually("writes are acknowledged", async () => count >= wanted || undefined);
      await promisify(execFile)(logrotate, ["--force", "--state", join(settings, "state"), config]);
    }
    isDone = true;
    await Promise.all(writers);
    assert.match(await inProcessEtcdctl.at(server.endpoint).text("history k0 --who"), /Z\t-\t-\t127\.0\.0\.1\n$/);
    await server.stop();
    const keys = linesOf(textIn(folder)).flatMap((line) => line.keys?.map(({ key }) => key) ?? []);
    assert.deepEqual([keys.length, new Set(keys).size], [count, count]);
  });

const withFullDevice = { skip: existsSync("/dev/full") ? false : "there is no /dev/full" };
test(
  "when the audit log's disk is full, gRPC and v2 writes fail, /readyz returns 503, and reads continue",
  withFullDevice,
  async (t) => {
    const { endpoint } = await start(t, ["--audit-log", "/dev/full"]);
    const putV2 = async () => (await fetch(`http://${endpoint}/v2/keys/k?value=1`, { method: "PUT" })).text();
    for (const output of await Promise.all([inProcessEtcdctl.at(endpoint).text("put first 1"), putV2()]))
      assert.match(output, /cannot write its audit log/);
    assert.match(
      await inProcessEtcdctl.at(endpoint).text("put second 1 --command-timeout=1s"),
      /request refused because/,
    );
    assert.equal(await inProcessEtcdctl.at(endpoint).text("get second"), "");
    const get = (path: string) => fetch(`http://${endpoint}${path}`);
    const paths = ["/readyz", "/health", "/readyz?exclude=audit_log", "/livez", "/health?serializable=true"];
    assert.deepEqual(await Promise.all(paths.map(async (path) => (await get(path)).status)), [503, 503, 200, 200, 200]);
    assert.match(await (await get("/dashboard/api/cluster")).text(), /"errors":\["cannot write the audit log"\]/);
  },
);
