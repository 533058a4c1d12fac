import assert from "node:assert/strict";
import { test } from "node:test";
import { askHandler, InProcessMember, textOf } from "../../api/legacy/testing/index.ts";
import { V2AuthGuard, V2AuthStore } from "../../api/v2/index.ts";
import type { Dialect } from "../../config/index.ts";
import { type HttpHandler, silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { type ClientPagesParts, createClientPages } from "./client-pages.ts";
import { createLegacyPages } from "./legacy-ports.ts";

const dialects: readonly Dialect[] = ["0.2", "0.3", "0.4", "2.3", "3.4", "3.7"];

interface Limits {
  readonly hostWhitelist?: readonly string[];
  readonly cors?: readonly string[];
  readonly dashboardReadOnly?: boolean;
  readonly isExact?: boolean;
}

function api(dialect: Dialect, limits: Limits = {}): HttpHandler {
  return createClientPages(dialect, partsOf(limits));
}

function partsOf(limits: Limits = {}): ClientPagesParts {
  const clock = new FakeClock();
  const member = new InProcessMember({
    dialect: "3.4",
    name: "m",
    peerUrl: "http://p:1",
    clientUrl: "http://c:1",
    clock,
  });
  const passwords = { hash: (text: string) => Promise.resolve(text), matches: () => Promise.resolve(true) };
  const store = new V2AuthStore({ member, passwords });
  const guard = new V2AuthGuard({ store, passwords, trustsCertificates: false });
  const metrics = new RecordedMetrics();
  const config = {
    enableV2: true,
    modules: true,
    hostWhitelist: [],
    cors: [],
    dashboardReadOnly: false,
    isExact: true,
    ...limits,
  };
  const ops = {
    member: {
      alarms: () => [],
      hasLeader: () => true,
      isLearner: () => false,
      read: () => Promise.resolve(undefined),
      clusterVersion: () => "3.7.0",
      debugVars: () => ({}),
      setLogLevel: () => {},
    },
    serverVersion: "3.7.1",
    compat: "3.7" as const,
    metrics,
    metricsText: { contentType: "", text: () => Promise.resolve("") },
    log: silentLogger,
  };
  const access = { protect: (handler: HttpHandler) => handler, onLoginRequired() {} };
  return { config, member, access, auth: { store, guard }, ops, clock, log: silentLogger };
}

for (const dialect of dialects) {
  test(`a listener of ${dialect} refuses hosts that are not on the whitelist`, async () => {
    const handler = api(dialect, { hostWhitelist: ["good"] });
    const status = async (host: string) => (await askHandler(handler, "GET /v2/keys/", { headers: { host } })).status;
    assert.deepEqual([await status("good:1"), await status("evil:1")], [200, 421]);
  });

  test(`a listener of ${dialect} allows no cross-origin reads unless configured`, async () => {
    const headers = { origin: "http://evil" };
    const allowed = async (limits: Limits) => {
      const response = await askHandler(api(dialect, limits), "GET /v2/keys/", { headers });
      return { ...response.headers, ...response.commonHeaders }["Access-Control-Allow-Origin"];
    };
    assert.equal(await allowed({}), undefined);
    assert.equal(await allowed({ cors: ["*"] }), "*");
  });

  test(`a listener of ${dialect} rejects overlong paths, including those of modules`, async () => {
    const { status } = await askHandler(api(dialect), `POST /mod/v2/lock${"/a".repeat(5_000)}`, { form: "ttl=9" });
    assert.equal(status, 400);
  });
}

/** Returns port 4001 of a plain `npm start`. `InProcessMember` is a class, so its methods are bound for the copy. */
function plainPort(): HttpHandler {
  const parts = partsOf();
  const source = parts.member as unknown as Record<string, unknown>;
  const names = [...Object.keys(source), ...Object.getOwnPropertyNames(InProcessMember.prototype)];
  const bound = (value: unknown) => (typeof value === "function" ? value.bind(source) : value);
  const member = Object.fromEntries(names.map((name) => [name, bound(source[name])])) as unknown as typeof parts.member;
  return createLegacyPages({ ...parts, member })[0]!;
}

/** Sends requests in order, and returns the last response with its body as text. */
async function lastResponse(handler: HttpHandler, lines: readonly string[], asked = {}) {
  for (const line of lines.slice(0, -1)) await askHandler(handler, line);
  const response = await askHandler(handler, lines.at(-1)!, asked);
  const headers = { ...response.headers, ...response.commonHeaders };
  return { status: response.status, headers, body: await textOf(response) };
}

const keys = ["PUT /v2/keys/a?value=1&ttl=9", "PUT /v2/keys/d?dir=true&ttl=9", "PUT /v2/keys/d/e/f?value=2"];

for (const [line, json] of [
  ["GET /v2/members"],
  ["GET /v2/members/leader"],
  ["POST /v2/members", { peerURLs: ["http://p:1"] }],
  ["GET /v2/auth/enable"],
  ["PUT /v2/auth/roles/web", { role: "web" }],
  ["PUT /v2/auth/users/ann", { user: "ann", password: "secret" }],
  ["GET /health"],
  ["GET /metrics"],
  ["GET /debug/vars"],
  ["GET /v2/keys"],
  ["HEAD /v2/keys/a"],
  ["OPTIONS /v2/keys/a"],
  ["PUT /v2/keys/a%0Ab?value=1"],
  ["PUT /v2/keys/a?refresh=true&ttl=60"],
  ["PUT /v2/keys/a?refresh=true&ttl=60&prevExist=true"],
  ["PUT /v2/keys/a?value=2&noValueOnSuccess=true"],
  ["PUT /v2/keys/a?value=2&prevExist=0"],
  ["PUT /v2/keys/a?prevExist=true"],
  ["PUT /v2/keys/d?dir=true&prevExist=true"],
  ["GET /v2/keys/d?recursive=1"],
  ["DELETE /v2/keys/d?recursive=t"],
] as const) {
  test(`after a plain npm start, port 4001 responds to ${line} as port 2379 does`, async () => {
    const lines = [...keys, line];
    const asked = { json, headers: { origin: "http://localhost:3000" } };
    assert.deepEqual(await lastResponse(plainPort(), lines, asked), await lastResponse(api("3.7"), lines, asked));
  });
}

for (const line of [
  "GET /version",
  "GET /v1/keys/a",
  "GET /v2/keys/?recursive=True",
  "GET /v2/keys/missing",
  "POST /v2/keys/d?value=1",
  "PUT /v2/keys/a?value=2&prevExist=true&ttl=60",
  "DELETE /v2/keys/a",
  "GET /unknown",
]) {
  test(`after a plain npm start, port 4001 responds to ${line} as 0.4 does`, async () => {
    const { status, headers, body } = await lastResponse(api("0.4"), [...keys, line]);
    const plain = await lastResponse(plainPort(), [...keys, line]);
    assert.deepEqual(plain, { status, headers: { ...plain.headers, ...headers }, body });
  });
}

test("after a plain npm start, port 4001 keeps a value's case, sends the cluster ID, and reports a parent's removal", async () => {
  const port = plainPort();
  assert.match((await lastResponse(port, ["PUT /v2/keys/d/a?value=True"])).body, /"value":"True"/);
  for (const line of ["PUT /v2/keys/d/a?value=2&prevValue=True", "GET /v2/keys/missing"])
    assert.ok("X-Etcd-Cluster-Id" in (await lastResponse(port, [line])).headers, line);

  const removal = JSON.parse((await lastResponse(port, ["DELETE /v2/keys/d?recursive=true"])).body);
  const watch = `GET /v2/keys/d/a?wait=true&waitIndex=${removal.node.modifiedIndex}`;
  assert.match((await lastResponse(port, ["PUT /v2/keys/d/a?value=3", watch])).body, /"action":"delete"/);
});

test("after a plain npm start, the in-order keys of the v2 libraries sort as text on port 4001 too", async () => {
  for (const agent of ["Go-http-client/1.1", "python-urllib3/1.26.12"]) {
    const { body } = await lastResponse(plainPort(), ["POST /v2/keys/d?value=1"], { headers: { "user-agent": agent } });
    assert.match(JSON.parse(body).node.key, /^\/d\/\d{20}$/);
  }
});

test("a listener of 0.4 has nothing of v2", async () => {
  assert.equal((await lastResponse(api("0.4"), ["GET /v2/members"])).status, 404);
  const { headers, body } = await lastResponse(api("0.4"), ["PUT /v2/keys/a?value=True&noValueOnSuccess=true"]);
  assert.match(body, /"value":"true"/);
  assert.equal(headers["X-Etcd-Cluster-Id"], undefined);
});

test("3.7 redirects an unclean path with 307, which keeps a POST, but a v2 path with 301 under --compat", async () => {
  for (const [request, status, location] of [
    ["POST //v3/kv/put?a", 307, "/v3/kv/put?a"],
    ["POST /v3?a", 307, "/v3/?a"],
    ["PUT /v2/keys//a", 301, "/v2/keys/a"],
  ] as const) {
    const parts = { ...partsOf(), gateway: () => undefined };
    const response = await askHandler(createClientPages("3.7", parts), request);
    assert.deepEqual([response.status, response.headers["Location"]], [status, location]);
  }
});

test("without --compat, an unclean v2 path is redirected with 307, which keeps the method and the value", async () => {
  for (const dialect of ["3.7", "0.4"] as const)
    assert.equal((await askHandler(api(dialect, { isExact: false }), "PUT /v2/keys//a")).status, 307);
});

test("a route matches a path with percent-encoded letters, and a key is decoded only once", async () => {
  const handler = api("3.7");
  assert.equal((await askHandler(handler, "GET /%76ersio%6E")).status, 200);
  assert.match(await textOf(await askHandler(handler, "PUT /v2%2Fkeys/%25%34%31")), /"key":"\/%41"/);
});
