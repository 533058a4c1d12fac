import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import {
  auditRefusalText,
  type EtcdErrorCode,
  grpcCodes,
  LeaseGrantResponse,
  PutResponse,
  services,
  wireErrors,
} from "@etcd-ts/proto";
import { Metadata, type UnaryCall } from "@etcd-ts/wire";
import { ManualClock } from "@etcd-ts/wire/testing";
import { EtcdClient, type EtcdClientOptions } from "../index.ts";
import { FakeMembers } from "../testing/index.ts";

const { Auth, KV, Lease, Requests } = services;

/**
 * What a member does with its successive writes. `old` as the first item makes it a member that does not know request
 * IDs. `hang` and `slow` both leave a write open, but a member that starts with `hang` completes no probe either.
 */
type Script = ("old" | "ok" | "hang" | "slow" | "crash" | "audit" | EtcdErrorCode | `final ${EtcdErrorCode}`)[];

/** Returns a client of scripted members, and the writes that they receive, as "host id position". */
function fixture(t: TestContext, scripts: Record<string, Script>, options: Partial<EtcdClientOptions> = {}) {
  const clock = new ManualClock();
  const members = new FakeMembers(clock);
  const seen: string[] = [];
  const hanging: UnaryCall[] = [];
  const counts = { ids: 0, positions: 0 };

  for (const [host, script] of Object.entries(scripts)) {
    const isCutOff = script[0] === "hang";
    const write = (call: UnaryCall) => {
      const { metadata } = call;
      seen.push([host, metadata.get("etcd-request-id"), metadata.get("etcd-request-position")].join(" ").trim());

      const action = script.length > 1 ? script.shift()! : script[0]!;
      if (action === "hang" || action === "slow") hanging.push(call);
      else if (action === "crash") members.remove(host);
      else if (action === "ok") succeed(call);
      else fail(call, action);
    };

    members.add(host, (server) => {
      const position = () => Requests.Position.response.encode({ position: `p${++counts.positions}` });
      if (script[0] === "old") script.shift();
      else server.unary(Requests.Position.path, (call) => call.reply(position()));

      const token = Auth.Authenticate.response.encode({ header: undefined, token: "token" });
      server.unary(Auth.Authenticate.path, (call) => call.reply(token));
      server.unary(KV.Range.path, (call) => isCutOff || call.reply(new Uint8Array()));
      for (const { path } of [KV.Put, Lease.LeaseGrant]) server.unary(path, write);
    });
  }

  const ports = { ...members.ports, randomId: () => `id${++counts.ids}` };
  const client = new EtcdClient({ endpoints: Object.keys(scripts), ports, ...options });
  t.after(() => client.close());

  const pass = async (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 10) {
      for (let turn = 0; turn < 20; turn++) await Promise.resolve();
      clock.settle();
      clock.advance(10);
    }
  };
  /** Advances the clock until a call has ended, and returns "ok" or its error's code and message. */
  const outcomeOf = async (call: Promise<unknown>) => {
    let outcome: string | undefined;
    const end = (text: string) => {
      outcome = text;
    };
    call.then(
      () => end("ok"),
      ({ code, message }) => end(`${code}: ${message}`),
    );
    for (let round = 0; round < 6_000 && outcome === undefined; round++) await pass(10);
    return outcome ?? "pending";
  };
  return { client, clock, seen, hanging, counts, pass, outcomeOf, put: () => outcomeOf(client.put("a", "1")) };
}

function succeed(call: UnaryCall): void {
  const isPut = call.path === KV.Put.path;
  call.reply(isPut ? PutResponse.encode(PutResponse.create()) : LeaseGrantResponse.encode(LeaseGrantResponse.create()));
}

function fail(call: UnaryCall, action: string): void {
  if (action === "audit") return call.fail({ code: grpcCodes.unavailable, message: auditRefusalText });

  const { grpc: code, text: message } = wireErrors[action.replace("final ", "") as EtcdErrorCode];
  const metadata = Metadata.of(action.startsWith("final") ? [["etcd-request-outcome", "final"]] : []);
  call.fail({ code, message, metadata });
}

const unknown = /^unavailable: the request may or may not have been applied/;
const password = { auth: { username: "root", password: "secret" } };

const cases: [title: string, scripts: Record<string, Script>, outcome: RegExp, seen: string[]][] = [
  ["its member crashes", { a: ["crash"], b: ["ok"] }, /^ok/, ["a id1 p1", "b id1 p1"]],
  ["its member times out", { a: ["timeout"], b: ["ok"] }, /^ok/, ["a id1 p1", "b id1 p1"]],
  ["its only member times out", { a: ["timeout", "ok"] }, /^ok/, ["a id1 p1", "a id1 p1"]],
  ["its member has no leader", { a: ["noLeader"], b: ["ok"] }, /^ok/, ["a id1 p1", "b id2 p2"]],
  ["no member has a leader", { a: ["noLeader"], b: ["noLeader"] }, /^noLeader/, ["a id1 p1", "b id2 p2"]],
  ["it is refused", { a: ["noSpace"], b: ["ok"] }, /^noSpace/, ["a id1 p1"]],
  ["its member cannot write its audit log", { a: ["audit"], b: ["ok"] }, /^ok/, ["a id1 p1", "b id2 p2"]],
  ["its only member cannot write its audit log", { a: ["audit"] }, /its audit log$/, ["a id1 p1"]],
  ["a replica has no data yet", { a: ["replicaLoading"] }, /^replicaLoading/, ["a id1 p1"]],
  ["writes are paused", { a: ["writesPaused"], b: ["ok"] }, /^writesPaused/, ["a id1 p1"]],
  ["its position is too old", { a: ["requestIdTooOld", "ok"] }, /^ok/, ["a id1 p1", "a id2 p2"]],
  ["the leader is old", { a: ["requestIdUnsupported", "ok"] }, /^ok/, ["a id1 p1", "a"]],
  ["its member is old, and crashes", { a: ["old", "crash"], b: ["ok"] }, /^unavailable/, ["a"]],
  ["the next member is old", { a: ["crash"], b: ["old", "ok"], c: ["ok"] }, /^ok/, ["a id1 p1", "c id1 p1"]],
  ["only old members remain", { a: ["crash"], b: ["old", "ok"] }, unknown, ["a id1 p1"]],
  ["a resend is too old", { a: ["crash"], b: ["requestIdTooOld"] }, unknown, ["a id1 p1", "b id1 p1", "b id1 p1"]],
  ["a resend is refused", { a: ["crash"], b: ["noSpace"] }, unknown, ["a id1 p1", "b id1 p1", "b id1 p1"]],
  ["a resend gets its error", { a: ["crash"], b: ["final noSpace"] }, /^noSpace/, ["a id1 p1", "b id1 p1"]],
  [
    "a resend needs a login",
    { a: ["crash"], b: ["invalidAuthToken", "ok"] },
    /^ok/,
    ["a id1 p1", "b id1 p1", "b id1 p1"],
  ],
  [
    "it was applied with an outdated token",
    { a: ["hang"], b: ["final authOldRevision", "ok"] },
    /^ok/,
    ["a id1 p1", "b id1 p1", "b id2 p2"],
  ],
  [
    "one member has lost its result",
    { a: ["crash"], b: ["requestResultLost"], c: ["ok"] },
    /^ok/,
    ["a id1 p1", "b id1 p1", "c id1 p1"],
  ],
];

for (const [title, scripts, outcome, expected] of cases) {
  test(`a write keeps its ID exactly while it may take effect: ${title}`, async (t) => {
    const { put, seen } = fixture(t, scripts, password);
    assert.match(await put(), outcome);
    assert.deepEqual(seen, expected);
  });
}

test("a write leaves a member that completes nothing after 1.5 s, and its first attempt is cancelled", async (t) => {
  const { client, seen, hanging, pass, outcomeOf } = fixture(t, { a: ["hang"], b: ["hang"], c: ["ok"] });
  const put = client.put("a", "1");
  await pass(1_450);
  assert.equal(seen.length, 1);

  await pass(300);
  assert.deepEqual(seen, ["a id1 p1", "c id1 p1"]);
  assert.equal(await outcomeOf(put), "ok");
  assert.ok(hanging[0]!.cancelled);
});

const patient: Record<string, Record<string, Script>> = {
  "its member completes probes": { a: ["slow"], b: ["ok"] },
  "no member completes a probe": { a: ["hang"], b: ["hang"] },
};

for (const [title, scripts] of Object.entries(patient)) {
  test(`a write is not resent while ${title}`, async (t) => {
    const { client, seen, hanging, pass, outcomeOf } = fixture(t, scripts);
    const put = client.put("a", "1");
    await pass(6_000);
    succeed(hanging[0]!);

    assert.equal(await outcomeOf(put), "ok");
    assert.deepEqual(seen, ["a id1 p1"]);
  });
}

test("writes on which members time out are resent ten times in all, and once more for 20 successes", async (t) => {
  const { client, seen, put, outcomeOf } = fixture(t, { a: ["timeout"], b: ["timeout"] });
  for (let count = 0; count < 5; count++) assert.match(await put(), /^timeout/);
  assert.equal(seen.splice(0).length, 5 + 10);

  for (let count = 0; count < 20; count++) await outcomeOf(client.get("a"));
  await put();
  assert.equal(seen.length, 2);
});

test("resending ends at the deadline, or else after retryTimeoutMs", async (t) => {
  const { client, clock, outcomeOf, put } = fixture(t, { a: ["timeoutDueToLeaderFail"] }, { retryTimeoutMs: 3_000 });
  const startMs = clock.nowMs();
  assert.match(await outcomeOf(client.put("a", "1", { timeoutMs: 1_000 })), /^deadlineExceeded/);
  assert.ok(clock.nowMs() - startMs < 1_100);

  assert.match(await put(), /^timeout/);
  assert.ok(clock.nowMs() - startMs > 4_000 && clock.nowMs() - startMs < 5_000);
});

test("an abort cancels the open attempt", async (t) => {
  const { client, hanging, pass, outcomeOf } = fixture(t, { a: ["hang"], b: ["hang"] });
  const abort = new AbortController();
  const put = client.put("a", "1", { signal: abort.signal });
  await pass(2_000);
  abort.abort();

  assert.match(await outcomeOf(put), /^canceled/);
  await pass(100);
  assert.equal(hanging.filter(({ cancelled }) => cancelled).length, 1);
});

test("writes share a position, and an idle client fetches a new one first", async (t) => {
  const { put, pass, seen } = fixture(t, { a: ["ok"] });
  await Promise.all([put(), put()]);
  await pass(2_100);
  await put();
  assert.deepEqual(seen, ["a id1 p1", "a id2 p1", "a id3 p2"]);
});

test("a lease grant whose outcome cannot be found out is repeated without an ID", async (t) => {
  const { client, seen, outcomeOf } = fixture(t, { a: ["crash"], b: ["old", "ok"] });
  assert.equal(await outcomeOf(client.call(Lease.LeaseGrant, { ttl: 5 })), "ok");
  assert.deepEqual(seen, ["a id1 p1", "b"]);
});

test("an application's own ID is resent, and is never replaced or left out", async (t) => {
  const scripts: Record<string, Script> = { a: ["crash"], b: ["ok", "requestIdTooOld", "final authOldRevision"] };
  const { client, seen, outcomeOf } = fixture(t, scripts);
  const put = () => client.put("a", "1", { metadata: { "Etcd-Request-Id": "own", "etcd-request-position": "p" } });

  assert.equal(await outcomeOf(put()), "ok");
  assert.match(await outcomeOf(put()), /^requestIdTooOld/);
  assert.match(await outcomeOf(put()), /^authOldRevision/);
  assert.deepEqual(seen, ["a own p", "b own p", "b own p", "b own p"]);
});

test("with requestIds: false, a write has no ID and is not resent", async (t) => {
  const { put, seen, counts } = fixture(t, { a: ["crash"], b: ["ok"] }, { requestIds: false });
  assert.match(await put(), /^unavailable/);
  assert.deepEqual({ seen, positions: counts.positions }, { seen: ["a"], positions: 0 });
});
