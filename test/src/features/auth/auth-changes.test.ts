/** Tests requests that are in flight, or reach a lagging member, while the authentication state changes. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { join } from "node:path";
import { after, test } from "node:test";
import { connect as connectTls } from "node:tls";
import { EtcdClient } from "@etcd-ts/client";
import { services, WatchCreateRequest } from "@etcd-ts/proto";
import { EmbeddedWorld, embeddedUrls, startEmbedded } from "@etcd-ts/server";
import { endAll, eventually } from "../../harness/index.ts";
import { freshDirectory } from "../../programs/process/index.ts";
import { basic, type Credential, httpCall, isRefusal } from "./http-call.ts";
import { makeCertificates, SecuredMember } from "./secured-member.ts";

after(endAll);
const dir = freshDirectory({ after });
const certificates = await makeCertificates(dir);
const root = basic("root", "root-v3");

/** Sends a GET request for a streaming response, and resolves when the response headers arrive. */
function open(address: string, path: string, { authorization }: Credential = {}): Promise<Response> {
  return fetch(`http://${address}${path}`, { headers: authorization === undefined ? {} : { authorization } });
}

function watcherCount(member: SecuredMember, count: number, credential: Credential): Promise<unknown> {
  return eventually(`${count} v2 watchers`, async () => {
    const { text } = await httpCall(member.address, "GET /v2/stats/store", credential);
    return (JSON.parse(text) as { watchers: number }).watchers === count || undefined;
  });
}

test("`auth enable` ends anonymous v1, v2, v3 and dashboard watches, and an anonymous waiter for a v2 lock", async () => {
  const member = await SecuredMember.start(dir, []);
  const { address } = member;
  await member.v2("POST /mod/v2/lock/l?ttl=600&value=holder", {});
  const waiter = httpCall(address, "POST /mod/v2/lock/l?ttl=600&value=waiter");
  const v1Watch = httpCall(member.listeners[0]!.plain, "POST /v1/watch/a", { body: "index=1000" });
  const streams = await Promise.all(
    ["/v2/keys/a?wait=true", "/v2/keys/a?wait=true&stream=true", "/dashboard/api/changes"].map((path) =>
      open(address, path),
    ),
  );
  using client = new EtcdClient({ endpoints: address });
  const watch = client.stream(services.Watch.Watch);
  void watch.send({ createRequest: WatchCreateRequest.create({ key: Uint8Array.of(97) }) });
  const responses = watch[Symbol.asyncIterator]();
  await responses.next();
  const v3Watch = responses.next().then(({ value }) => JSON.stringify(value?.events.length), String);
  await watcherCount(member, 4, {});

  await member.v3("auth/enable");
  await watcherCount(member, 0, root);
  await member.v2("PUT /v2/keys/a?value=secret", root);
  await member.v3("kv/put", { key: btoa("a"), value: btoa("secret") }, await member.token("root"));
  assert.match(await v3Watch, /authentication was enabled/);
  assert.deepEqual([(await waiter).status, (await v1Watch).status], [401, 401]);
  for (const stream of streams) assert.doesNotMatch(await stream.text(), /secret|c2VjcmV0/);
  assert.doesNotMatch((await httpCall(address, "GET /v2/keys/_etcd/mod/lock/l", root)).text, /waiter/);
});

test("a v2 watch delivers no event if its client has lost access since the watch began", async () => {
  const member = await SecuredMember.start(dir, []);
  await member.v3("auth/enable");
  const watch = (credential: Credential) => open(member.address, "/v2/keys/a?wait=true", credential);
  const demoted = await watch(basic("admin", "admin-v3"));
  const kept = await watch(root);
  await member.v3("auth/user/revoke", { name: "admin", role: "root" }, await member.token("root"));
  await member.v2("PUT /v2/keys/a?value=secret", root);
  assert.equal(await demoted.text(), "");
  assert.match(await kept.text(), /secret/);

  await member.enableV2Auth();
  const guest = await watch({});
  assert.equal(guest.status, 200);
  assert.match(
    (await httpCall(member.address, "GET /dashboard/api/cluster", await member.token("root"))).text,
    /guest role may write/,
  );
  await member.v2("DELETE /v2/auth/enable", basic("root", "root-v2"));
  await member.v2("PUT /v2/keys/a?value=secret", root);
  assert.equal(await guest.text(), "");
});

test("a password change invalidates the old password and its signed tokens", async () => {
  const member = await SecuredMember.start(dir, [
    `--auth-token=jwt,sign-method=ES256,priv-key=${join(dir, "server-key.pem")}`,
  ]);
  await member.v3("auth/enable");
  const token = await member.token("root");
  const statuses = () =>
    Promise.all(
      [root, token, basic("root", "new")].map(
        async (one) => (await httpCall(member.address, "GET /v2/keys/", one)).status,
      ),
    );
  assert.deepEqual(await statuses(), [200, 200, 401]);
  await member.v3("auth/user/changepw", { name: "root", password: "new" }, token);
  assert.deepEqual(await statuses(), [401, 401, 200]);
});

test("a v2 role that may only write cannot read through a v1 watch", async () => {
  const member = await SecuredMember.start(dir, []);
  await member.enableV2Auth();
  await member.v2("PUT /v2/keys/a?value=secret", {});
  await member.v2("PUT /v2/auth/roles/guest", basic("root", "root-v2"), {
    role: "guest",
    revoke: { kv: { read: ["/*"] } },
  });
  assert.ok(isRefusal(await httpCall(member.listeners[2]!.plain, "POST /v1/watch/a", { body: "index=1" })));
});

test("a follower that has not yet applied `auth enable` rejects anonymous writes once it catches up", async (t) => {
  const world = new EmbeddedWorld();
  const names = ["m1", "m2", "m3"];
  const flags = {
    "initial-cluster": names.map((name) => `${name}=${embeddedUrls(name).peer}`).join(),
    "bcrypt-cost": 4,
  };
  const all = await Promise.all(
    names.map((name) => startEmbedded(world, { listen: "127.0.0.1:0", flags: { ...flags, name } })),
  );
  t.after(async () => {
    await Promise.all(all.map((one) => one.stop()));
    world.clock.end();
  });
  const [leader, follower] = [true, false].map((leads) => all.find(({ member }) => member.isLeader === leads)!);
  const [atLeader = "", atFollower = ""] = [leader, follower].map((one) => new URL(one!.urls[0]!).host);
  await httpCall(atLeader, "POST /v3/auth/user/add", { body: { name: "root", password: "root-v3" } });
  await httpCall(atLeader, "POST /v3/auth/user/grant", { body: { user: "root", role: "root" } });
  assert.equal((await httpCall(atFollower, "PUT /v2/keys/before?value=1")).status, 201);

  // Cut one direction only: the follower no longer hears from the leader, but its own messages still reach the leader.
  world.network.cut(leader!.member.memberId, follower!.member.memberId);
  assert.equal((await httpCall(atLeader, "POST /v3/auth/enable", { body: {} })).status, 200);
  const write = httpCall(atFollower, "PUT /v2/keys/after?value=1");
  const grant = httpCall(atFollower, "POST /v3/lease/grant", { body: { TTL: 60 } });
  assert.equal((await httpCall(atFollower, "GET /v2/keys/before")).status, 200);
  world.network.heal();
  assert.equal((await write).status, 401);
  assert.match((await grant).text, /user name is empty/);
  assert.equal((await httpCall(atLeader, "GET /v2/keys/after?quorum=true", root)).status, 404);
  assert.equal((await httpCall(atFollower, "PUT /v2/keys/after?value=1", root)).status, 201);
});

test("a client that half-closes gets its response, with and without TLS", async () => {
  const member = await SecuredMember.start(dir, []);
  await member.v3("auth/enable");
  const { plain, secure } = member.listeners.at(-1)!;
  const portOf = (address: string) => ({ host: "127.0.0.1", port: Number(address.split(":")[1]) });
  const posts = [
    ["/v2/keys/queue?value=1", root, ""],
    ["/mod/v2/lock/l?ttl=600&value=a", root, ""],
    ["/v3/kv/put", await member.token("root"), '{"key":"YQ=="}'],
    ["/v3/auth/authenticate", root, '{"name":"alice","password":"alice-v3"}'],
  ] as const;
  const connectors = [
    () => connect(portOf(plain)),
    () => connectTls({ ...portOf(secure), ...certificates.nameless.tls }),
  ];

  for (const [path, { authorization }, body] of posts) {
    const request =
      `POST ${path} HTTP/1.1\r\nHost: a\r\nAuthorization: ${authorization}\r\n` +
      `Content-Length: ${body.length}\r\n\r\n${body}`;

    for (const open of connectors) {
      // A busy machine can pause the member, which then briefly treats a half-close as a cancellation (ADR 0035).
      const response = await eventually(`${path} is not canceled`, async () => {
        const text = (await open().end(request).toArray()).join("");
        return text.includes("canceled") ? undefined : text;
      });
      assert.match(response, /^HTTP\/1.1 20[01] /, path);
    }
  }
});

test("--client-cert-allowed-cn checks the last common name of a certificate that has several", async () => {
  const member = await SecuredMember.start(dir, ["--client-cert-allowed-cn=root"]);
  const { secure } = member.listeners.at(-1)!;
  assert.equal((await httpCall(secure, "GET /version", certificates.rootLast)).status, 200);
  await assert.rejects(httpCall(secure, "GET /version", certificates.rootFirst));
  assert.equal((await member.etcd.logged("rejected connection on client endpoint"))["common-name"], "alice");
  const session = connectHttp2(`https://${secure}`, certificates.rootLast.tls);
  const [headers] = (await once(session.request({ ":path": "/version" }), "response")) as [Record<string, unknown>];
  session.destroy();
  assert.equal(headers[":status"], 200);
});

test("the gateway maps FailedPrecondition to HTTP 400 with --compat=3.7, and to 412 with --compat=3.4", async () => {
  for (const [compat, status] of [
    ["3.7", 400],
    ["3.4", 412],
  ] as const) {
    const world = new EmbeddedWorld();
    const server = await startEmbedded(world, { listen: "127.0.0.1:0", flags: { compat } });
    const add = () => httpCall(new URL(server.urls[0]!).host, "POST /v3/auth/role/add", { body: { name: "app" } });
    const statuses = [(await add()).status, (await add()).status];
    await server.stop();
    world.clock.end();
    assert.deepEqual(statuses, [200, status]);
  }
});

test("a peer certificate authorizes a request to 0.4's /join, but not to /v2/admin/config", async () => {
  const files = { "cert-file": "server.pem", "key-file": "server-key.pem", "trusted-ca-file": "ca.pem" };
  const tls = Object.entries(files).map(([flag, file]) => `--peer-${flag}=${join(dir, file)}`);
  const member = await SecuredMember.start(dir, ["--compat=0.4", "--peer-client-cert-auth", ...tls]);
  await member.v3("auth/enable");
  const ask = (line: string) => httpCall(member.peer.plain, line, { ...certificates.alice, body: {} });
  assert.match((await ask("POST /join")).text, /a join request must include/);
  assert.equal((await ask("PUT /v2/admin/config")).status, 401);
});
