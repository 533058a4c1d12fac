/**
 * Tests real processes that lack file descriptors or disk space: only maintenance operations fail, with an error that
 * names the cause, and the member keeps serving.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { Agent, get } from "node:http";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, type TestContext, test } from "node:test";
import {
  type ClusterMember,
  EtcdClient,
  EtcdProcess,
  endAll,
  eventually,
  freePorts,
  makeSmallDisk,
  type Place,
  ProcessCluster,
  skipWithout,
  snapshotsSentBy,
} from "../../harness/index.ts";
import { freshDirectory, startMember } from "./start-member.ts";

after(endAll);

const mebibyte = 1024 * 1024;
const descriptorsMax = 200;
const limited = ["prlimit", `--nofile=${descriptorsMax}`];
const frequentSnapshots = ["--snapshot-count=10", "--snapshot-catchup-entries=5", "--log-level=info"];
/**
 * Data that the leaked connections send before they go silent: nothing, a whole request, half a request, or the HTTP/2
 * preface.
 */
const leftovers = [
  "",
  "GET /version HTTP/1.1\r\nHost: x\r\n\r\n",
  "POST /raft HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\nx",
  "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0",
];

/** Opens more connections than the server may have descriptors; returns the function that closes them. */
async function leak(t: TestContext, port: number, kinds: readonly string[] = leftovers): Promise<() => void> {
  const sockets: Socket[] = [];
  const end = () => {
    for (const socket of sockets) socket.destroy();
  };
  t.after(end);
  for (let count = 0; count < 1.5 * descriptorsMax; count++) {
    const socket = connect(port, "127.0.0.1").on("error", () => {});
    sockets.push(socket.resume());
    await once(socket, "connect");
    socket.write(kinds[count % kinds.length]!);
  }
  await eventually("the server closes the surplus", async () => sockets.some(({ closed }) => closed) || undefined);
  return end;
}

async function putMany(client: EtcdClient, { count, sizeBytes = 10 }: { count: number; sizeBytes?: number }) {
  const value = Buffer.alloc(sizeBytes, 1);
  for (let n = 0; n < count; n++)
    await eventually("a put", () => client.call("KV.Put", { key: Buffer.from(`k${n}`), value }));
}

/** The maintenance calls, and a call that loads a library on first use. */
const optionalCalls: Readonly<Record<string, (client: EtcdClient) => Promise<unknown>>> = {
  status: (client) => client.call("Maintenance.Status", {}),
  hash: (client) => client.call("Maintenance.Hash", {}, 60_000),
  hashKv: (client) => client.call("Maintenance.HashKV", {}, 60_000),
  defragment: (client) => client.call("Maintenance.Defragment", {}, 60_000),
  snapshot: (client) => once(client.stream("Maintenance.Snapshot").end({}).resume(), "end"),
  addUser: (client) => client.call("Auth.UserAdd", { name: `u${process.hrtime.bigint()}`, password: "p" }, 60_000),
};

/**
 * Makes each of `optionalCalls`, followed by a put. Returns a map from the name of each failed call to its error
 * message.
 */
async function failuresOf(client: EtcdClient): Promise<Record<string, string>> {
  const failures: Record<string, string> = {};
  for (const [name, run] of Object.entries(optionalCalls)) {
    await run(client).catch((error: Error) => {
      failures[name] = error.message;
    });
    await putMany(client, { count: 1 });
  }
  return failures;
}

async function loopback(more: Partial<Place>): Promise<Place> {
  const [client = 0, peer = 0] = await freePorts(2);
  return { host: "127.0.0.1", ports: [client, peer], ...more };
}

/**
 * Sets the soft limit on the number of open files of a running server. With a limit of 3, the server cannot open any
 * file.
 */
const limitTo = (pid: number, count: number) => execFileSync("prlimit", [`--pid=${pid}`, `--nofile=${count}:`]);

const logged = ({ process }: ClusterMember, pattern: RegExp) =>
  eventually(`a log line with ${pattern}`, async () => pattern.test(process!.output) || undefined);

test("with connections leaked on every listener, a member still has file descriptors for its files, peers and health probes", {
  skip: skipWithout("prlimit"),
}, async (t) => {
  const flags = [...frequentSnapshots, "--election-timeout=5000"];
  const cluster = new ProcessCluster({ flags, place: () => loopback({ via: limited }) });
  t.after(() => cluster.stop());
  const first = await cluster.plan("m1");
  const second = await cluster.plan("m2");
  const late = await cluster.plan("m3");
  const [metricsPort = 0] = await freePorts(1);
  const metricsUrl = `http://127.0.0.1:${metricsPort}`;
  await Promise.all([
    cluster.run(first, "new", { flags: [`--listen-metrics-urls=${metricsUrl}`] }),
    cluster.run(second),
  ]);
  await cluster.lead(first);
  // Leak no HTTP/2 connections on the peer port, because the member closes those itself.
  await leak(t, first.ports[1], leftovers.slice(0, 3));
  await leak(t, metricsPort);
  const endLeak = await leak(t, first.ports[0]);
  const openCount = readdirSync(`/proc/${first.process!.pid}/fd`).length;
  assert.ok(openCount < descriptorsMax - 20, `${openCount} descriptors are open`);
  for (const what of [/rejected a client connection/, /on peer endpoint: too many/, /on metrics endpoint: too many/])
    await logged(first, what);
  await putMany(first.client, { count: 30 });
  await logged(first, /compacted Raft logs/);
  assert.deepEqual(await failuresOf(first.client), {});
  assert.equal((await fetch(`${metricsUrl}/livez`)).status, 200);
  await cluster.run(late);
  await cluster.agreeOnKeys();
  endLeak();
  await eventually("a new client is served", async () => (await snapshotsSentBy(first)) > 0 || undefined);

  // A leader without free descriptors cannot make new connections, but keeps its quorum over the existing ones.
  limitTo(first.process!.pid, 3);
  await late.process!.kill();
  await putMany(first.client, { count: 15 });
  await logged(first, /failed to save a raft snapshot/);
  await cluster.spawn(late, "existing");
  limitTo(first.process!.pid, descriptorsMax);
  await cluster.agreeOnKeys();
});

test("without a free file descriptor, a member still serves open connections, and maintenance works again afterwards", {
  skip: skipWithout("prlimit"),
}, async (t) => {
  const { etcd, endpoint } = await startMember(freshDirectory(t), [...frequentSnapshots, "--enable-pprof"]);
  const client = new EtcdClient(endpoint);
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.after(() => {
    client.close();
    agent.destroy();
  });
  const page = async (path: string) => {
    const [response] = await once(get(`http://${endpoint}${path}`, { agent }), "response");
    return `${response.statusCode} ${await text(response)}`;
  };
  await Promise.all([putMany(client, { count: 1 }), page("/version")]);
  limitTo(etcd.pid, 3);
  await putMany(client, { count: 15 });
  assert.match(
    String((await etcd.logged("failed to save a raft snapshot; will retry"))["error"]),
    /too many open files/,
  );
  const failures = await failuresOf(client);
  assert.ok("defragment" in failures);
  for (const message of Object.values(failures)) assert.match(message, /too many open files/i);
  assert.match(await page("/metrics"), /^200 .*etcd_server_has_leader 1/s);
  assert.match(await page("/debug/pprof/profile?seconds=1"), /^200 /);
  limitTo(etcd.pid, descriptorsMax);
  assert.deepEqual(await failuresOf(client), {});
  assert.match(await page("/metrics"), /process_cpu_seconds_total/);
  await eventually("a raft snapshot is saved", async () => {
    await putMany(client, { count: 1 });
    return etcd.stderr.includes("saved snapshot") || undefined;
  });
  assert.deepEqual(await etcd.stop(), { code: 0, signal: null });
});

test("on a nearly full disk, a member fails to receive a snapshot or to defragment, but writes and other calls succeed", async (t) => {
  const disk = makeSmallDisk(join(freshDirectory(t), "small"), 400 * mebibyte);
  const onDisk = { dataDir: join(disk.dir, "data"), env: disk.env };
  const flags = [...frequentSnapshots, "--election-timeout=5000"];
  const cluster = new ProcessCluster({ flags, place: (name) => loopback(name === "m3" ? onDisk : {}) });
  try {
    const first = await cluster.plan("m1");
    const second = await cluster.plan("m2");
    const small = await cluster.plan("m3");
    await Promise.all(cluster.members.map((member) => cluster.run(member)));
    await cluster.lead(first);
    await small.process!.kill();
    await putMany(second.client, { count: 24, sizeBytes: mebibyte });
    await logged(first, /compacted Raft logs/);
    disk.fill(40 * mebibyte);
    await cluster.spawn(small, "existing");
    await logged(small, /no space left on device.*failed to receive a database snapshot/);
    disk.makeRoom();
    await small.process!.waitUntilHealthy(60_000);
    disk.fill(22 * mebibyte);
    const { defragment = "", ...others } = await failuresOf(small.client);
    assert.match(defragment, /no space left on device/i);
    assert.deepEqual(others, {});
    disk.makeRoom();
    await optionalCalls["defragment"]!(small.client);
    await cluster.agreeOnKeys();
  } finally {
    await cluster.stop();
    disk.remove();
  }
});

test("hundreds of concurrent hashes do not use up the read transactions of the store", async (t) => {
  const { etcd, endpoint } = await startMember(freshDirectory(t));
  const client = new EtcdClient(endpoint);
  t.after(() => client.close());
  await putMany(client, { count: 2, sizeBytes: 270_000 });
  await optionalCalls["snapshot"]!(client);
  const hash = (_: unknown, n: number) => optionalCalls[n % 10 === 0 ? "hash" : "hashKv"]!(client);
  const outcomes = await Promise.allSettled(Array.from({ length: 400 }, hash));
  const refusals = outcomes.flatMap((outcome) => (outcome.status === "rejected" ? [String(outcome.reason)] : []));
  for (const refusal of refusals) assert.match(refusal, /etcdserver: too many requests/);
  assert.ok(refusals.length <= 140, `${refusals.length} were refused`);
  await putMany(client, { count: 1 });
  assert.deepEqual(await etcd.stop(), { code: 0, signal: null });
});

for (const command of ["gateway", "grpc-proxy"])
  test(`etcd ${command} survives leaked connections, and deactivates no endpoint`, {
    skip: skipWithout("prlimit"),
  }, async (t) => {
    const { etcd, endpoint } = await startMember(freshDirectory(t));
    const [port = 0] = await freePorts(1);
    const flags = [command, "start", `--endpoints=${endpoint}`, `--listen-addr=127.0.0.1:${port}`];
    const front = new EtcdProcess(flags, { via: limited });
    const before = new EtcdClient(`127.0.0.1:${port}`);
    const later = new EtcdClient(`127.0.0.1:${port}`);
    t.after(async () => {
      before.close();
      later.close();
      await Promise.all([front.stop(), etcd.stop()]);
    });
    await putMany(before, { count: 1 });
    const endLeak = await leak(t, port, leftovers.slice(3));
    await putMany(before, { count: 1 });
    endLeak();
    await putMany(later, { count: 1 });
    assert.match(front.stderr, /rejected a client connection: too many are open/);
    assert.doesNotMatch(front.stderr, /deactivated endpoint/);
  });
