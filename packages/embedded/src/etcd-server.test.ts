import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate as nextRound } from "node:timers/promises";
import { EtcdClient, services } from "@etcd-ts/client";
import { EtcdServer } from "./index.ts";

// Not a unit test: a server listens on a port.

async function valueAt(client: EtcdClient, key: string): Promise<string | undefined> {
  return (await client.get(key))?.value;
}

test("a server without options serves only in-process clients", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  await client.put("a", "1");
  assert.equal(await valueAt(client, "a"), "1");
  assert.deepEqual(server.urls, []);
});

test("a listening server publishes its assigned port in the member list", async () => {
  await using server = await EtcdServer.start({ listen: true });
  const outside = new EtcdClient({ endpoints: server.urls });
  const members = await outside.members.list();
  outside.close();
  assert.match(server.urls[0]!, /^http:\/\/127\.0\.0\.1:[1-9]\d+$/);
  assert.deepEqual(
    members.map(({ clientUrls }) => clientUrls),
    [server.urls],
  );
});

test("a clone starts with its source's data, and is independent afterwards", async () => {
  await using server = await EtcdServer.start();
  await server.client().put("a", "1");
  await using clone = await server.clone();
  await clone.client().put("a", "2");
  await using second = await clone.clone();
  assert.equal(await valueAt(server.client(), "a"), "1");
  assert.equal(await valueAt(second.client(), "a"), "2");
});

test("advancing the clock by an hour expires a one-hour lease, in this server only", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const lease = await client.lease(3_600);
  await client.put("a", "1", { lease });
  await using clone = await server.clone();
  await server.advance(3_599_000);
  assert.equal(await valueAt(client, "a"), "1");
  await server.advance(2_000);
  assert.equal(await valueAt(client, "a"), undefined);
  assert.equal(await valueAt(clone.client(), "a"), "1");
});

test("the data of a server with a dataDir survives a restart, and clone() rejects for such a server", async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "etcd-embedded-"));
  try {
    await using first = await EtcdServer.start({ dataDir });
    await first.client().put("a", "1");
    await assert.rejects(first.clone(), /only servers whose data is in memory can be cloned/);
    await first.stop();
    await using second = await EtcdServer.start({ dataDir });
    assert.equal(await valueAt(second.client(), "a"), "1");
  } finally {
    await rm(dataDir, { recursive: true });
  }
});

test("all three members of an embedded cluster return the same data, and clone() copies the cluster with its data", async () => {
  await using cluster = await EtcdServer.startCluster(3, { listen: true });
  assert.equal(cluster.urls.length, 3);
  const clients = cluster.urls.map((endpoints) => new EtcdClient({ endpoints }));
  await clients[0]!.put("a", "1");
  assert.deepEqual(await Promise.all(clients.map((client) => valueAt(client, "a"))), ["1", "1", "1"]);
  await using copy = await cluster.clone();
  assert.equal(await valueAt(copy.client(), "a"), "1");
  for (const client of clients) client.close();
});

test("etcd flags take effect, and invalid flags, cluster sizes and listen ports fail the start", async () => {
  await using server = await EtcdServer.start({ flags: { "max-request-bytes": 100 } });
  await assert.rejects(server.client().put("a", "1".repeat(100)), /request is too large/);
  await assert.rejects(EtcdServer.start({ flags: { "election-timeout": 10 } }), /--election-timeout\[10ms\] should be/);
  await assert.rejects(EtcdServer.start({ flags: { tpyo: 1 } }), /flag provided but not defined: -tpyo/);
  await assert.rejects(EtcdServer.startCluster(0), /a cluster has 1 to 9 members/);
  await assert.rejects(EtcdServer.startCluster(3, { listen: 2379 }), /cannot share the port of 2379/);
});

test("EtcdServer.start() rejects if the port is in use, and leaves nothing running", async () => {
  await nextRound();
  const before = process.getActiveResourcesInfo();
  const first = await EtcdServer.start({ listen: true });
  await assert.rejects(EtcdServer.start({ listen: first.urls[0]!.replace("http://", "") }), /EADDRINUSE/);
  await first.stop();
  await nextRound();
  assert.deepEqual(process.getActiveResourcesInfo(), before);
});

test("the log option receives the server's log messages", async () => {
  const messages: string[] = [];
  await using server = await EtcdServer.start({ log: ({ message }) => messages.push(message) });
  assert.ok(messages.includes("ready to serve client requests"));
  assert.deepEqual(server.urls, []);
});

test("stopped servers leave the process's title, globals, listeners and active resources as they were", async () => {
  const traces = () => ({
    title: process.title,
    globals: Object.getOwnPropertyNames(globalThis).sort(),
    reflect: Reflect.ownKeys(Reflect).length,
    listeners: process.eventNames().map((name) => [name, process.listenerCount(name)]),
    resources: process.getActiveResourcesInfo(),
  });
  // Warm up, so that one-time module loading is not counted as a leak.
  await (await EtcdServer.start({ listen: true })).stop();
  // Closed handles disappear one event loop iteration later.
  await nextRound();
  const before = traces();
  const servers = await Promise.all([EtcdServer.start({ listen: true }), EtcdServer.startCluster(3)]);
  await Promise.all(servers.map((server, at) => server.client().put("a", `${at}`)));
  await Promise.all(servers.map((server) => server.stop()));
  await nextRound();
  assert.deepEqual(traces(), before);
});

test("advance() expires leases on a cluster, without a change of leader", async () => {
  await using cluster = await EtcdServer.startCluster(3);
  const client = cluster.client();
  const termOf = async () => (await client.call(services.KV.Range, { key: Uint8Array.of(1) })).header?.raftTerm;
  const term = await termOf();
  for (const byMs of [61_000, 3_600_000, 61_000, 3_600_000]) {
    const lock = await client.lock("job", { ttlSeconds: 60 });
    await cluster.advance(byMs);
    assert.deepEqual([lock.signal.aborted, await client.count({ prefix: "job" })], [true, 0]);
  }
  assert.equal(await termOf(), term);
});

test("a cluster keeps its leader if the program blocks the event loop for longer than an election timeout", async () => {
  await using cluster = await EtcdServer.startCluster(3);
  const client = cluster.client();
  const termOf = async () => (await client.call(services.KV.Range, { key: Uint8Array.of(1) })).header?.raftTerm;
  const term = await termOf();

  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  const observedUntilMs = performance.now() + 200;
  while (performance.now() < observedUntilMs) assert.equal(await termOf(), term);
});

test("the flag data-dir keeps the data on disk, as dataDir does", async (t) => {
  const dataDir = await mkdtemp(join(tmpdir(), "etcd-embedded-"));
  t.after(() => rm(dataDir, { recursive: true }));

  await using first = await EtcdServer.start({ flags: { "data-dir": dataDir } });
  await first.client().put("a", "1");
  await first.stop();

  await using second = await EtcdServer.start({ dataDir });
  assert.equal(await valueAt(second.client(), "a"), "1");
});

test("EtcdServer.start() and client() warn about each option or flag that they ignore", async () => {
  const warnings: string[] = [];
  const onWarning = (message: string) => warnings.push(message.replace(/:.*/, ""));
  const options = { datadir: "x", flags: { name: "a", "wal-dir": "x" }, onWarning };

  await using server = await EtcdServer.start(options);
  server.client({ endpoints: "other.embedded" } as never);

  assert.deepEqual(warnings, [
    "EtcdServer ignores datadir",
    "EtcdServer ignores the flag wal-dir",
    "client() ignores endpoints",
  ]);
  await assert.rejects(EtcdServer.start("data" as never), TypeError);
});
