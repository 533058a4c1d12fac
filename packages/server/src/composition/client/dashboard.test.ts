/** Tests the dashboard over real HTTP, on a member in this process. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { SlowRequest } from "../../api/dashboard/index.ts";
import { EmbeddedWorld, startEmbedded } from "../embedded/start-embedded.ts";

// Not a unit test: a server listens on a port.

const pageHeaders = { "X-Etcd-Dashboard": "1", "Content-Type": "application/json" };

interface Answer {
  readonly status: number;
  // biome-ignore lint/suspicious/noExplicitAny: responses are compared whole.
  readonly json: any;
}

async function serve(t: TestContext, flags: Readonly<Record<string, string | boolean>> = {}) {
  const server = await startEmbedded(new EmbeddedWorld(), { listen: "127.0.0.1:0", flags });
  t.after(() => server.stop());
  const [url] = server.urls;
  const ask = async (path: string, body?: object, headers: Readonly<Record<string, string>> = pageHeaders) => {
    const posted = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) };
    const response = await fetch(`${url}${path}`, { ...posted, headers, redirect: "manual" });
    const text = await response.text();
    return { status: response.status, json: text.startsWith("{") || text.startsWith("[") ? JSON.parse(text) : text };
  };
  return { ask, url };
}

type Ask = (path: string, body?: object, headers?: Readonly<Record<string, string>>) => Promise<Answer>;

const put = (ask: Ask, key: string, headers = pageHeaders) =>
  ask("/dashboard/api/v3/kv/put?encoding=utf8", { key, value: "v" }, headers);

test("/dashboard redirects to /dashboard/, and its API serves keys, cluster status, history, watchers and slow requests", async (t) => {
  const { ask, url } = await serve(t);
  const redirect = await fetch(`${url}/dashboard`, { redirect: "manual" });
  assert.deepEqual([redirect.status, redirect.headers.get("location")], [302, "dashboard/"]);
  for (const key of ["a/1", "a/2", "b"]) assert.equal((await put(ask, key)).status, 200);
  const keyAt = async (offset: number) =>
    (await ask(`/dashboard/api/key-at?prefix=${btoa("a/")}&offset=${offset}`)).json;
  assert.deepEqual([await keyAt(1), await keyAt(2)], [{ key: btoa("a/2") }, { key: null }]);
  const { json } = await ask("/mod/dashboard/api/cluster");
  assert.deepEqual(
    [json.members.length, json.members[0].role, json.leader, json.isReadOnly],
    [1, "leader", json.self, false],
  );
  assert.equal((await ask("/dashboard/api/v2/keys/x")).json.errorCode, 100);
  const { series } = (await ask("/dashboard/api/history")).json;
  assert.equal(series.put.length, series.cpu.length);
  assert.deepEqual((await ask("/dashboard/api/watchers")).json, []);
  assert.ok(Array.isArray((await ask("/dashboard/api/slow")).json));
});

test("the dashboard's reports have the title", async (t) => {
  const { ask } = await serve(t, { "dashboard-title": "staging" });
  for (const route of ["cluster", "quorum"]) assert.equal((await ask(`/dashboard/api/${route}`)).json.title, "staging");
});

test("/dashboard/api/locks lists a lock with its holder and its waiters", async (t) => {
  const { ask } = await serve(t);
  const grant = async () => BigInt((await ask("/dashboard/api/v3/lease/grant", { TTL: 60 })).json.ID);
  const first = await grant();
  const second = await grant();
  for (const lease of [second, first])
    await ask("/dashboard/api/v3/kv/put?encoding=utf8", { key: `l/${lease.toString(16)}`, lease: String(lease) });
  const [lock] = (await ask("/dashboard/api/locks")).json;
  assert.deepEqual(
    [lock.name, lock.holder.lease, lock.waiting.map(({ lease }: { lease: string }) => lease)],
    [btoa("l"), second.toString(16), [first.toString(16)]],
  );
});

test("an unrelated key under a lock's prefix is shown as the lock's holder if it is older than every waiter", async (t) => {
  const { ask } = await serve(t);
  await ask("/dashboard/api/v3/lease/grant", { ID: 7, TTL: 60 });
  await put(ask, "jobs/old");
  await ask("/dashboard/api/v3/kv/put?encoding=utf8", { key: "jobs/7", lease: 7 });
  await put(ask, "jobs/new");

  const [blocked] = (await ask("/dashboard/api/locks")).json;
  assert.deepEqual([atob(blocked.holder.key), blocked.holder.isForeign, blocked.waiting.length], ["jobs/old", true, 1]);

  await ask("/dashboard/api/v3/kv/deleterange?encoding=utf8", { key: "jobs/old" });
  const [held] = (await ask("/dashboard/api/locks")).json;
  assert.deepEqual([atob(held.holder.key), held.holder.isForeign, held.waiting], ["jobs/7", undefined, []]);
});

test("a key search is case-insensitive, and continues from the cursor of its previous page", async (t) => {
  const { ask } = await serve(t);
  const keys = Array.from({ length: 250 }, (_, at) => btoa(`a/${1000 + at}/Web`));
  for (const part of [keys.slice(0, 125), keys.slice(125), [btoa("a/db"), btoa("b/web")]])
    await ask("/dashboard/api/v3/kv/txn", { success: part.map((key) => ({ request_put: { key } })) });
  const path = `/dashboard/api/search?prefix=${btoa("a/")}&text=${btoa("wEB")}`;
  const first = (await ask(path)).json;
  const second = (await ask(`${path}&after=${first.next}`)).json;
  assert.deepEqual([[...first.keys, ...second.keys], second.next], [keys, null]);
});

test("the dashboard API returns 400 for an invalid parameter, and 404 for an unknown path or member", async (t) => {
  const { ask } = await serve(t);
  for (const [path, status] of [
    ["key-at?prefix=%C3", 400],
    ["key-at?offset=-1", 400],
    ["changes?prefix=%C3", 400],
    ["changes?from=x", 400],
    ["history?since=x", 400],
    ["history?member=1", 404],
    ["slow?member=1", 404],
    ["search?text=%C3", 400],
    ["nothing", 404],
    ["v3/nothing", 404],
    ["v2/keys/a//b", 404],
    ["v3", 404],
  ] as const)
    assert.equal((await ask(`/dashboard/api/${path}`)).status, status, path);
});

test("a write through the dashboard API without the X-Etcd-Dashboard header is rejected with 403", async (t) => {
  const { ask } = await serve(t);
  const simple = { "Content-Type": "text/plain" };
  assert.equal((await put(ask, "a", simple as never)).status, 403);
  assert.equal((await ask("/dashboard/api/key-at")).json.key, null);
});

test("a cross-site write is rejected with 403, unless --cors lists its origin", async (t) => {
  const headers = { Origin: "http://evil.example", "Content-Type": "text/plain" };
  const { ask } = await serve(t);
  const { ask: askOpen } = await serve(t, { cors: "http://evil.example" });
  const write = (to: Ask) => to("/v3/kv/put?encoding=utf8", { key: "a", value: "v" }, headers);
  assert.deepEqual([(await write(ask)).status, (await write(askOpen)).status], [403, 200]);
});

test("stopping a member ends the streams of its dashboard pages", async () => {
  const server = await startEmbedded(new EmbeddedWorld(), { listen: "127.0.0.1:0" });
  const { body } = await fetch(`${server.urls[0]}/dashboard/api/changes`, { headers: pageHeaders });
  const lines = body!.pipeThrough(new TextDecoderStream()).getReader();
  assert.match((await lines.read()).value ?? "", /^{"result":{"revision":1,"changes":\[\],"isCut":false}}\n$/);
  const stopped = server.stop();
  assert.equal((await lines.read()).done, true);
  await stopped;
});

test("a read-only dashboard rejects writes from its own page on any API path, but does not reject writes from other clients", async (t) => {
  const { ask } = await serve(t, { "dashboard-read-only": true });
  assert.equal((await put(ask, "a")).status, 403);
  const direct = (headers: Readonly<Record<string, string>>) =>
    ask("/v3/kv/put?encoding=utf8", { key: "a", value: "v" }, headers);
  assert.deepEqual([(await direct(pageHeaders)).status, (await direct({})).status], [403, 200]);
  assert.equal((await ask("/dashboard/api/v3/kv/range?encoding=utf8", { key: "a" })).json.count, "1");
  assert.equal((await ask("/dashboard/api/cluster")).json.isReadOnly, true);
});

test("the dashboard's path is not served when the dashboard is disabled", async (t) => {
  const { ask } = await serve(t, { "enable-dashboard": false });
  for (const path of ["/dashboard", "/dashboard/", "/dashboard/api/cluster", "/mod/dashboard/"])
    assert.equal((await ask(path)).status, 404, path);
});

test("browsing keys counts toward rate limits, even with authentication disabled", async (t) => {
  const { ask } = await serve(t);
  await put(ask, "a-key-that-takes-long-to-pay-off");
  await ask("/dashboard/api/v3/rate-limit/set", { name: "default", read_bytes: 1 });
  await ask("/dashboard/api/v3/kv/range", { key: btoa("a-key-that-takes-long-to-pay-off") });
  for (const path of ["key-at", "search"]) assert.equal((await ask(`/dashboard/api/${path}`)).status, 429);
  assert.equal((await ask("/dashboard/api/v3/browse/list", {})).status, 429);
});

test("with auth enabled, users must log in, and see only the keys that they may read", async (t) => {
  const { ask } = await serve(t, { "bcrypt-cost": "4" });
  const v3 = (path: string, body: object, headers = pageHeaders) => ask(`/dashboard/api/v3/${path}`, body, headers);
  for (const key of ["mine/1", "theirs/1"]) await put(ask, key);
  for (const name of ["root", "plain"]) await v3("auth/user/add", { name, password: "secret" });
  for (const [user, role] of [
    ["root", "root"],
    ["plain", "own"],
  ]) {
    await v3("auth/role/add", { name: role });
    await v3("auth/user/grant", { user, role });
  }
  const perm = { permType: "READ", key: btoa("mine/"), range_end: btoa("mine0") };
  await v3("auth/role/grant", { name: "own", perm });
  assert.equal((await v3("auth/enable", {})).status, 200);
  assert.equal((await ask("/dashboard/api/cluster")).status, 401);
  const { token } = (await v3("auth/authenticate", { name: "plain", password: "secret" })).json;
  const asPlain = { ...pageHeaders, Authorization: token };
  const seen = async (path: string) => (await ask(`/dashboard/api/${path}`, undefined, asPlain)).status;
  assert.deepEqual(
    [
      await seen("cluster"),
      await seen("history"),
      await seen(`key-at?prefix=${btoa("mine/")}`),
      await seen("key-at"),
      await seen("changes"),
    ],
    [200, 200, 200, 403, 403],
  );
  for (const path of ["search", "clients", "backup", "holders"]) assert.equal(await seen(path), 403, path);
  assert.equal(await seen(`search?prefix=${btoa("mine/")}`), 200);
  assert.deepEqual((await ask("/dashboard/api/quorum")).json, { hasLeader: true });
  assert.equal((await ask("/dashboard/api/cluster", undefined, { ...pageHeaders, Authorization: "x" })).status, 401);

  // Filtering the rows that a user may see is not a request by that user, so it is neither rate-limited nor audited as
  // denied.
  const root = (await v3("auth/authenticate", { name: "root", password: "secret" })).json;
  const asRoot = { ...pageHeaders, Authorization: root.token };
  await v3("lease/grant", { ID: 7, TTL: 60 }, asRoot);
  for (const name of ["mine/a", "mine/b", "theirs/c"]) await v3("kv/put", { key: btoa(`${name}/7`), lease: 7 }, asRoot);
  await v3("rate-limit/set", { name: "plain", reads: 1 }, asRoot);
  const locks: { name: string }[] = (await ask("/dashboard/api/locks", undefined, asPlain)).json;
  assert.deepEqual(
    locks.map(({ name }) => atob(name)),
    ["mine/a", "mine/b"],
  );
});

/** Starts a member on which alice may read and write the keys below `t/a/`, and the single key `t/b/lock`. */
async function serveTenants(t: TestContext) {
  const { ask } = await serve(t, { "bcrypt-cost": "6" });
  const callAs = (token?: string) => (path: string, body?: object) =>
    ask(`/dashboard/api/${path}`, body, { ...pageHeaders, ...(token !== undefined && { Authorization: token }) });
  const anybody = callAs();
  for (const name of ["root", "alice"]) {
    await anybody("v3/auth/user/add", { name, password: "secret" });
    await anybody("v3/auth/role/add", { name });
    await anybody("v3/auth/user/grant", { user: name, role: name });
  }
  for (const perm of [{ key: btoa("t/a/"), range_end: btoa("t/a0") }, { key: btoa("t/b/lock") }])
    await anybody("v3/auth/role/grant", { name: "alice", perm: { permType: "READWRITE", ...perm } });
  await anybody("v3/auth/enable", {});
  const logIn = async (name: string) =>
    callAs((await anybody("v3/auth/authenticate", { name, password: "secret" })).json.token);
  return { root: await logIn("root"), alice: await logIn("alice") };
}

test("a tenant sees neither the requests nor the locks of other clients, and no one sees a password's length", async (t) => {
  const { root, alice } = await serveTenants(t);
  await root("v3/lease/grant", { ID: 7, TTL: 60 });
  await root("v3/kv/put", { key: btoa("t/b/lock/7"), lease: 7 });
  assert.deepEqual([(await alice("locks")).json.length, (await root("locks")).json.length], [0, 1]);
  const slowOf = async (caller: typeof root): Promise<SlowRequest[]> => (await caller("slow")).json;
  const withPassword = (await slowOf(root)).filter(({ kind }) => kind === "Authenticate" || kind === "UserAdd");
  assert.deepEqual(new Set(withPassword.map(({ requestBytes }) => requestBytes)), new Set([0]));
  for (let left = 20; left > 0 && (await slowOf(alice)).length === 0; left--)
    for (const caller of [root, alice])
      await caller("v3/kv/put", { key: btoa("t/a/k"), value: "AAAA".repeat(300_000) });
  assert.deepEqual(new Set((await slowOf(alice)).map(({ user }) => user)), new Set(["alice"]));
});

test("a tenant sees the leases whose keys it may all read, and of those without keys only its own", async (t) => {
  const { root, alice } = await serveTenants(t);
  for (const ID of [1, 2, 3]) await root("v3/lease/grant", { ID, TTL: 60 });
  await alice("v3/lease/grant", { ID: -1, TTL: 60 });
  for (const [key, lease] of Object.entries({ "t/a/1": 1, "t/a/2": 2, "t/b/2": 2 }))
    await root("v3/kv/put", { key: btoa(key), lease });

  assert.deepEqual((await alice("leases")).json, ["1", "ffffffffffffffff"]);
  assert.equal((await root("leases")).json.length, 4);
});

test("a tenant sees the usage of the quota on its own prefix, but not of a quota that also covers other tenants' keys", async (t) => {
  const { root, alice } = await serveTenants(t);
  for (const [prefix, keys] of [
    ["t/", 3],
    ["t/a/", 2],
    ["t/b/", 2],
  ] as const)
    await root("v3/quota/set", { prefix: btoa(prefix), max_keys: keys });
  for (const key of ["t/a/1", "t/b/1", "t/b/2"]) await root("v3/kv/put", { key: btoa(key) });
  const one = (key: string) => ({ request_put: { key: btoa(key) } });
  const errorOf = async (response: Promise<Answer>) =>
    (await response).json.message.replace("etcdserver: quota exceeded: ", "");
  const errors = [
    await errorOf(alice("v3/kv/put", one("t/a/2").request_put)),
    await errorOf(alice("v3/kv/txn", { success: [one("t/a/2")] })),
    await errorOf(alice("v3/kv/txn", { success: [one("t/a/2"), one("t/a/3")] })),
    await errorOf(root("v3/kv/put", one("t/a/2").request_put)),
  ];
  assert.deepEqual(errors, [
    'prefix "t/" has no room for this request',
    'prefix "t/" has no room for this request',
    'prefix "t/a/" uses 1 of 2 keys, and the request adds 2',
    'prefix "t/" uses 3 of 3 keys, and the request adds 1',
  ]);
  assert.deepEqual(
    (await alice("v3/quota/list", {})).json.quotas.map(({ prefix }: { prefix: string }) => atob(prefix)),
    ["t/a/"],
  );
  assert.equal((await root("v3/quota/list", {})).json.quotas.length, 3);
  assert.deepEqual((await alice("cluster")).json.fullestQuota, {
    prefix: btoa("t/a/"),
    unit: "keys",
    used: 1,
    limit: 2,
  });
  assert.equal((await root("cluster")).json.fullestQuota.prefix, btoa("t/"));
});
