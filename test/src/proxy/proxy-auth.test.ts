/** Tests the proxy's cache and shared watches under authentication. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient } from "@etcd-ts/client";
import { authpb, services } from "@etcd-ts/proto";
import { bin, eventually, ServerProcess } from "../harness/index.ts";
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
