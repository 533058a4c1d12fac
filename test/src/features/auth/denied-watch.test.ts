/** How a watch that loses its permission ends, for each kind of client, at a member and behind the proxy. */
import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import { EtcdClient } from "@etcd-ts/client";
import { authpb, grpcCodes, services, WatchCreateRequest, WatchRequest, WatchResponse } from "@etcd-ts/proto";
import { Client, credentials, Metadata } from "@grpc/grpc-js";
import { bin, eventually, ServerProcess } from "../../harness/index.ts";
import { type ProxyProcess, startProxy } from "../../programs/proxy/index.ts";

const { Auth, Watch } = services;

let server: ServerProcess;
let proxy: ProxyProcess;
let root: EtcdClient;

before(async () => {
  server = await ServerProcess.start({ binary: bin("etcd"), flags: ["--bcrypt-cost", "4"] });
  proxy = await startProxy(["--endpoints", server.endpoint]);

  using setup = new EtcdClient({ endpoints: server.endpoint });
  for (const name of ["root", "app"]) await setup.call(Auth.UserAdd, { name, password: name });
  for (const name of ["denied", "quiet", "busy"]) {
    const perm = { permType: authpb.PermissionType.READ, key: Buffer.from(name), rangeEnd: new Uint8Array() };
    await setup.call(Auth.RoleAdd, { name });
    await setup.call(Auth.RoleGrantPermission, { name, perm });
    await setup.call(Auth.UserGrantRole, { user: "app", role: name });
  }
  await setup.call(Auth.UserGrantRole, { user: "root", role: "root" });
  await setup.call(Auth.AuthEnable, {});
  root = new EtcdClient({ endpoints: server.endpoint, auth: { username: "root", password: "root" } });
});
after(async () => {
  await (root as EtcdClient | undefined)?.close();
  await (proxy as ProxyProcess | undefined)?.stop();
  await server.stop();
});

/** Watches the keys on one stream, with the metadata of Go's clientv3 or of another library. Watch IDs start at 0. */
async function watchAs(t: TestContext, options: { endpoint: string; isGo: boolean; keys: string[]; isNew?: true }) {
  const { endpoint, isGo, keys, isNew } = options;
  await root.access.grantRole("app", { role: "denied" });
  const metadata = new Metadata();
  metadata.set("token", (await root.call(Auth.Authenticate, { name: "app", password: "app" })).token);
  if (isGo) metadata.set("client-api-version", "3.7");

  const agent = isGo ? { "grpc.primary_user_agent": "grpc-go/1.83.2" } : {};
  const client = new Client(endpoint, credentials.createInsecure(), agent);
  const encode = (request: WatchRequest) => Buffer.from(WatchRequest.encode(request));
  const stream = client.makeBidiStreamRequest(
    Watch.Watch.path,
    encode,
    (bytes) => WatchResponse.decode(bytes),
    metadata,
  );
  t.after(() => {
    stream.cancel();
    client.close();
  });

  const responses: WatchResponse[] = [];
  let code: number | undefined;
  stream.on("data", (response: WatchResponse) => responses.push(response));
  stream.on("error", (error: Error & { code: number }) => (code = error.code));

  const take = (count: number) =>
    eventually(`${count} responses`, async () => (responses.length >= count ? responses.splice(0) : undefined));
  for (const key of keys) {
    stream.write(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: Buffer.from(key) }) }));
    await take(1);
    if (isNew) continue;
    await root.put(key, "first");
    await take(1);
  }
  return { responses, take, ended: () => eventually("the stream ends", async () => code) };
}

async function deny(): Promise<number> {
  await root.access.revokeRole("app", { role: "denied" });
  return (await root.put("denied", "secret")).revision;
}

for (const place of ["member", "proxy"]) {
  const endpointOf = () => (place === "member" ? server.endpoint : proxy.endpoint);

  describe(`a denied watch at a ${place}`, () => {
    test("ends the stream of Go's client, which would drop the reason of a cancellation", async (t) => {
      const { responses, ended } = await watchAs(t, { endpoint: endpointOf(), isGo: true, keys: ["denied", "quiet"] });
      await deny();
      assert.equal(await ended(), grpcCodes.unavailable);
      assert.deepEqual(responses, []);
    });

    test("first moves the other watches of Go's client past a compaction", async (t) => {
      const { responses, ended } = await watchAs(t, { endpoint: endpointOf(), isGo: true, keys: ["denied", "quiet"] });
      await root.put("elsewhere", "1");
      await root.compact((await root.put("elsewhere", "2")).revision);

      const revision = await deny();
      await ended();
      const seen = responses.map(({ watchId, header, events, canceled }) => [
        watchId,
        header?.revision,
        events,
        canceled,
      ]);
      assert.deepEqual(seen, [[1, revision, [], false]]);
    });

    test("first moves a watch without events past the write before its creation", async (t) => {
      const written = await root.put("quiet", "before the watch");
      const watch = await watchAs(t, { endpoint: endpointOf(), isGo: true, keys: ["denied", "quiet"], isNew: true });

      await deny();
      await watch.ended();
      const seen = watch.responses.map(({ watchId, header }) => [watchId, header!.revision >= written.revision]);
      assert.deepEqual(seen, [[1, true]]);
    });

    test("is cancelled alone for other clients, and ends their stream if it is the last", async (t) => {
      const several = await watchAs(t, { endpoint: endpointOf(), isGo: false, keys: ["denied", "busy"] });
      const single = await watchAs(t, { endpoint: endpointOf(), isGo: false, keys: ["denied"] });
      await several.take(1);
      await deny();

      for (const { take } of [several, single]) assert.match((await take(1))[0]!.cancelReason, /permission denied$/);
      assert.equal(await single.ended(), grpcCodes.unavailable);
      await root.put("busy", "second");
      assert.equal((await several.take(1))[0]!.events.length, 1);
    });
  });
}
