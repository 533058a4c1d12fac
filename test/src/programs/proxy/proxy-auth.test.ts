/** Tests the proxy's cache and shared watches under authentication. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { EtcdClient } from "@etcd-ts/client";
import { authpb, services, WatchCreateRequest } from "@etcd-ts/proto";
import { bin, eventually, ServerProcess } from "../../harness/index.ts";
import { startProxy } from "./proxy-process.ts";

const binary = bin("etcd");
const { Auth, KV } = services;
const key = new TextEncoder().encode("a");
const rangeEnd = new Uint8Array();

test("the proxy serves cached values and watch events only to clients that are currently authorized", async (t) => {
  const server = await ServerProcess.start({ binary, flags: ["--bcrypt-cost", "4"] });
  t.after(() => server.stop());
  const proxy = await startProxy(["--endpoints", server.endpoint]);
  t.after(() => proxy.stop());
  using direct = new EtcdClient({ endpoints: server.endpoint });
  using anonymous = new EtcdClient({ endpoints: proxy.endpoint });
  const read = (client: EtcdClient) => client.call(KV.Range, { key, serializable: true });
  const firstEvent = async (client: EtcdClient) =>
    (await client.watch("a", { startRevision: 3 })[Symbol.asyncIterator]().next()).done;
  const logIn = async (name: string) => ({
    token: (await direct.call(Auth.Authenticate, { name, password: name })).token,
  });

  await direct.put("a", "1");
  for (const name of ["root", "alice", "bob"]) await direct.call(Auth.UserAdd, { name, password: name });
  await direct.call(Auth.RoleAdd, { name: "alice" });
  await direct.call(Auth.RoleGrantPermission, {
    name: "alice",
    perm: { permType: authpb.PermissionType.READ, key, rangeEnd },
  });
  for (const user of ["root", "alice"]) await direct.call(Auth.UserGrantRole, { user, role: user });
  assert.equal((await read(anonymous)).count, 1);
  const earlyWatch = assert.rejects(firstEvent(anonymous), /user name is empty/);
  await eventually(
    "the watch at the member",
    async () =>
      /^etcd_debugging_mvcc_watcher_total 1/m.exec(
        await (await fetch(`http://${server.endpoint}/metrics`)).text(),
      )?.[0],
  );

  await direct.call(Auth.AuthEnable, {});
  using root = direct.as(await logIn("root"));
  using alice = anonymous.as(await logIn("alice"));
  using bob = anonymous.as(await logIn("bob"));
  await root.put("a", "2");
  await earlyWatch;
  assert.equal((await read(alice)).count, 1);
  assert.equal(await firstEvent(alice), false);
  for (const ask of [read, firstEvent]) {
    await assert.rejects(ask(anonymous), /user name is empty/);
    await assert.rejects(ask(bob), /permission denied/);
  }
  await root.call(Auth.UserRevokeRole, { name: "alice", role: "alice" });
  await assert.rejects(read(alice), /permission denied/);
});

/** Starts a member and a proxy. The user `app` watches the keys `a` and `b` on a stream that is never reopened. */
async function watchThroughProxy(t: TestContext, flags: readonly string[] = []) {
  const server = await ServerProcess.start({ binary, flags: ["--bcrypt-cost", "4", ...flags] });
  t.after(() => server.stop());
  const proxy = await startProxy(["--endpoints", server.endpoint]);
  t.after(() => proxy.stop());

  using setup = new EtcdClient({ endpoints: server.endpoint });
  for (const name of ["root", "app"]) await setup.call(Auth.UserAdd, { name, password: name });
  for (const name of ["a", "b"]) {
    const perm = { permType: authpb.PermissionType.READ, key: Buffer.from(name), rangeEnd };
    await setup.call(Auth.RoleAdd, { name });
    await setup.call(Auth.RoleGrantPermission, { name, perm });
    await setup.call(Auth.UserGrantRole, { user: "app", role: name });
  }
  await setup.call(Auth.UserGrantRole, { user: "root", role: "root" });
  await setup.call(Auth.AuthEnable, {});

  const root = new EtcdClient({ endpoints: server.endpoint, auth: { username: "root", password: "root" } });
  const app = new EtcdClient({ endpoints: proxy.endpoint, auth: { username: "app", password: "app" } });
  t.after(() => Promise.all([root.close(), app.close()]));

  const stream = app.stream(services.Watch.Watch, { timeoutMs: 120_000 });
  const next = async () => (await stream.next()).value!;
  for (const name of ["a", "b"]) {
    await stream.send({ createRequest: WatchCreateRequest.create({ key: Buffer.from(name) }) });
    await next();
    await root.put(name, "first");
    assert.equal((await next()).events.length, 1);
  }
  return { root, app, next };
}

test("a watcher whose token has expired gets every event after a pause", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-proxy-"));
  t.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "key"), "k".repeat(32));
  const tokens = `jwt,sign-method=HS256,priv-key=${join(folder, "key")},ttl=6s`;
  const { root, next } = await watchThroughProxy(t, ["--auth-token", tokens]);

  const { token } = await root.call(Auth.Authenticate, { name: "app", password: "app" });
  using later = root.as({ token });
  await eventually("a later token has expired", () =>
    assert.rejects(later.get("a"), /invalid auth token/).then(() => true),
  );

  for (let count = 0; count < 400; count++) await root.put("a", "x".repeat(100_000));
  let received = 0;
  while (received < 400) received += (await next()).events.length;
  assert.equal(received, 400);
});

test("ten stalled watchers with different tokens get every event, even after a compaction", async (t) => {
  const { root, app } = await watchThroughProxy(t);
  const streams = [];
  for (let count = 0; count < 10; count++) {
    const client = app.as({ username: "app", password: "app" });
    t.after(() => client.close());

    const stream = client.stream(services.Watch.Watch, { timeoutMs: 120_000 });
    await stream.send({ createRequest: WatchCreateRequest.create({ key }) });
    await stream.next();
    await root.put("a", "first");
    await stream.next();
    streams.push(stream);
  }

  // Together, the streams lag by more than 64 MiB. Each event counts only once toward that limit.
  const reading = streams.pop()!;
  let last = 0;
  const readUpTo = async (stream: typeof reading): Promise<number> => {
    let count = 0;
    for (let revision = 0; revision < last; ) {
      const { events, canceled } = (await stream.next()).value!;
      assert.equal(canceled, false);
      count += events.filter(({ kv }) => kv!.value.length > 100).length;
      revision = events.at(-1)!.kv!.modRevision;
    }
    return count;
  };
  for (let count = 0; count < 80; count++) {
    last = (await root.put("a", "x".repeat(250_000))).revision;
    await readUpTo(reading);
  }
  await root.compact(last - 20);

  for (const stream of streams) assert.equal(await readUpTo(stream), 80);
});

test("a watch survives routine changes, is cancelled alone at a forbidden event, and ends with its user", async (t) => {
  const { root, app, next } = await watchThroughProxy(t);
  await root.call(Auth.UserChangePassword, { name: "app", password: "app" });
  await root.access.revokeRole("app", { role: "a" });
  await root.access.grantRole("app", { role: "a" });
  await root.put("a", "allowed");
  assert.equal((await next()).events.length, 1);

  using direct = root.as({ username: "app", password: "app" });
  const watchers = [app.watch("a"), direct.watch("a")];
  await Promise.all(watchers.map((watcher) => watcher.started()));
  await root.access.revokeRole("app", { role: "a" });
  await root.put("a", "forbidden");
  const { watchId, canceled, cancelReason, events } = await next();
  assert.deepEqual([watchId, canceled, events], [0, true, []]);
  assert.match(cancelReason, /PermissionDenied desc = etcdserver: permission denied$/);
  for (const one of watchers) await assert.rejects(one[Symbol.asyncIterator]().next(), { code: "permissionDenied" });

  await root.put("b", "allowed");
  assert.equal((await next()).events.length, 1);

  await root.call(Auth.UserDelete, { name: "app" });
  await root.put("b", "forbidden");
  await assert.rejects(next(), /cannot resume the watch/);
});
