/** The access matrix after a revocation: each kind of stream, with each kind of credential. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { EtcdClient, type EtcdError } from "@etcd-ts/client";
import { services, WatchCreateRequest } from "@etcd-ts/proto";
import { endAll, eventually } from "../../harness/index.ts";
import { freshDirectory } from "../../programs/process/index.ts";
import { startProxy } from "../../programs/proxy/index.ts";
import { basic, httpCall } from "./http-call.ts";
import { makeCertificates, SecuredMember } from "./secured-member.ts";

after(endAll);
const dir = freshDirectory({ after });
const certificates = await makeCertificates(dir);
writeFileSync(join(dir, "jwt"), "a secret that signs the tokens of this test");
const tokenKinds = { simple: "simple", JWT: `jwt,sign-method=HS256,priv-key=${join(dir, "jwt")}` };

const range = { key: btoa("app/"), range_end: btoa("app0") };
const everyStream = ["gRPC", "election", "JSON", "dashboard", "proxy", "certificate"];

type Request = [path: string, body: object];
const grant = (permType: string): Request => ["auth/role/grant", { name: "app", perm: { permType, ...range } }];
const revoke: Request = ["auth/role/revoke", { role: "app", ...range }];
const leaveRole: Request = ["auth/user/revoke", { name: "alice", role: "app" }];
const joinRole: Request = ["auth/user/grant", { user: "alice", role: "app" }];

/** Changes of access, each with the streams of `alice` that outlast it. */
const changes: [requests: Request[], survivors: string[]][] = [
  [[["auth/role/add", { name: "unrelated" }]], everyStream],
  [[["auth/user/changepw", { name: "admin", password: "another" }]], everyStream],
  [[["auth/user/changepw", { name: "alice", password: "alice-v3" }]], everyStream],
  [[revoke, grant("READWRITE")], everyStream],
  [[leaveRole, joinRole], everyStream],
  [[["auth/user/changepw", { name: "alice", password: "another" }]], ["certificate"]],
  [[grant("WRITE")], []],
  [[revoke], []],
  [[["auth/role/delete", { role: "app" }]], []],
  [[leaveRole], []],
  [[["auth/user/delete", { name: "alice" }]], []],
];

/** Collects the text of a stream in the background. */
function collect(pieces: AsyncIterable<string>) {
  const seen = { text: "", hasEnded: false };
  const read = async () => {
    for await (const piece of pieces) seen.text += piece;
  };
  const end = () => {
    seen.hasEnded = true;
  };
  read().then(end, end);
  return seen;
}

async function* overHttp(url: string, init: RequestInit): AsyncGenerator<string> {
  for await (const piece of (await fetch(url, init)).body!) yield Buffer.from(piece).toString();
}

async function* watch(client: EtcdClient): AsyncGenerator<string> {
  const stream = client.stream(services.Watch.Watch);
  void stream.send({ createRequest: WatchCreateRequest.create({ key: Buffer.from("app/db") }) });
  for await (const { events, canceled } of stream) {
    if (canceled) return;
    yield events.map(({ kv }) => Buffer.from(kv!.value).toString("base64")).join();
  }
}

for (const [kind, flag] of Object.entries(tokenKinds)) {
  test(`with ${kind} tokens, a change of access ends exactly the streams that may no longer read`, async (t) => {
    const auditLog = join(dir, `audit-${kind}`);
    const member = await SecuredMember.start(dir, [`--auth-token=${flag}`, `--audit-log=${auditLog}`]);
    await member.v3("auth/enable");
    const proxy = await startProxy(["--endpoints", member.address]);
    t.after(() => proxy.stop());
    const asRoot = async (path: string, body: object) =>
      httpCall(member.address, `POST /v3/${path}`, { ...(await member.token("root")), body });
    // The key also leads an election, so it needs a lease.
    await asRoot("lease/grant", { ID: 1, TTL: 3_600 });
    const put = (value: string) => asRoot("kv/put", { key: btoa("app/db"), value: btoa(value), lease: 1 });

    for (const [requests, survivors] of changes) {
      await asRoot("auth/user/changepw", { name: "alice", password: "alice-v3" });
      await asRoot("auth/role/add", { name: "app" });
      await asRoot(...grant("READ"));
      await asRoot(...joinRole);
      await put("before");

      const headers = await member.token("alice");
      const auth = { token: headers.authorization };
      using direct = new EtcdClient({ endpoints: member.address, auth });
      using proxied = new EtcdClient({ endpoints: proxy.endpoint, auth });
      using certified = new EtcdClient({
        endpoints: `https://${member.listeners.at(-1)!.secure}`,
        ...certificates.alice,
      });
      const post = (route: string, request: object) =>
        overHttp(`http://${member.address}/v3/${route}`, { method: "POST", headers, body: JSON.stringify(request) });
      const streams = [
        watch(direct),
        post("election/observe", { name: btoa("app") }),
        post("watch", { create_request: range }),
        overHttp(`http://${member.address}/dashboard/api/changes?prefix=${encodeURIComponent(range.key)}`, { headers }),
        watch(proxied),
        watch(certified),
      ].map(collect);
      await eventually("every stream is open", async () => {
        await put("public");
        return streams.every(({ text }) => text.includes(btoa("public"))) || undefined;
      });

      // An event that is still due would meet the gap between two requests.
      await put("latest");
      await eventually(
        "no event is due",
        async () => streams.every(({ text }) => text.includes(btoa("latest"))) || undefined,
      );

      const change = JSON.stringify(requests);
      for (const request of requests) assert.equal((await asRoot(...request)).status, 200);
      await put("secret");
      const hasSecret = ({ text }: { text: string }) => text.includes(btoa("secret"));
      const isOver = ({ text, hasEnded }: (typeof streams)[0]) => hasEnded || text.includes('"canceled":true');
      await eventually(change, async () => streams.every((one) => isOver(one) || hasSecret(one)) || undefined);
      assert.deepEqual(
        everyStream.filter((_name, index) => hasSecret(streams[index]!)),
        survivors,
        change,
      );
    }
    assert.match(readFileSync(auditLog, "utf8"), /"user":"alice".*"api":"json","kind":"watch".*"result":"denied"/);
  });
}

test("a JWT administers until its user's password changes, and a deleted user's certificate can only monitor", async () => {
  const member = await SecuredMember.start(dir, [`--auth-token=${tokenKinds.JWT}`]);
  await member.v3("auth/enable");
  const root = await member.token("root");
  const admin = await member.token("admin");
  const alice = await member.token("alice");
  const statusOf = async (path: string, credential: object, body = {}) =>
    (await httpCall(member.address, `POST /v3/${path}`, { ...credential, body })).status;

  await member.v3("auth/user/delete", { name: "alice" }, root);
  assert.equal(await statusOf("auth/user/list", admin), 200);
  await member.v3("auth/user/changepw", { name: "admin", password: "another" }, root);
  assert.equal(await statusOf("auth/role/add", admin, { name: "r" }), 401);
  assert.equal(await statusOf("maintenance/snapshot", admin), 401);
  assert.equal(await statusOf("lease/grant", alice, { TTL: 60 }), 401);

  using certified = new EtcdClient({ endpoints: `https://${member.listeners.at(-1)!.secure}`, ...certificates.alice });
  const isDenied = ({ code }: EtcdError) => code === "permissionDenied";
  await assert.rejects(certified.call(services.Lease.LeaseGrant, { ttl: 60 }), isDenied);
  assert.equal((await certified.call(services.Cluster.MemberList, {})).members.length, 1);
  assert.notEqual((await certified.call(services.Maintenance.Status, {})).leader, 0n);
  assert.deepEqual((await certified.call(services.Maintenance.Alarm, {})).alarms, [], "health probes keep working");

  await member.v3("auth/user/add", { name: "alice", password: "somebody else" }, root);
  await member.v3("auth/user/grant", { user: "alice", role: "root" }, root);
  assert.equal(await statusOf("auth/user/list", alice), 401);
});

test("a v2 watch with a JWT outlasts a change of other users, but not one of its password", async () => {
  const member = await SecuredMember.start(dir, [`--auth-token=${tokenKinds.JWT}`]);
  await member.v3("auth/enable");
  const url = `http://${member.address}/v2/keys/a?wait=true&stream=true`;
  const seen = collect(overHttp(url, { headers: await member.token("admin") }));
  const receives = (value: string) =>
    eventually(value, async () => {
      await member.v2(`PUT /v2/keys/a?value=${value}`, await member.token("root"));
      return seen.text.includes(value) ? "yes" : seen.hasEnded ? "no" : undefined;
    });
  assert.equal(await receives("first"), "yes");

  await member.v3("auth/user/delete", { name: "alice" }, await member.token("root"));
  assert.equal(await receives("second"), "yes");

  await member.v3("auth/user/changepw", { name: "admin", password: "another" }, await member.token("root"));
  assert.equal(await receives("third"), "no");
});

test("the watches of a deleted v2 user deliver nothing, in any dialect", async () => {
  const member = await SecuredMember.start(dir, []);
  await member.enableV2Auth();
  const root = basic("root", "root-v2");
  await member.v2("PUT /v2/auth/users/bob", root, { user: "bob", grant: ["guest"] });

  const urls = member.listeners.map(({ plain }) => `http://${plain}/v2/keys/a?wait=true`);
  urls.push(`${urls.at(-1)}&stream=true`, `http://${member.listeners[0]!.plain}/v1/watch/a`);
  const open = (name: string) => {
    const headers = { authorization: basic(name, `${name}-v2`).authorization! };
    return urls.map((url) => collect(overHttp(url, { headers })));
  };
  const revoked = open("bob");
  const kept = open("root");
  await eventually("every watch is open", async () => {
    const { text } = await httpCall(member.address, "GET /v2/stats/store");
    return text.includes(`"watchers":${2 * urls.length}`) || undefined;
  });

  await member.v2("DELETE /v2/auth/users/bob", root);
  await member.v2("PUT /v2/keys/a?value=secret", root);
  await eventually("root has the event", async () => kept.every(({ text }) => text.includes("secret")) || undefined);
  await eventually("bob's watches end", async () => revoked.every(({ hasEnded }) => hasEnded) || undefined);
  for (const { text } of revoked) assert.doesNotMatch(text, /secret/);
});

test("a v2 user who is deleted while waiting for a lock does not get it", async () => {
  const member = await SecuredMember.start(dir, []);
  await member.enableV2Auth();
  const root = basic("root", "root-v2");
  await member.v2("PUT /v2/auth/users/bob", root, { user: "bob", grant: ["guest"] });
  const queue = async () => (await httpCall(member.address, "GET /v2/keys/_etcd/mod/lock/l", root)).text;

  await member.v2("POST /mod/v2/lock/l?ttl=600&value=holder", root);
  const waiter = httpCall(member.address, "POST /mod/v2/lock/l?ttl=600&value=bob", basic("bob", "bob-v2"));
  await eventually("bob waits", async () => (await queue()).includes("bob") || undefined);

  await member.v2("DELETE /v2/auth/users/bob", root);
  await member.v2("DELETE /mod/v2/lock/l?value=holder", root);
  assert.equal((await waiter).status, 401);
  assert.doesNotMatch(await queue(), /bob/);
});
