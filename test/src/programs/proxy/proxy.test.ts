import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { EtcdClient } from "@etcd-ts/client";
import { bin, eventually, freePorts, SeededRandom, ServerProcess } from "../../harness/index.ts";
import { clientChecks, FlakyProxy } from "../client/index.ts";
import { type ProxyProcess, startProxy } from "./proxy-process.ts";

const binary = bin("etcd");
let server: ServerProcess;
let proxy: ProxyProcess;

before(async () => {
  server = await ServerProcess.start({ binary });
  proxy = await startProxy(["--endpoints", server.endpoint]);
});
after(async () => {
  // Stop the server even if the proxy never started, or this test file would never exit.
  await (proxy as ProxyProcess | undefined)?.stop();
  await server.stop();
});

async function watcherCount(): Promise<number> {
  const page = await (await fetch(`http://${server.endpoint}/metrics`)).text();
  return Number(/^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(page)?.[1]);
}

// Skip the check of the member list, because a proxy lists itself in place of the members.
for (const { name, run } of clientChecks.filter((check) => check.name !== "maintenance and members")) {
  test(`through the proxy, the client passes the shared scenario: ${name}`, async () => {
    using client = new EtcdClient({ endpoints: proxy.endpoint });
    await run(client, proxy.endpoint);
  });
}

test("a hundred clients that watch one key share one watch at the member, and each gets every event once", async () => {
  const clients = Array.from({ length: 100 }, () => new EtcdClient({ endpoints: proxy.endpoint }));
  const watchers = clients.map((client) => client.watch("shared", { wantsPrevious: true }));
  await Promise.all(watchers.map((watcher) => watcher.started()));
  await eventually("one watch at the member", async () => ((await watcherCount()) === 1 ? true : undefined));
  using writer = new EtcdClient({ endpoints: server.endpoint });
  const { revision } = await writer.put("shared", "1");
  await writer.put("shared", "2");
  // A watcher from a past revision gets the history first, and then the same events as the others.
  using late = new EtcdClient({ endpoints: proxy.endpoint });
  const past = late.watch("shared", { startRevision: revision });
  await writer.put("shared", "3");
  for (const watcher of [...watchers, past]) {
    for (const value of ["1", "2", "3"]) assert.equal((await watcher.next()).value?.value, value);
  }
  await eventually("one watch again", async () => ((await watcherCount()) === 1 ? true : undefined));
  for (const client of clients) client.close();
  late.close();
  await eventually("no watch left", async () => ((await watcherCount()) === 0 ? true : undefined));
});

test("watches through the proxy resume when the member restarts", async () => {
  const ports = await freePorts(2);
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-proxied-"));
  const options = { binary, ports: ports as [number, number], dataDir };
  const first = await ServerProcess.start(options);
  const own = await startProxy(["--endpoints", first.endpoint]);
  using client = new EtcdClient({ endpoints: own.endpoint });
  const watcher = client.watch("k");
  await watcher.started();
  await client.put("k", "1");
  await first.kill();
  const second = await ServerProcess.start(options);
  using direct = new EtcdClient({ endpoints: second.endpoint });
  await direct.put("k", "2");
  assert.deepEqual([(await watcher.next()).value?.value, (await watcher.next()).value?.value], ["1", "2"]);
  client.close();
  await own.stop();
  await second.stop();
  rmSync(dataDir, { recursive: true });
});

test("no event is lost or duplicated while the proxy's connection to the member is cut", async () => {
  const faults = { random: new SeededRandom(3), bytesMax: 30_000, hangShare: 0 };
  const way = await FlakyProxy.start(server.ports[0], faults);
  const own = await startProxy(["--endpoints", way.endpoint]);
  const clients = Array.from({ length: 5 }, () => new EtcdClient({ endpoints: own.endpoint }));
  const heard: number[][] = clients.map(() => []);
  const count = 1_000;
  const hearing = clients.map(async (client, index) => {
    const watcher = client.watch({ prefix: "cut/" });
    await watcher.started();
    return async () => {
      for await (const { value } of watcher) if (heard[index]!.push(Number.parseInt(value, 10)) === count) return;
    };
  });
  const done = Promise.all((await Promise.all(hearing)).map((hear) => hear()));
  using writer = new EtcdClient({ endpoints: server.endpoint });
  for (let index = 0; index < count; index++) {
    await writer.put(`cut/${index % 7}`, `${index} ${"x".repeat(200)}`);
    // Let the watchers catch up, because the replay after one disconnect must finish before the next disconnect.
    while (heard.some((list) => list.length < index - 30)) await writer.get("cut/0");
  }
  await done;
  const wanted = Array.from({ length: count }, (_, index) => index);
  for (const list of heard) assert.deepEqual(list, wanted);
  assert.ok(way.cutCount > 5);
  for (const client of clients) client.close();
  await own.stop();
  way.stop();
});

test("with --auto-tls, the proxy generates a certificate, serves only TLS, and reuses the certificate after a restart", async () => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-proxy-tls-"));
  const flags = ["--endpoints", server.endpoint, "--auto-tls", "--data-dir", folder];
  const certificate = () => readFileSync(join(folder, "fixtures/proxy/cert.pem"), "utf8");
  const first = await startProxy(flags);
  using client = new EtcdClient({ endpoints: first.endpoint, tls: { ca: certificate() } });
  await client.put("over TLS", "1");
  assert.equal((await client.get("over TLS"))?.value, "1");
  using plain = new EtcdClient({ endpoints: first.endpoint });
  await assert.rejects(plain.get("over TLS", { timeoutMs: 500 }));
  const before = certificate();
  client.close();
  await first.stop();
  const second = await startProxy(flags);
  assert.equal(certificate(), before);
  await second.stop();
  rmSync(folder, { recursive: true });
});

test("--namespace confines clients to a prefix, and --resolver-prefix registers proxies for discovery", async () => {
  const flags = [
    "--endpoints",
    server.endpoint,
    "--namespace",
    "ns/",
    "--resolver-prefix",
    "proxies",
    "--resolver-ttl",
    "5",
  ];
  const first = await startProxy(flags);
  const second = await startProxy(flags);
  using client = new EtcdClient({ endpoints: first.endpoint });
  using direct = new EtcdClient({ endpoints: server.endpoint });
  const watcher = client.watch({ prefix: "" });
  await watcher.started();
  await client.put("a", "1");
  assert.equal((await direct.get("ns/a"))?.value, "1");
  assert.equal((await watcher.next()).value?.key, "a");
  assert.deepEqual(
    (await client.getAll({ prefix: "" })).entries.map(({ key }) => key),
    ["a"],
  );
  const urls = await eventually("both proxies are known", async () => {
    const members = await client.members.list();
    return members.length === 2 ? members.flatMap(({ clientUrls }) => clientUrls).sort() : undefined;
  });
  assert.deepEqual(urls, [first.endpoint, second.endpoint].sort());
  client.close();
  await Promise.all([first.stop(), second.stop()]);
});
