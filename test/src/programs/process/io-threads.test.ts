import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { connect } from "node:http2";
import { dirname, join } from "node:path";
import { after, type TestContext, test } from "node:test";
import {
  binFolder,
  EtcdClient,
  EtcdProcess,
  endAll,
  eventually,
  type Message,
  skipWithout,
} from "../../harness/index.ts";
import { freshDirectory, memberFlags, startMember } from "./start-member.ts";

after(endAll);

const hasThreads = Number.parseInt(process.versions.node, 10) >= 26;
const env = { ETCD_IO_THREADS: "2" };
const keyOf = (n: number) => Buffer.from(`k${String(n).padStart(5, "0")}`);
const contentOf = (n: number, round: number) =>
  Buffer.alloc(n % 50 === 0 ? 100_000 : 100 + ((n * 37) % 9000), `${n}/${round} `);
const everything = { key: Buffer.from("k"), rangeEnd: Buffer.from("l") };
/** The deadline of calls that transfer megabytes. It is long enough for a loaded machine. */
const slowCallMs = 120_000;

async function write(client: EtcdClient, numbers: readonly number[], round: number): Promise<void> {
  for (let at = 0; at < numbers.length; at += 100) {
    const success = numbers
      .slice(at, at + 100)
      .map((n) => ({ requestPut: { key: keyOf(n), value: contentOf(n, round) } }));
    await client.call("KV.Txn", { success }, slowCallMs);
  }
}

test("I/O threads run where Node supports them, and otherwise the member reports that they are unavailable", async (t) => {
  const { etcd, endpoint } = await startMember(freshDirectory(t), [], env);
  const metrics = await (await fetch(`http://${endpoint}/metrics`)).text();
  // Accept threads even if `hasThreads` is false, because older major versions of Node may gain socket transfer in a
  // later release.
  if (!hasThreads && metrics.includes("\netcd_ts_io_threads 0\n"))
    await etcd.logged("running without I/O threads: this release of Node cannot transfer sockets");
  else assert.match(metrics, /^etcd_ts_io_threads 2$/m);
  assert.deepEqual(await etcd.stop(), { code: 0, signal: null });
  const refused = new EtcdProcess(memberFlags(freshDirectory(t)), { env: { ETCD_IO_THREADS: "17" } });
  await refused.exited;
  assert.match(refused.stderr, /expected auto, or 0 to 16/);
});

test("with I/O threads, large ranges at a fixed revision stay correct during writes, a compaction and a defragmentation", async (t) => {
  const dataDir = freshDirectory(t);
  const numbers = Array.from({ length: 3000 }, (_, n) => n);
  const first = await startMember(dataDir, [], env);
  const writer = new EtcdClient(first.endpoint);
  await write(writer, numbers, 0).finally(() => writer.close());
  await first.etcd.stop();
  const { etcd, endpoint } = await startMember(dataDir, [], env);
  const client = new EtcdClient(endpoint);
  t.after(() => client.close());
  const isChanged = (n: number) => n % 7 === 0;
  await write(client, numbers.filter(isChanged), 1);
  const { revision } = (await client.call("KV.Range", { key: keyOf(0) })).header;
  const check = async (request: Message, expected: readonly number[]) => {
    const { kvs, count, more } = await client.call("KV.Range", { ...everything, revision, ...request }, slowCallMs);
    assert.deepEqual(
      [kvs.length, Number(count), more],
      [expected.length, numbers.length, expected.length < numbers.length],
    );
    for (const [i, n] of expected.entries())
      assert.ok(kvs[i].key.equals(keyOf(n)) && kvs[i].value.equals(contentOf(n, Number(isChanged(n)))), `key ${n}`);
  };
  const lists = () => [
    check({ limit: 1 }, [0]),
    check({ limit: 500 }, numbers.slice(0, 500)),
    check({ limit: 2200 }, numbers.slice(0, 2200)),
    check({ limit: 700, sortOrder: 2 }, numbers.slice(-700).reverse()),
    // This response exceeds the amount that an I/O thread buffers for one response.
    check({}, numbers),
  ];
  await Promise.all(lists());
  const upkeep = client
    .call("KV.Compact", { revision, physical: true }, slowCallMs)
    .then(() => client.call("Maintenance.Defragment", {}, slowCallMs));
  await Promise.all([
    upkeep,
    write(client, numbers.slice(0, 1000), 2),
    ...lists(),
    upkeep.then(() => Promise.all(lists())),
  ]);
  assert.deepEqual(await etcd.stop(), { code: 0, signal: null });
});

/** Returns the value of a metric without labels. */
async function metricOf(endpoint: string, name: string): Promise<number> {
  const text = await (await fetch(`http://${endpoint}/metrics`)).text();
  return Number(new RegExp(`^${name} (\\S+)$`, "m").exec(text)?.[1]);
}

/** A preload script that makes a process see 16 cores and no cgroup. */
const sixteenCores = `
  const fs = require("node:fs");
  const { readFileSync } = fs;
  fs.readFileSync = (path, ...rest) => (path === "/proc/self/cgroup" ? "" : readFileSync(path, ...rest));
  require("node:os").availableParallelism = () => 16;
`;

/** Starts a member with 16 faked cores and `--io-threads auto`, from a copy of the installation. */
async function startFromCopy(t: TestContext) {
  const folder = freshDirectory(t);
  const root = dirname(binFolder);
  const installation = join(folder, "installation");
  mkdirSync(installation);
  for (const name of ["bin", "dist", "package.json"]) {
    cpSync(join(root, name), join(installation, name), { recursive: true });
  }
  symlinkSync(join(root, "node_modules"), join(installation, "node_modules"));

  const preload = join(folder, "cores.cjs");
  writeFileSync(preload, sixteenCores);
  const flags = memberFlags(join(folder, "data"), ["--unsafe-no-fsync", "--warning-unary-request-duration=1m"]);
  const etcd = new EtcdProcess(["--require", preload, join(installation, "bin/etcd"), ...flags], {
    binary: process.execPath,
    env: { ETCD_IO_THREADS: "auto" },
  });
  return { etcd, endpoint: await etcd.serving(), installation };
}

/**
 * Lists the keys from `k` to `l` with 16 calls in flight, until `isDone`. It discards the responses, so that the member
 * is the bottleneck.
 */
async function listUntil(endpoint: string, isDone: () => boolean): Promise<void> {
  const request = Buffer.from("\0\0\0\0\x06\x0a\x01k\x12\x01l", "latin1");
  const headers = { ":method": "POST", ":path": "/etcdserverpb.KV/Range", "content-type": "application/grpc" };
  const session = connect(`http://${endpoint}`, { settings: { initialWindowSize: 2 ** 24 }, maxSessionMemory: 100 });
  await once(session, "connect");
  session.setLocalWindowSize(2 ** 28);

  const list = async () => {
    while (!isDone()) await once(session.request(headers).end(request).resume(), "end");
  };
  await Promise.all(Array.from({ length: 16 }, list)).finally(() => session.close());
}

// Skip these tests on older releases of Node, which run no I/O threads. The first test in this file covers those
// releases.
if (hasThreads) {
  test("--io-threads auto starts threads under heavy reads but not under light load, even if the installed files were deleted", async (t) => {
    const { etcd, endpoint, installation } = await startFromCopy(t);
    const client = new EtcdClient(endpoint);
    t.after(() => client.close());
    const hasStarted = () => etcd.log.some(({ msg }) => msg === "starting I/O threads");
    await etcd.logged("I/O threads will start under load");

    // Apply a light load for 4.5 s, which is longer than a heavy load needs to start the threads. Each attempt takes at
    // least 20 ms.
    const endMs = performance.now() + 4500;
    await eventually("an ordinary load has run", async () => {
      await client.call("KV.Put", { key: Buffer.from("day"), value: Buffer.alloc(2048) });
      await client.call("KV.Range", { key: Buffer.from("day") });
      return performance.now() > endMs || undefined;
    });
    assert.equal(hasStarted(), false);

    const keyCount = 3000;
    for (let at = 0; at < keyCount; at += 100) {
      const puts = Array.from({ length: 100 }, (_, i) => ({ key: keyOf(at + i), value: Buffer.alloc(300) }));
      await client.call("KV.Txn", { success: puts.map((requestPut) => ({ requestPut })) });
    }
    rmSync(installation, { recursive: true });
    const giveUpMs = performance.now() + 120_000;
    await listUntil(endpoint, () => hasStarted() || performance.now() > giveUpMs);
    assert.equal(hasStarted(), true);

    await etcd.logged("I/O threads are ready");
    const newClient = new EtcdClient(endpoint);
    t.after(() => newClient.close());
    assert.equal((await newClient.call("KV.Range", everything, slowCallMs)).kvs.length, keyCount);
    assert.equal(await metricOf(endpoint, "etcd_ts_io_threads"), 2);
    assert.deepEqual(
      etcd.log.filter(({ level }) => level === "error"),
      [],
    );
    assert.deepEqual(await etcd.stop(), { code: 0, signal: null });
  });

  test("a client that takes the last free file descriptor is served", { skip: skipWithout("prlimit") }, async (t) => {
    const { etcd, endpoint } = await startMember(freshDirectory(t), [], env);
    const limitTo = (count: number) => execFileSync("prlimit", [`--pid=${etcd.pid}`, `--nofile=${count}:`]);

    // The member may open or close a file meanwhile. If no descriptor is free, the connection is reset; it must never
    // hang.
    const outcome = await eventually("the connection is accepted", async () => {
      let free = 0;
      while (existsSync(`/proc/${etcd.pid}/fdinfo/${free}`)) free++;
      limitTo(free + 1);

      const response = fetch(`http://${endpoint}/version`, { signal: AbortSignal.timeout(20_000) });
      return await response.then(
        ({ status }) => status,
        ({ name }: Error) => (name === "TimeoutError" ? "no response" : undefined),
      );
    });
    assert.equal(outcome, 200);

    limitTo(1024);
    assert.deepEqual(await etcd.stop(), { code: 0, signal: null });
  });
}
