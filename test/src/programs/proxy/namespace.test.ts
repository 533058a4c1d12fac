import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { EtcdClient, type EtcdError, services } from "@etcd-ts/client";
import { Compare, CompareTarget, RequestOp, TxnRequest, WatchCreateRequest } from "@etcd-ts/proto";
import { bin, ServerProcess } from "../../harness/index.ts";
import { type ProxyProcess, startProxy } from "./proxy-process.ts";

const { KV, Lease, Lock, Election, Watch, Auth, Quota } = services;
const binary = bin("etcd");
const options = { timeout: 60_000 };
const bytes = (value: string): Uint8Array => new TextEncoder().encode(value);
const text = (value: Uint8Array | undefined): string => new TextDecoder().decode(value);
const everything = { key: bytes("\0"), rangeEnd: bytes("\0") };
/** Keys outside the namespace `t1/`, which sort before and after it. */
const neighbours = ["a", "t1", "t10", "t2/a"];
let server: ServerProcess;
let proxy: ProxyProcess;
let direct: EtcdClient;
let tenant: EtcdClient;

before(async () => {
  server = await ServerProcess.start({ binary, flags: ["--bcrypt-cost", "4"] });
  proxy = await startProxy(["--endpoints", server.endpoint, "--namespace", "t1/"]);
  direct = new EtcdClient({ endpoints: server.endpoint });
  tenant = new EtcdClient({ endpoints: proxy.endpoint });
  for (const key of neighbours) await direct.put(key, "outside");
});
after(async () => {
  for (const client of [direct, tenant] as (EtcdClient | undefined)[]) await client?.close();
  await (proxy as ProxyProcess | undefined)?.stop();
  await server.stop();
});

/** Asserts that the store holds exactly the `neighbours` keys, and the keys `own` below `t1/`. */
async function assertStore(own: readonly string[]): Promise<void> {
  const { kvs } = await direct.call(KV.Range, everything);
  assert.deepEqual(
    kvs.map(({ key }) => text(key)),
    [...neighbours, ...own.map((key) => `t1/${key}`)].sort(),
  );
}

test("listings and histories stay inside the namespace, on every page", options, async () => {
  for (const key of ["a", "b/1", "c"]) await tenant.put(key, "inside");
  const request = { delimiter: bytes("/"), limit: 2 };
  const first = await tenant.call(services.Browse.List, request);
  const second = await tenant.call(services.Browse.List, { ...request, from: first.next });
  const names = [...first.items, ...second.items].map(({ kv, folder }) => text(kv?.key ?? folder));
  assert.deepEqual([names, text(second.next)], [["a", "b/", "c"], ""]);

  const { key, value } = (await tenant.history("a")).at(-1)!;
  assert.deepEqual([key, value], ["a", "inside"]);
  await tenant.delete({ prefix: "" });
});

test("a lock stays inside the namespace", options, async () => {
  await tenant.call(Lease.LeaseGrant, { id: 1n, ttl: 600 });
  const { key } = await tenant.call(Lock.Lock, { name: bytes("job"), lease: 1n });
  assert.equal(text(key), "job/1");
  await assertStore(["job/1"]);
  for (const one of [key, bytes("t2/a")]) await tenant.call(Lock.Unlock, { key: one });
  await assertStore([]);
});

test("an election stays inside the namespace", options, async () => {
  await tenant.call(Lease.LeaseGrant, { id: 2n, ttl: 600 });
  const name = bytes("office");
  const { leader } = await tenant.call(Election.Campaign, { name, lease: 2n, value: bytes("first") });
  assert.deepEqual([text(leader?.name), text(leader?.key)], ["office", "office/2"]);
  await assertStore(["office/2"]);
  await tenant.call(Election.Proclaim, { leader, value: bytes("second") });
  const stream = tenant.stream(Election.Observe);
  void stream.send({ name });
  for (const response of [await tenant.call(Election.Leader, { name }), (await stream.next()).value]) {
    assert.deepEqual([text(response?.kv?.key), text(response?.kv?.value)], ["office/2", "second"]);
  }
  stream.cancel();
  await tenant.call(Election.Resign, { leader });
  await assertStore([]);
});

test("LeaseTimeToLive through the proxy lists only the lease's keys inside the namespace", options, async () => {
  await direct.call(Lease.LeaseGrant, { id: 3n, ttl: 600 });
  for (const key of ["t1/own", "t3/secret"]) await direct.call(KV.Put, { key: bytes(key), lease: 3n });
  assert.deepEqual((await tenant.call(Lease.LeaseTimeToLive, { id: 3n, keys: true })).keys.map(text), ["own"]);
  await direct.call(Lease.LeaseRevoke, { id: 3n });
});

test("open ranges, range streams, nested transactions and watches stay inside the namespace", options, async () => {
  const watch = tenant.stream(Watch.Watch);
  void watch.send({ createRequest: WatchCreateRequest.create({ ...everything, prevKv: true }) });
  watch.finish();
  await watch.next();
  await direct.put("t2/a", "outside");
  await tenant.put("a", "inside");
  const stream = tenant.stream(KV.RangeStream);
  void stream.send(everything);
  stream.finish();
  const streamed: string[] = [];
  for await (const { rangeResponse } of stream)
    streamed.push(...(rangeResponse?.kvs ?? []).map(({ key }) => text(key)));
  assert.deepEqual(streamed, ["a"]);
  const requestTxn = TxnRequest.create({
    compare: [Compare.create({ ...everything, target: CompareTarget.VALUE, value: bytes("inside") })],
    success: [RequestOp.create({ requestDeleteRange: { ...everything, prevKv: true } })],
  });
  const { responses } = await tenant.call(KV.Txn, { success: [RequestOp.create({ requestTxn })] });
  const deleted = responses[0]?.responseTxn?.responses[0]?.responseDeleteRange?.prevKvs;
  assert.deepEqual(
    deleted?.map(({ key }) => text(key)),
    ["a"],
  );
  await assertStore([]);
  const events = [(await watch.next()).value?.events[0], (await watch.next()).value?.events[0]];
  assert.deepEqual([events[0]?.kv?.key, events[1]?.kv?.key, events[1]?.prevKv?.key].map(text), ["a", "a", "a"]);
  watch.cancel();
});

test("a proxy with a namespace rejects an empty key, as a member does", options, async () => {
  await assert.rejects(tenant.call(KV.Put, { value: bytes("v") }), { code: "emptyKey" });
  await assert.rejects(tenant.call(KV.DeleteRange, { rangeEnd: bytes("\0") }), { code: "emptyKey" });
  await assertStore([]);
});

test("a key of 200 kB can be written, read and watched through the proxy", options, async () => {
  const key = "k".repeat(200_000);
  const watcher = tenant.watch(key);
  await watcher.started();
  await tenant.put(key, "1");
  assert.equal((await tenant.get(key, { serializable: true }))?.value, "1");
  assert.equal((await watcher.next()).value?.key, key);
  watcher.cancel();
  await tenant.delete(key);
});

test(
  "the proxy's cache serves repeated reads, but not after the key is overwritten without going through the proxy",
  options,
  async () => {
    const read = async () => (await tenant.get("cached", { serializable: true }))?.value;
    await direct.put("t1/cached", "1");
    assert.deepEqual([await read(), await read()], ["1", "1"]);
    assert.match(await (await fetch(`http://${proxy.endpoint}/proxy/metrics`)).text(), /cache_hits_total 1\n/);
    await direct.put("t1/cached", "2");
    assert.equal(await read(), "2");
  },
);

test("the proxy responds to lease keep-alives even after the client has half-closed the stream", options, async () => {
  const stream = tenant.stream(Lease.LeaseKeepAlive);
  for (const id of [1n, 1n, 99n]) void stream.send({ id });
  stream.finish();
  const ttls: number[] = [];
  for await (const { ttl } of stream) ttls.push(ttl);
  assert.deepEqual(ttls, [600, 600, 0]);
});

test("usage and quotas stay inside the namespace", options, async () => {
  await tenant.put("q/dir/one", "1");
  const { total, rows } = await tenant.call(Quota.Usage, { prefix: bytes("q"), depth: 1 });
  assert.deepEqual([text(total?.prefix), total?.keys, rows.map(({ prefix }) => text(prefix))], ["q", 1, ["q/dir/"]]);
  await direct.call(Quota.QuotaSet, { prefix: bytes("t2/"), maxKeys: 1 });
  await tenant.call(Quota.QuotaSet, { prefix: bytes("q/"), maxKeys: 1 });
  await assert.rejects(tenant.put("q/two", "2"), /quota exceeded/);
  const prefixesOf = async (client: EtcdClient) =>
    (await client.call(Quota.QuotaList, {})).quotas.map(({ prefix }) => text(prefix));
  assert.deepEqual([await prefixesOf(tenant), await prefixesOf(direct)], [["q/"], ["t1/q/", "t2/"]]);
  await tenant.call(Quota.QuotaDelete, { prefix: bytes("q/") });
  assert.deepEqual(await prefixesOf(direct), ["t2/"]);
});

test("a rate limit is set through the proxy, and its retry delay reaches the client", options, async () => {
  await tenant.call(Quota.RateLimitSet, { name: "default", readBytes: 1 });
  const read = () => tenant.call(KV.Range, everything, { timeoutMs: 10_000 });
  await read();
  await assert.rejects(read(), ({ retryAfterMs = 0 }: EtcdError) => retryAfterMs > 10_000);
  await tenant.call(Quota.RateLimitDelete, { name: "default" });
});

// This test enables authentication, so it must come last.
test(
  "with authentication, the proxy's cache and shared streams enforce each caller's permissions",
  options,
  async () => {
    await direct.call(KV.Put, { key: bytes("t1/forbidden"), lease: 2n });
    for (const name of ["root", "app"]) {
      await direct.call(Auth.UserAdd, { name, password: name });
      await direct.access.addRole(name);
      await direct.access.grantRole(name, { role: name });
    }
    const perm = { permType: 2, key: bytes("t1/cached"), rangeEnd: bytes("") } as const;
    await direct.call(Auth.RoleGrantPermission, { name: "app", perm });
    await tenant.get("cached", { serializable: true });
    await direct.access.enable();
    await assert.rejects(tenant.get("cached", { serializable: true }), { code: "userEmpty" });

    using app = tenant.as({ username: "app", password: "app" });
    assert.equal((await app.get("cached", { serializable: true }))?.value, "2");
    await app.watch("cached").started();
    const renewals = [2n, 1n].map((id) => {
      const stream = app.stream(Lease.LeaseKeepAlive);
      void stream.send({ id });
      return stream.next().then(
        ({ value }) => value?.ttl,
        (error: { code: string }) => error.code,
      );
    });
    assert.deepEqual(await Promise.all(renewals), ["permissionDenied", 600]);

    using root = direct.as({ username: "root", password: "root" });
    await root.access.revokeRole("app", { role: "app" });
    await assert.rejects(app.get("cached", { serializable: true }), { code: "permissionDenied" });
    await assert.rejects(app.watch("cached").started(), { code: "permissionDenied" });
  },
);
