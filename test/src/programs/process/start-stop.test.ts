import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { after, test } from "node:test";
import { EtcdClient, EtcdProcess, endAll, runProgram, skipWithout } from "../../harness/index.ts";
import { anyPortUrl, freshDirectory, memberFlags, memberFlagsAt, startMember } from "./start-member.ts";

after(endAll);

const bytes = (text: string) => Buffer.from(text);

async function put(endpoint: string, key: string, value = "v"): Promise<void> {
  const client = new EtcdClient(endpoint);
  await client.call("KV.Put", { key: bytes(key), value: bytes(value) }).finally(() => client.close());
}

async function get(endpoint: string, key: string): Promise<string | undefined> {
  const client = new EtcdClient(endpoint);
  const { kvs } = await client.call("KV.Range", { key: bytes(key) }).finally(() => client.close());
  return kvs[0]?.value.toString();
}

test("a fresh start logs JSON lines with etcd's field names and bootstraps the cluster", async (t) => {
  const { etcd, endpoint } = await startMember(freshDirectory(t));
  for (const line of etcd.log) {
    assert.match(String(line["level"]), /^(info|warn)$/);
    assert.match(String(line["ts"]), /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
    assert.equal(typeof line["msg"], "string");
  }
  const starting = await etcd.logged("starting local member");
  assert.match(String(starting["local-member-id"]), /^[0-9a-f]{1,16}$/);
  assert.match(String(starting["cluster-id"]), /^[0-9a-f]{1,16}$/);
  await put(endpoint, "a");
  assert.equal(await get(endpoint, "a"), "v");
  assert.deepEqual(await etcd.stop(), { code: 0, signal: null });
});

test("the process is named etcd, so that pgrep and kube-bench find it", {
  skip: !existsSync("/proc") && "needs /proc",
}, async (t) => {
  const { etcd } = await startMember(freshDirectory(t));
  const name = readFileSync(`/proc/${etcd.pid}/comm`, "utf8");
  assert.equal(name, "etcd\n");
  // kube-bench expects the command line to start with the etcd binary, followed by its flags.
  assert.match(readFileSync(`/proc/${etcd.pid}/cmdline`, "utf8"), /^\S*\/etcd .*--data-dir/);
  await etcd.stop();
});

test("on SIGTERM a member exits with 0 even if a watch is open, and its data survives", async (t) => {
  const dataDir = freshDirectory(t);
  const { etcd, endpoint } = await startMember(dataDir);
  const client = new EtcdClient(endpoint);
  t.after(() => client.close());
  const watch = client.stream("Watch.Watch");
  watch.on("error", () => {});
  const created = new Promise((resolve) => watch.once("data", resolve));
  watch.write({ createRequest: { key: bytes("a") } });
  await created;
  for (let n = 0; n < 50; n++) await put(endpoint, `k${n}`, `${n}`);
  assert.deepEqual(await etcd.stop(), { code: 0, signal: null });
  const next = await startMember(dataDir);
  assert.equal(await get(next.endpoint, "k49"), "49");
  assert.deepEqual(await next.etcd.stop(), { code: 0, signal: null });
});

test("a SIGINT that arrives twice, as under npm, is one graceful shutdown", async (t) => {
  const { etcd } = await startMember(freshDirectory(t));
  void etcd.kill("SIGINT");
  await etcd.logged("received signal; shutting down");
  void etcd.kill("SIGINT");
  await etcd.exited;
  assert.match(etcd.stderr, /closed etcd server/);
  assert.doesNotMatch(etcd.stderr, /received signal again/);
});

test("after a second SIGTERM during shutdown, the process exits and its data survives", async (t) => {
  const dataDir = freshDirectory(t);
  const { etcd, endpoint } = await startMember(dataDir);
  await put(endpoint, "a");
  const client = new EtcdClient(endpoint);
  t.after(() => client.close());
  const watch = client.stream("Watch.Watch");
  watch.on("error", () => {});
  const created = new Promise((resolve) => watch.once("data", resolve));
  watch.write({ createRequest: { key: bytes("a") } });
  await created;
  void etcd.kill("SIGTERM");
  await etcd.logged("received signal; shutting down");
  void etcd.kill("SIGTERM");
  const { code } = await etcd.exited;
  assert.ok(code === 1 || code === 0, `exit code ${code}`);
  const next = await startMember(dataDir);
  assert.equal(await get(next.endpoint, "a"), "v");
  await next.etcd.stop();
});

test("an acknowledged put survives an immediate SIGKILL", async (t) => {
  const dataDir = freshDirectory(t);
  for (let life = 0; life < 3; life++) {
    const { etcd, endpoint } = await startMember(dataDir);
    if (life > 0) assert.equal(await get(endpoint, "life"), `${life - 1}`);
    await put(endpoint, "life", `${life}`);
    void etcd.kill("SIGKILL");
    await etcd.exited;
  }
});

test("a member whose client port is in use exits with 1, and logs the address", async (t) => {
  const blocker = createServer();
  await new Promise<void>((resolve) => blocker.listen(0, "127.0.0.1", resolve));
  t.after(() => blocker.close());
  const { port } = blocker.address() as { port: number };
  const url = `http://127.0.0.1:${port}`;
  const etcd = new EtcdProcess(memberFlagsAt(freshDirectory(t), url));
  assert.deepEqual(await etcd.exited, { code: 1, signal: null });
  const error = etcd.log.find(({ level }) => level === "error");
  assert.match(String(error?.["error"]), new RegExp(`address already in use.*:${port}`));
});

/**
 * A command prefix that drops the capabilities with which root bypasses file permissions.
 * Switching to another user is not an option, because that user might not be able to read this checkout.
 */
const asRoot = ["setpriv", "--bounding-set", "-dac_override,-dac_read_search"];

test("a member without permission to create its data directory exits with 1, and logs the path", {
  skip: process.getuid?.() === 0 && skipWithout("setpriv"),
}, async (t) => {
  const parent = join(freshDirectory(t), "locked");
  mkdirSync(parent, { mode: 0o500 });
  const via = process.getuid?.() === 0 ? asRoot : [];
  const etcd = new EtcdProcess(memberFlags(join(parent, "data")), { via });
  assert.deepEqual(await etcd.exited, { code: 1, signal: null });
  const error = etcd.log.find(({ level }) => level === "error");
  assert.match(String(error?.["error"]), /locked.*(EACCES|permission denied)/);
});

test("a member serves gRPC and HTTP on a Unix socket, and removes the socket file at shutdown", {
  skip: skipWithout("curl"),
}, async (t) => {
  const path = join(freshDirectory(t), "etcd.sock");
  const url = `unix://${path}`;
  const etcd = new EtcdProcess(memberFlagsAt(freshDirectory(t), url));
  assert.equal(await etcd.serving(), path);
  const said = await runProgram("curl", ["-sS", "--unix-socket", path, "http://localhost/health"]);
  assert.equal(said.stdout, '{"health":"true","reason":""}');
  await put(url, "a");
  assert.equal(await get(url, "a"), "v");
  await etcd.stop();
  assert.equal(existsSync(path), false);
});

test("--config-file and ETCD_ variables configure a member", async (t) => {
  const dataDir = freshDirectory(t);
  const file = join(freshDirectory(t), "etcd.yml");
  const any = anyPortUrl;
  const urls = `listen-client-urls: ${any}\nadvertise-client-urls: ${any}\nlisten-peer-urls: ${any}\n`;
  writeFileSync(file, `data-dir: ${join(dataDir, "a")}\n${urls}`);
  const fromFile = new EtcdProcess(["--config-file", file]);
  await fromFile.serving();
  await fromFile.stop();
  assert.ok(existsSync(join(dataDir, "a", "member", "wal")));
  const fromVariables = new EtcdProcess([], {
    env: {
      ETCD_DATA_DIR: join(dataDir, "b"),
      ETCD_LISTEN_CLIENT_URLS: any,
      ETCD_ADVERTISE_CLIENT_URLS: any,
      ETCD_LISTEN_PEER_URLS: any,
    },
  });
  await fromVariables.serving();
  await fromVariables.stop();
  assert.ok(existsSync(join(dataDir, "b", "member", "wal")));
});
