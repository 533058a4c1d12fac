/**
 * Checks access to a real member for combinations of route, dialect, authentication state and credential.
 * The tests read the server's route and method tables, so they cover new routes and methods too.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { EtcdClient } from "@etcd-ts/client";
import { type MethodInfo, services, WatchCreateRequest } from "@etcd-ts/proto";
import { clientRouteRules, defaultRouteRule, peerRouteRules, routeRuleOf } from "@etcd-ts/server/testing";
import { endAll } from "../../harness/index.ts";
import { freshDirectory } from "../../programs/process/index.ts";
import { basic, type Credential, httpCall, isRefusal, type Reply } from "./http-call.ts";
import { type Audience, clientProbes, type Probe, peerProbes, plainDashboardProbes } from "./route-probes.ts";
import { type Listener, makeCertificates, SecuredMember } from "./secured-member.ts";

/**
 * Whether every credential is tested against every dialect. If false, only the anonymous client is tested against every
 * dialect, and each other credential is tested against one dialect per route.
 */
const isFull = process.env["ETCD_TS_FULL_MATRIX"] === "1";

after(endAll);
const dir = freshDirectory({ after });
const certificates = await makeCertificates(dir);

/** A credential, and the kind of v3 or v2 user that it identifies. */
interface Client extends Credential {
  readonly v3Root?: true;
  readonly v3Token?: true;
  readonly v2?: "root" | "user";
}

/** The authentication state of the member. `guest` is true while the v2 guest role has full access. */
interface State {
  readonly v3: boolean;
  readonly v2: boolean;
  readonly guest?: boolean;
  readonly v3Only?: boolean;
}

async function clientsOf(member: SecuredMember): Promise<Record<string, Client>> {
  const admin = await member.token("admin");
  return {
    anonymous: {},
    "wrong password": basic("root", "wrong"),
    "unknown token": { authorization: "abcdefghijklmnop.1" },
    "v3 user's password": basic("alice", "alice-v3"),
    "v3 user's token": { ...(await member.token("alice")), v3Token: true },
    "v3 root's password": { ...basic("root", "root-v3"), v3Root: true },
    "token with the root role": { ...admin, v3Root: true, v3Token: true },
    "bearer token": { authorization: `Bearer ${admin.authorization}`, v3Root: true, v3Token: true },
    "v2 root's password": { ...basic("root", "root-v2"), v2: "root" },
    "v2 user's password": { ...basic("bob", "bob-v2"), v2: "user" },
    "certificate without a name": certificates.nameless,
    "certificate with root first": certificates.rootFirst,
    "certificate with root last": { ...certificates.rootLast, v3Root: true, v2: "root" },
    "root's certificate with a wrong password": { ...certificates.root, ...basic("root", "wrong") },
  };
}

/** Returns whether the policy in docs/security.md lets the client use a route with this audience. */
function isAllowed(audience: Audience, { state, client }: { state: State; client: Client }): boolean {
  const isOpen = !state.v3 || state.v3Only === true;
  const byV3 = isOpen || client.v3Root === true;
  const isGuest = state.guest === true && client.authorization === undefined;
  return {
    everybody: true,
    v3User: !state.v3 || client.v3Token === true,
    v3Root: byV3,
    keys: state.v2 ? client.v2 === "root" || isGuest : byV3,
    admin: state.v2 ? client.v2 === "root" : byV3,
    cluster: byV3 || (state.v2 && (state.guest === true || client.v2 !== undefined)),
  }[audience];
}

function isServed(reply: Reply, audience: Audience): boolean {
  // The JSON gateway reports a missing login with status 400.
  return !isRefusal(reply) && !(audience === "v3User" && reply.status === 400);
}

/** A probe request, and a listener that serves its route. */
interface Target {
  readonly listener: Listener;
  readonly probe: Probe;
}

/** Pairs each probe with every listener that serves it, and fails if a probe has none. Authentication must be off. */
async function targetsOf(listeners: readonly Listener[], probes: readonly Probe[]): Promise<Target[]> {
  const targets: Target[] = [];
  for (const probe of probes) {
    const [line, , body] = probe;
    for (const listener of listeners) {
      const { status, text } = await httpCall(listener.plain, line, { body });
      if (status !== 404 || text.includes("errorCode")) targets.push({ listener, probe });
    }
    assert.equal(targets.at(-1)?.probe, probe, `no listener serves ${line}`);
  }
  return targets;
}

/** Returns one target for each probe. `turn` selects among the probe's listeners, round-robin. */
function oneForEachProbe(targets: readonly Target[], turn: number): Target[] {
  return [...new Set(targets.map(({ probe }) => probe))].map((probe) => {
    const all = targets.filter((one) => one.probe === probe);
    return all[turn % all.length]!;
  });
}

async function checkMatrix(targets: readonly Target[], state: State, clients: Record<string, Client>): Promise<void> {
  const wrong: string[] = [];
  const checkClient = async ([name, client]: [string, Client], turn: number) => {
    for (const { listener, probe } of name === "anonymous" || isFull ? targets : oneForEachProbe(targets, turn)) {
      const [line, audience, body] = probe;
      const address = client.tls === undefined ? listener.plain : listener.secure;
      if (address === undefined) continue;
      const reply = await httpCall(address, line, { ...client, body });
      if (isServed(reply, audience) !== isAllowed(audience, { state, client }))
        wrong.push(`${listener.name}, ${line}, ${name}: ${reply.status} ${reply.text.slice(0, 80)}`);
    }
  };
  await Promise.all(Object.entries(clients).map(checkClient));
  assert.deepEqual(wrong.slice(0, 20), [], JSON.stringify(state));
}

/** Switches the member through every authentication state, and checks the access matrix in each. */
async function checkAllStates(member: SecuredMember, targets: readonly Target[]): Promise<void> {
  const v2Root = basic("root", "root-v2");
  await checkMatrix(targets, { v3: false, v2: false }, { anonymous: {}, "wrong password": basic("root", "wrong") });
  await member.v3("auth/enable");
  const clients = await clientsOf(member);
  await checkMatrix(targets, { v3: true, v2: false }, clients);
  await member.enableV2Auth();
  await checkMatrix(targets, { v3: true, v2: true, guest: true }, clients);
  await member.v2("DELETE /v2/auth/roles/guest", v2Root);
  await checkMatrix(targets, { v3: true, v2: true }, clients);
  assert.doesNotMatch(member.etcd.stderr, /only v2 authentication/);
  await member.v3("auth/disable", {}, await member.token("root"));
  await checkMatrix(targets, { v3: false, v2: true }, clients);
  const { warnings } = JSON.parse((await httpCall(member.address, "GET /dashboard/api/cluster")).text) as {
    warnings: string[];
  };
  assert.match(warnings.join("\n"), /^only v2 authentication is enabled.*$/);
  assert.equal((await member.etcd.logged(warnings[0]!))["level"], "warn");
}

test("client routes serve exactly the callers that the policy allows, in every authentication state and across the dialects", async () => {
  const member = await SecuredMember.start(dir, []);
  await checkAllStates(member, await targetsOf(member.listeners, clientProbes));
});

test("peer routes serve exactly the callers that the policy allows, in every authentication state", async () => {
  const member = await SecuredMember.start(dir, ["--compat=0.4", "--enable-v2"]);
  await checkAllStates(member, await targetsOf([member.peer], peerProbes));
});

test("--unsafe-auth-v3-only leaves the non-v3 APIs open to anonymous clients, and logs a warning at startup", async () => {
  const member = await SecuredMember.start(dir, ["--unsafe-auth-v3-only"]);
  assert.match(member.etcd.stderr, /"warn".*--unsafe-auth-v3-only is set/);
  const targets = await targetsOf(member.listeners, clientProbes);
  await member.v3("auth/enable");
  await checkMatrix(targets, { v3: true, v2: false, v3Only: true }, { anonymous: {} });
});

test("with authentication on, non-public routes and unknown paths return 401 to an anonymous client for six HTTP methods", async () => {
  const member = await SecuredMember.start(dir, ["--enable-dashboard=false"]);
  const targets = await targetsOf(member.listeners, plainDashboardProbes);
  await member.v3("auth/enable");
  await checkMatrix(targets, { v3: true, v2: false }, await clientsOf(member));
  const open = [
    "/health",
    "/livez",
    "/readyz",
    "/version",
    "/metrics",
    "/v3",
    "/v3beta",
    "/dashboard",
    "/mod/dashboard",
  ];
  const paths = [
    ...clientRouteRules.map(({ path }) => path).filter((path) => !open.includes(path)),
    "/later",
    "/healthy",
  ];
  for (const { name, plain } of member.listeners)
    for (const method of ["GET", "HEAD", "PUT", "POST", "DELETE", "PATCH"])
      for (const line of paths.flatMap((path) => [`${method} ${path}`, `${method} ${join(path, "a")}`]))
        assert.equal((await httpCall(plain, line)).status, 401, `${name}, ${line}`);
});

const bytes = new TextEncoder().encode("key");
const leader = { name: bytes, key: bytes, rev: 1, lease: 1n };
const { Auth, Election, Health, KV, Lock, Watch } = services;
/**
 * Map from a gRPC method to a valid request, for the methods that would reject a request with only a key and a name.
 */
const requests = new Map<unknown, object>([
  [KV.Txn, { success: [{ requestRange: KV.Range.request.create({ key: bytes }) }] }],
  [Watch.Watch, { createRequest: WatchCreateRequest.create({ key: bytes }) }],
  ...[Lock.Lock, Election.Campaign, Election.Leader, Election.Observe].map(
    (one) => [one, { name: bytes, lease: 1n }] as const,
  ),
  ...[Election.Proclaim, Election.Resign].map((one) => [one, { leader }] as const),
]);

async function outcomeOf(client: EtcdClient, method: MethodInfo<unknown, unknown>): Promise<string> {
  const request = method.request.create(requests.get(method) ?? { key: bytes, name: "a" });
  try {
    if (method.kind === "unary") await client.call(method, request as object);
    else {
      const stream = client.stream(method);
      void stream.send(request as object);
      if (method.kind !== "bidi") stream.finish();
      for await (const response of stream) return (response as { cancelReason?: string }).cancelReason ?? "served";
    }
    return "served";
  } catch (error) {
    return (error as Error).message;
  }
}

test("every gRPC method but the public ones refuses a client without a user", async () => {
  const member = await SecuredMember.start(dir, []);
  await member.v3("auth/enable");
  const { plain, secure } = member.listeners.at(-1)!;
  const open: unknown[] = [
    Auth.Authenticate,
    Auth.AuthStatus,
    Health.Check,
    Health.List,
    Health.Watch,
    services.Requests.Position,
  ];
  const methods = Object.values(services).flatMap((service) => Object.values<MethodInfo<unknown, unknown>>(service));
  using anonymous = new EtcdClient({ endpoints: plain });
  using nameless = new EtcdClient({ endpoints: secure, ...certificates.nameless });
  for (const method of methods.filter((one) => !open.includes(one)))
    for (const client of [anonymous, nameless])
      assert.match(await outcomeOf(client, method), /user name is empty|permission denied/, method.path);
  using rootFirst = new EtcdClient({ endpoints: secure, ...certificates.rootFirst });
  using rootLast = new EtcdClient({ endpoints: secure, ...certificates.rootLast });
  assert.match(await outcomeOf(rootFirst, Auth.UserList), /permission denied/);
  assert.equal(await outcomeOf(rootLast, Auth.UserList), "served");
});

test("every row of the route tables has a probe", () => {
  for (const [rules, probes] of [
    [clientRouteRules, [...clientProbes, ...plainDashboardProbes]],
    [peerRouteRules, peerProbes],
  ] as const) {
    const probed = new Set(probes.map(([line]) => routeRuleOf(rules, line.split(/[ ?]/)[1]!)));
    assert.deepEqual(
      rules.filter((rule) => !probed.has(rule)),
      [],
    );
  }
});

test("every path in the server's HTTP code has a row in a route table", () => {
  const root = fileURLToPath(new URL("../../../../packages/server/src", import.meta.url));
  const files = readdirSync(root, { recursive: true, encoding: "utf8" }).filter(
    (file) =>
      /^(api|composition\/(client|peer)|peer|member\/(cluster|integrity|snapshot))\/.*\.ts$/.test(file) &&
      // Only the gRPC proxy serves the paths of proxy-monitoring.ts, and only the journal those of audit-relay.ts.
      !/\.test\.|testing\/|\/(proxy-monitoring|audit-relay)\./.test(file),
  );
  const paths = files.flatMap(
    (file) => readFileSync(join(root, file), "utf8").match(/(?<=")\/[a-z][\w/-]*(?=")/gi) ?? [],
  );
  // These strings are not routes: the server concatenates them into longer paths.
  const fragments = ["/v1", "/v2", "/v2/", "/v2/admin/", "/mod", "/mod/", "/enable"];
  const hasRow = (path: string) =>
    [clientRouteRules, peerRouteRules].some((rules) => routeRuleOf(rules, path) !== defaultRouteRule);
  assert.ok(paths.includes("/v2/stats/self") && paths.includes("/raft/snapshot"));
  assert.deepEqual(
    paths.filter((path) => !hasRow(path) && !fragments.includes(path)),
    [],
  );
});
