import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import { CompareResult, KeyValue, type MethodInfo, RangeResponse, ResponseHeader, services } from "@etcd-ts/proto";
import { EtcdClient, op } from "../index.ts";
import { FakeMembers } from "../testing/index.ts";

const { KV, Watch } = services;
const bytes = (text: string) => new TextEncoder().encode(text);

/**
 * Returns a client whose fake member records and rejects every request. If `range` is given, it supplies the Range
 * responses.
 */
function fixture(range?: () => Partial<RangeResponse>) {
  const members = new FakeMembers();
  const requests: Record<string, unknown>[] = [];
  const methods = Object.values(services).flatMap((service) => Object.values(service)) as MethodInfo<never, never>[];
  members.add("one", (server) => {
    for (const { path, kind, request } of methods) {
      if (path === services.Requests.Position.path) continue;
      const refusal = { code: 9, message: "recorded" };
      const record = (message: Uint8Array) => requests.push(request.decode(new Uint8Array(message)));
      if (kind === "unary") {
        server.unary(path, (call) => {
          record(call.message);
          if (range === undefined || path !== KV.Range.path) call.fail(refusal);
          else call.reply(RangeResponse.encode(RangeResponse.create(range())));
        });
      } else server.stream(path, (call) => call.onMessage((message) => record(message) && call.end(refusal)));
    }
  });
  const client = new EtcdClient({ endpoints: "one", ports: members.ports });
  /** Calls `run`, and returns the requests that it sent. */
  const sent = async (run: () => unknown): Promise<Record<string, unknown>[]> => {
    await assert.rejects(async () => run(), { message: "recorded" });
    return requests.splice(0);
  };
  return { client, members, requests, sent, [Symbol.dispose]: () => void client.close() };
}

function detached(): Uint8Array {
  const view = bytes("a/");
  structuredClone(view.buffer, { transfer: [view.buffer] });
  return view;
}

const neverValid = [[], [1], Symbol("s"), () => {}, Promise.resolve(1n), new Map(), Number.NaN];
const missing = [undefined, null];
const notBytes = [
  ...neverValid,
  {},
  { length: 0 },
  0,
  5,
  5n,
  true,
  new Date(0),
  new ArrayBuffer(2),
  new Uint16Array(1),
];
const notInteger = [...neverValid, {}, "", "1x", "1e3", true, 1.5, 2 ** 53, Number.POSITIVE_INFINITY];
const wrong = {
  bytes: [...notBytes, ...missing, "\ud800", detached()],
  optionalBytes: [...notBytes, "\ud800", detached()],
  name: [...neverValid, ...missing, {}, true, 1.5, Uint8Array.of(0xff)],
  string: [...notBytes, ...missing, bytes("a")],
  strings: [...missing, "http://a:2380", [1], {}, 5],
  count: [...notInteger, -1],
  requiredCount: [...notInteger, ...missing, -1],
  operand: [...notInteger, null, { above: null }, { over: 1 }, { not: 1, blow: 2 }],
  id: [...notInteger, null, "694d7a", 2n ** 64n, { id: undefined }, { ID: "1" }],
  boolean: [...neverValid, {}, "false", "", 2],
  choice: [...neverValid, {}, "other", "toString", 0],
  options: [...neverValid, "secret", 5, 5n, true, bytes("a")],
  milliseconds: [...neverValid, {}, "5s", "", true],
  function: [...missing, {}, "f", Promise.resolve()],
  operation: [...neverValid, ...missing, {}, "a", [op.get("a")]],
  target: [
    ...[...notBytes, ...missing, { prefix: undefined }, { prefix: null }, { prefix: [] }, { prefix: 0 }, { to: "b" }],
    ...[{ from: "a", to: null }, { from: "a", to: "" }, { from: "a", end: "b" }, { from: "a", to: [] }, { from: [] }],
    ...[{ prefix: "", from: "a" }, { prefix: "", to: "b" }, { prefix: "", key: "a" }, { prefix: detached() }],
  ],
} satisfies Record<string, unknown[]>;

type Use = (client: EtcdClient, value: never) => unknown;
const create = (options: object) => new EtcdClient({ endpoints: "one", ...options });
const counts = ["revision", "limit", "minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"];

/**
 * Calls that pass the value `v` as one argument of the client API, grouped by the kind of value that the argument
 * expects.
 */
const uses: Record<keyof typeof wrong, Use[]> = {
  bytes: [
    (c, v) => c.put(v, "1"),
    (c, v) => c.put("a", v),
    (c, v) => c.get(v),
    (c, v) => c.namespace(v),
    (c, v) => c.namespace("n/").put(v, "1"),
    (c, v) => c.delete({ prefix: v }),
    (c, v) => c.delete({ from: v, to: "b" }),
    (_, v) => op.put(v, "1"),
    (_, v) => op.put("a", v),
    (_, v) => op.get(v),
    (c, v) => c.if({ key: v, version: 0 }),
    (c, v) => c.if({ key: "a", value: v }),
    (c, v) => c.if({ key: "a", value: { not: v } }),
    (c, v) => c.transact((attempt) => attempt.get(v)),
    (c, v) => c.transact(async (attempt) => attempt.put("a", v)),
    (c, v) => c.transact(async (attempt) => attempt.delete(v)),
    (c, v) => c.election("e").campaign(v),
  ],
  optionalBytes: [
    (_, v) => create({ namespace: v }),
    (c, v) => c.call(KV.DeleteRange, { key: v }),
    (c, v) => c.call(KV.Txn, { success: [{ requestPut: { key: bytes("a"), value: v } }] } as never),
  ],
  name: [(c, v) => c.lock(v), (c, v) => c.tryLock(v), (c, v) => c.election(v)],
  string: [
    ...(["addUser", "deleteUser", "rolesOf", "addRole", "deleteRole", "permissionsOf"] as const).map(
      (method): Use =>
        (c, v) =>
          c.access[method](v),
    ),
    (c, v) => c.access.changePassword("ann", { password: v }),
    (c, v) => c.access.changePassword(v, { password: "p" }),
    (c, v) => c.access.grantRole("ann", { role: v }),
    (c, v) => c.access.grantRole(v, { role: "r" }),
    (c, v) => c.access.revokeRole("ann", { role: v }),
    (c, v) => c.access.revokeRole(v, { role: "r" }),
    (c, v) => c.access.permit(v, { type: "read", target: "a" }),
    (c, v) => c.access.forbid(v, { target: "a" }),
    (c, v) => c.get("a", { metadata: { name: v } }),
    (c, v) => c.as({ username: "ann", password: v }),
    (_, v) => create({ auth: { username: v, password: "p" } }),
    (_, v) => create({ endpoints: [v] }),
  ],
  strings: [(c, v) => c.members.add(v), (c, v) => c.members.update(1n, { peerUrls: v })],
  count: [
    ...counts.map(
      (name): Use =>
        (c, v) =>
          c.getAll({ prefix: "" }, { [name]: v }),
    ),
    (_, v) => op.get("a", { revision: v }),
    (c, v) => c.pages({ prefix: "" }, { pageSize: v }),
    (c, v) => c.watch("a", { startRevision: v }),
    (c, v) => c.lock("a", { ttlSeconds: v }),
    (c, v) => c.maintenance.hashKeys({ revision: v }),
  ],
  requiredCount: [
    (c, v) => c.lease(v),
    (c, v) => c.compact(v),
    (c, v) => c.maintenance.disarm({ memberId: 1n, alarm: v }),
  ],
  operand: [(c, v) => c.if({ key: "a", version: v }), (c, v) => c.if({ key: "a", exists: true, modRevision: v })],
  id: [
    (c, v) => c.put("a", "1", { lease: v }),
    (_, v) => op.put("a", "1", { lease: v }),
    (c, v) => c.if({ key: "a", lease: v }),
    (c, v) => c.members.remove(v),
    (c, v) => c.members.promote(v),
    (c, v) => c.members.update(v, { peerUrls: [] }),
    (c, v) => c.maintenance.moveLeader(v),
  ],
  boolean: [
    (c, v) => c.put("a", "1", { keepsLease: v }),
    (c, v) => c.delete("a", { wantsPrevious: v }),
    (c, v) => c.get("a", { serializable: v }),
    (c, v) => c.get("a", { requireLeader: v }),
    (c, v) => c.if({ key: "a", exists: v }),
    (c, v) => c.compact(1, { isPhysical: v }),
    (c, v) => c.members.add(["http://a:2380"], { isLearner: v }),
    (_, v) => create({ tls: { insecureSkipVerify: v } }),
  ],
  choice: [
    (c, v) => c.getAll({ prefix: "" }, { sortBy: v }),
    (c, v) => c.watch("a", { only: v }),
    (c, v) => c.access.permit("r", { type: v, target: "a" }),
    (c, v) => c.get("a", { signal: v }),
    (c, v) => c.watch("a", { signal: v }),
    (c, v) => c.call(v, {}),
  ],
  options: [
    (c, v) => c.put("a", "1", v),
    (c, v) => c.delete("a", v),
    (c, v) => c.watch("a", v),
    (c, v) => c.lease(5, v),
    (c, v) => c.lock("a", v),
    (c, v) => c.if(v),
    (c, v) => c.do().commit(v),
    (c, v) => c.transact(async () => {}, v),
    (c, v) => c.election("e").leader(v),
    (c, v) => c.election("e").observe(v).next(),
    (c, v) => c.access.addUser("ann", v),
    (c, v) => c.maintenance.defragment(v),
    (c, v) => c.maintenance.snapshot(v).next(),
    (c, v) => c.call(KV.Range, v),
    (_, v) => new EtcdClient(v),
    (_, v) => create({ auth: v }),
  ],
  milliseconds: [
    (c, v) => c.get("a", { timeoutMs: v }),
    (c, v) => c.lock("a", { timeoutMs: v }),
    (_, v) => create({ connectTimeoutMs: v }),
    (_, v) => create({ retryTimeoutMs: v }),
    (_, v) => create({ keepaliveIntervalMs: v }),
    (_, v) => create({ keepaliveTimeoutMs: v }),
  ],
  function: [(c, v) => c.withLock("a", v), (c, v) => c.transact(v)],
  operation: [(c, v) => c.do(v), (c, v) => c.if().else(op.get("a"), v)],
  target: [
    (c, v) => c.delete(v),
    (c, v) => c.namespace("n/").delete(v),
    (c, v) => c.getAll(v),
    (c, v) => c.count(v),
    (c, v) => c.entries(v),
    (c, v) => c.watch(v),
    (_, v) => op.delete(v),
    (_, v) => op.getAll(v),
    (c, v) => c.access.permit("r", { type: "read", target: v }),
    (c, v) => c.access.forbid("r", { target: v }),
  ],
};

const isRefusal = (error: unknown) => error instanceof TypeError || error instanceof RangeError;

for (const [kind, values] of Object.entries(wrong)) {
  test(`an invalid argument throws a TypeError or RangeError before any request is sent: ${kind}`, async () => {
    using parts = fixture();
    for (const use of uses[kind as keyof typeof wrong]) {
      for (const value of values) {
        await assert.rejects(async () => use(parts.client, value as never), isRefusal, `${use} with ${inspect(value)}`);
      }
    }
    assert.deepEqual(parts.members.asked, []);
  });
}

test("misnamed, conflicting or mistyped options, such as a ttl for put(), are rejected before any request is sent", async () => {
  using parts = fixture();
  const { client } = parts;
  const mistakes = [
    () => client.put("a", "1", { ttl: 5 } as never),
    () => client.put("a", "1", { id: 5n, ttlSeconds: 5 } as never),
    () => client.delete("a/", { prefix: true } as never),
    () => client.get({ prefix: "a" } as never),
    () => client.watch("a", { revision: 5 } as never),
    () => client.lock("a", { lease: 5n } as never),
    () => client.pages({ prefix: "" }, { descending: true } as never),
    () => client.if({ key: "a", exists: true, modrevision: 5 } as never),
    () => client.if({ key: "a", prefix: "b", version: 0 }),
    () => client.call(KV.DeleteRange, { key: "a", rangeEnd: "b" } as never),
    () => client.call(KV.Range, { key: bytes("a"), range_end: bytes("b") } as never),
    () => client.access.addUser("ann", { password: null } as never),
    () => create({ auth: { token: "from a file\n" } }),
  ];
  for (const mistake of mistakes) await assert.rejects(async () => mistake(), isRefusal, String(mistake));
  assert.deepEqual(parts.members.asked, []);
  assert.throws(() => client.stream(Watch.Watch).send({ createRequest: { key: "a" } } as never), TypeError);
});

test("a loosely typed but unambiguous argument, such as a lease ID as a string, sends the same request as the declared type", async () => {
  using parts = fixture();
  const { client, sent } = parts;
  const big = 2n ** 62n + 1n;
  const foreign = runInNewContext("new Uint8Array([97])") as Uint8Array;
  const pairs: [() => unknown, () => unknown][] = [
    [() => client.put("a", "1", { lease: String(big) as never }), () => client.put("a", "1", { lease: big })],
    [() => client.put("a", "1", { lease: 7 as never }), () => client.put("a", "1", { lease: { id: 7n } })],
    [() => client.put("a", "1", { key: "b", value: "2", mine: 1 } as never), () => client.put("a", "1")],
    [() => client.put(foreign, foreign), () => client.put("a", "a")],
    [() => client.delete(foreign), () => client.delete("a")],
    [() => client.lease("300" as never), () => client.lease(300)],
    [() => client.get("a", { revision: 300n, limit: null } as never), () => client.get("a", { revision: 300 })],
    [() => client.get("a", { timeoutMs: Number.POSITIVE_INFINITY }), () => client.get("a", { timeoutMs: 2 ** 40 })],
    [() => client.getAll({ from: "a", to: undefined } as never), () => client.getAll({ from: "a", to: "\0" })],
  ];
  for (const [loose, typed] of pairs) assert.deepEqual(await sent(loose), await sent(typed), String(loose));
});

test("a condition with both `above` and `below` is sent as two comparisons", async () => {
  using parts = fixture();
  const [request] = await parts.sent(() => parts.client.if({ key: "a", version: { above: 1, below: 5 } }).commit());
  assert.deepEqual(
    (request as { compare: { result: number; version: number }[] }).compare.map(({ result, version }) => [
      result,
      version,
    ]),
    [
      [CompareResult.GREATER, 1],
      [CompareResult.LESS, 5],
    ],
  );
});

test("the client never modifies a Buffer argument, and modifying it after the call does not affect the request", async () => {
  /** Each function passes its argument to the client immediately, and returns a function that sends the request. */
  const deferred: ((client: EtcdClient, given: Uint8Array) => () => unknown)[] = [
    (c, b) => resolved(c.getAll({ prefix: b })),
    (c, b) => resolved(c.delete({ prefix: b })),
    (c, b) => resolved(c.put(b, b)),
    (c, b) => resolved(c.watch({ prefix: b }).next()),
    (c, b) => resolved(c.access.permit("r", { type: "read", target: { prefix: b } })),
    (c, b) => later(c.namespace(b), (namespace) => namespace.getAll({ prefix: "" })),
    (c, b) => later(c.entries({ from: b }), (entries) => entries.next()),
    (c, b) => later(c.if({ key: b, value: b }, { prefix: b, version: 1 }), (transaction) => transaction.commit()),
    (c, b) => later([op.put(b, b), op.get(b), op.delete({ prefix: b })], (steps) => c.do(...steps).commit()),
    (c, b) => resolved(c.transact(async (attempt) => attempt.put(b, b))),
  ];
  using parts = fixture();
  for (const use of deferred) {
    const wanted = await parts.sent(use(parts.client, bytes("t1/")));
    const buffer = Buffer.from("t1/");
    await parts.sent(use(parts.client, buffer));
    assert.equal(String(buffer), "t1/", String(use));
    const send = use(parts.client, buffer);
    buffer.fill("x");
    assert.deepEqual(await parts.sent(send), wanted, String(use));
  }
});

const resolved = (promise: Promise<unknown>) => () => promise;
const later =
  <Value>(value: Value, use: (value: Value) => unknown) =>
  () =>
    use(value);

test("a misspelled guard, lease or TTL is a TypeError, and nothing is sent", async () => {
  let sent = 0;
  using parts = fixture(() => ({ count: ++sent }));
  const slips: object[] = [{ gaurd: {} }, { gaurd: {}, ttlSeconds: 5 }, { leas: 7n }, { ttlSec: 5 }];
  for (const options of slips) await assert.rejects(parts.client.put("k", "v", options), /TypeError: .* use /);
  await assert.rejects(parts.client.delete("k", slips[0]), /gaurd is not an option of this call: use guard/);
  assert.equal(sent, 0);
});

test("a byte order mark stays in keys and values, and json() ignores it", async () => {
  using parts = fixture(() => ({ kvs: [KeyValue.create({ key: bytes("\ufeffa"), value: bytes("\ufeff[1]") })] }));
  const entry = await parts.client.get("\ufeffa");
  assert.deepEqual([entry?.key, entry?.value, entry?.json()], ["\ufeffa", "\ufeff[1]", [1]]);
});

test("pages() with revision 0 requests all later pages at the revision of the first page", async () => {
  let count = 0;
  const kvs = [KeyValue.create({ key: bytes("a") })];
  using parts = fixture(() => ({ header: ResponseHeader.create({ revision: 7 + count }), kvs, more: ++count < 3 }));
  for await (const page of parts.client.pages({ prefix: "" }, { revision: 0 })) assert.equal(page.entries.length, 1);
  assert.deepEqual(
    parts.requests.map(({ revision }) => revision),
    [0, 7, 7],
  );
});
