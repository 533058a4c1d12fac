import assert from "node:assert/strict";
import { test } from "node:test";
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  quorumProbe,
  quotapb,
  RangeRequest,
  type RequestKind,
  RequestOp,
  services,
  TxnRequest,
} from "@etcd-ts/proto";
import { type Client, type ClientRequest, clientAddressOf, isDelay, type Refusal } from "../../member/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { ClientStats } from "./client-stats.ts";
import { RateLimiter } from "./rate-limiter.ts";
import { WaitQueue } from "./wait-queue.ts";

const clientOf = (parts: Partial<Client>): Client => ({ user: "", commonName: "", address: "10.0.0.1", ...parts });
const requestOf = (kind: RequestKind, client: Client): ClientRequest => {
  return { api: "grpc", method: "", kind, client, isNested: false, message: undefined, http: undefined };
};
const alice = clientOf({ user: "alice" });
const bob = clientOf({ user: "bob" });
const root = clientOf({ user: "root" });

function fixture() {
  const clock = new FakeClock();
  const rules = { rateLimits: new Map<string, quotapb.RateLimit>(), changeCount: 0 };
  const queue = new WaitQueue(clock, 1024 * 1024);
  const limiter = new RateLimiter({
    rules,
    clock,
    queue,
    metrics: new RecordedMetrics(),
    isRoot: (user) => user === "root",
    rewrittenBytesOf: () => 0,
  });
  const set = (name: string, limits: Partial<quotapb.RateLimit>) => {
    rules.rateLimits.set(name, quotapb.RateLimit.create({ name, ...limits }));
    rules.changeCount++;
  };
  /** Submits a request with a timeout, and returns its outcome, which is filled in when it is admitted or refused. */
  const submit = (request: ClientRequest, timeoutMs?: number) => {
    const startedMs = clock.nowMs();
    const outcome: { afterMs?: number; refusal?: Refusal | undefined; abandon?: () => boolean } = {};
    const done = (refusal?: Refusal) => void Object.assign(outcome, { afterMs: clock.nowMs() - startedMs, refusal });
    const verdict = limiter.check(request);
    if (verdict === undefined || !isDelay(verdict)) done(verdict);
    else outcome.abandon = verdict.start(timeoutMs === undefined ? undefined : startedMs + timeoutMs, done);
    return outcome;
  };
  /** Submits a request with a timeout of zero, and returns the refusal, or undefined if the request is admitted. */
  const check = (request: ClientRequest) => submit(request, 0).refusal;
  /** Submits 100 requests at the same instant, and returns how many are admitted. */
  const passing = (kind: RequestKind, client: Client) =>
    Array.from({ length: 100 }).filter(() => check(requestOf(kind, client)) === undefined).length;
  return { clock, limiter, queue, rules, submit, check, set, passing };
}

test("a rate limit allows a burst of one second's requests, and retryAfterMs is the time until the next token", () => {
  const { clock, check, set, passing } = fixture();
  set("alice", { writes: 4 });
  assert.deepEqual([passing("write", alice), passing("read", alice), passing("write", bob)], [4, 100, 100]);
  assert.deepEqual(check(requestOf("write", alice)), {
    code: 8,
    message: 'etcdserver: rate limit exceeded: "alice" allows 4 writes per second; retry in 250ms',
    retryAfterMs: 250,
  });
  clock.advance(250);
  assert.equal(passing("write", alice), 1);
  set("other", { reads: 1 });
  assert.equal(passing("write", alice), 0, "a change of another limit refills nothing");
  clock.advance(60_000);
  assert.equal(passing("write", alice), 4);
});

test("writes over the rate limit wait in order, and delay neither reads nor other clients", () => {
  const { clock, submit, set, passing } = fixture();
  set("default", { writes: 4 });
  passing("write", alice);
  const writes = Array.from({ length: 4 }, () => submit(requestOf("write", alice)));
  assert.deepEqual([passing("read", alice), passing("write", bob)], [100, 4]);
  assert.equal(writes[1]!.abandon?.(), true);
  clock.advance(1000);
  assert.deepEqual(
    writes.map(({ afterMs, refusal }) => refusal ?? afterMs),
    [250, undefined, 500, 750],
  );
});

test("a waiting request is rejected before its deadline, or at once if the wait would be too long or the queue is full", () => {
  const { clock, queue, submit, set, passing } = fixture();
  const write = (timeoutMs?: number, client = alice) => submit(requestOf("write", client), timeoutMs);
  set("default", { writes: 1 });
  passing("write", alice);
  const few = [write(500), write(1500), write(1500)];
  const many = Array.from({ length: 1000 }, () => write());
  assert.equal(queue.count, 256);
  passing("write", bob);
  const other = write(undefined, bob);
  clock.advance(15_000);
  assert.deepEqual(
    [...few, other, many.at(-1)!].map(({ afterMs, refusal }) => [afterMs, refusal?.code]),
    [
      [0, 8],
      [1000, undefined],
      [1000, 8],
      [1000, undefined],
      [0, 8],
    ],
  );
  assert.equal(queue.count, 0);
});

test("two clients that flood the wait queue still leave room for the requests of a third client", () => {
  const { queue, submit, set } = fixture();
  set("default", { writes: 1 });
  for (const client of [alice, bob]) for (let count = 0; count < 1000; count++) submit(requestOf("write", client));
  for (let count = 0; count < 11; count++) submit(requestOf("write", clientOf({ user: "carol" })));
  assert.equal(queue.count, 256 + 128 + 10);
});

test("a waiting request is admitted when its limit is deleted, and fails with Unavailable when the member stops", () => {
  const { clock, queue, rules, submit, set, passing } = fixture();
  set("default", { writes: 1 });
  set("bob", { writes: 1 });
  for (const client of [alice, bob]) passing("write", client);
  const first = submit(requestOf("write", alice));
  const second = submit(requestOf("write", bob));
  rules.rateLimits.delete("default");
  rules.changeCount++;
  clock.advance(250);
  queue.stop();
  assert.deepEqual([first.afterMs, first.refusal, second.refusal?.code], [250, undefined, 14]);
});

test("reads that wait for the readBytes budget are admitted one at a time, whenever it has refilled by the size of one response", () => {
  const { clock, limiter, submit, set } = fixture();
  set("alice", { readBytes: 1000 });
  for (let count = 0; count < 3; count++)
    limiter.observe(requestOf("read", alice), { code: 0, message: "", responseBytes: 500 });
  const reads = Array.from({ length: 3 }, () => submit(requestOf("read", alice)));
  clock.advance(2000);
  assert.deepEqual(
    reads.map(({ afterMs }) => Math.round(afterMs! / 100)),
    [5, 10, 15],
  );
});

test("the default limit applies separately to each client without its own limit, and exempts root and requests such as keep-alives", () => {
  const { set, passing } = fixture();
  set("default", { writes: 2, reads: 2 });
  set("user:bob", { writes: 10 });
  const clients = [alice, clientOf({ user: "default" }), clientOf({}), clientOf({ address: "10.0.0.2" }), bob, root];
  assert.deepEqual(
    clients.map((client) => passing("write", client)),
    [2, 2, 2, 2, 10, 100],
  );
  for (const kind of ["keepAlive", "health", "login", "status", "admin"] as const)
    assert.equal(passing(kind, alice), 100);
});

test("all named limits that match a client apply, and a rejected request consumes no tokens", () => {
  const { set, passing } = fixture();
  set("addr:10.0.0.1", { writes: 5 });
  set("cn:web", { writes: 3 });
  assert.equal(passing("write", clientOf({ commonName: "web" })), 3);
  assert.equal(passing("write", clientOf({ user: "web" })), 2);
});

test("a large response delays the next read until the budget has refilled", () => {
  const { clock, limiter, check, set, passing } = fixture();
  set("alice", { readBytes: 1000 });
  limiter.observe(requestOf("read", alice), { code: 0, message: "", responseBytes: 2999 });
  assert.equal(check(requestOf("read", alice))?.retryAfterMs, 2000);
  assert.equal(passing("write", alice), 100);
  clock.advance(2000);
  assert.equal(passing("read", alice), 100);
});

test("a write that exceeds the writeBytes budget delays the next write until the budget has refilled, but does not delay reads or deletes", () => {
  const { clock, check, submit, set, passing } = fixture();
  const put = { ...requestOf("write", alice), message: new Uint8Array(2999) };
  set("alice", { writeBytes: 1000 });
  assert.equal(check(put), undefined);
  assert.match(check(put)?.message ?? "", /allows 1000 written bytes per second; retry in 2000ms/);
  const waiting = submit(put);
  assert.equal(passing("read", alice), 100);
  assert.equal(check({ ...requestOf("write", alice), method: services.KV.DeleteRange.path }), undefined);
  clock.advance(2000);
  assert.deepEqual([waiting.afterMs, waiting.refusal], [2000, undefined]);
});

test("an HTTP long poll counts against the limits on reads and read bytes", () => {
  const { limiter, check, set } = fixture();
  const pollOf = (client: Client): ClientRequest => ({ ...requestOf("watch", client), api: "http" });
  set("alice", { reads: 1 });
  assert.equal(check(pollOf(alice)), undefined);
  assert.match(check(pollOf(alice))?.message ?? "", /1 reads per second/);
  set("bob", { readBytes: 10 });
  limiter.observe(pollOf(bob), { code: 0, message: "", responseBytes: 100 });
  assert.match(check(pollOf(bob))?.message ?? "", /10 read bytes per second/);
});

test("the watch limit counts a client's watches on all streams, including watches opened before the limit was set", () => {
  const { limiter, set } = fixture();
  const first = {};
  const second = {};
  limiter.watches.set(first, { client: alice, count: 2 });
  set("default", { watches: 3 });
  assert.equal(limiter.refusalOfWatch(alice), undefined);
  limiter.watches.set(second, { client: { ...alice }, count: 1 });
  assert.match(limiter.refusalOfWatch(alice)?.message ?? "", /allows 3 open watches/);
  assert.equal(limiter.refusalOfWatch(bob), undefined);
  limiter.watches.set(first, { client: alice, count: 0 });
  assert.equal(limiter.refusalOfWatch(alice), undefined);
});

test("ClientStats keeps the busiest client among 20,000 addresses, and discards its counts after ten seconds", () => {
  const clock = new FakeClock();
  const stats = new ClientStats(clock);
  const result = { code: 0, message: "", responseBytes: 10 };
  for (let at = 0; at < 20_000; at++) {
    stats.observe(requestOf("read", clientOf({ address: `a${at}` })), result);
    if (at >= 15_000) stats.observe(requestOf("write", alice), at % 5 === 0 ? { ...result, code: 8 } : result);
  }
  clock.advance(2_000);
  const { clients, windowMs } = stats.report([{ client: alice, count: 7 }]);
  const busiest = {
    name: "user:alice",
    writes: 4000,
    reads: 0,
    writeBytes: 0,
    readBytes: 0,
    rejected: 1000,
    watches: 7,
  };
  assert.deepEqual([clients[0], clients.length, windowMs], [busiest, 1000, 2000]);
  clock.advance(10_000);
  assert.deepEqual(stats.report([]).clients, []);
});

test("a client address is stripped of its port and brackets", () => {
  const remotes = ["10.0.0.1:5", "[::1]:5", "[::ffff:10.0.0.1]:5", "[fe80::1%eth0]:5", "", "/run/etcd.sock"];
  assert.deepEqual(remotes.map(clientAddressOf), ["10.0.0.1", "::1", "10.0.0.1", "fe80::1%eth0", "local", "local"]);
});

test("reads of a health check key bypass an exhausted limit, unless they are ranges or have returned large responses", () => {
  const { clock, limiter, check, set, passing } = fixture();
  const get = (key: string, rangeEnd = "") => {
    const encoder = new TextEncoder();
    const range = RangeRequest.create({ key: encoder.encode(key), rangeEnd: encoder.encode(rangeEnd) });
    return { ...requestOf("read", alice), method: services.KV.Range.path, message: RangeRequest.encode(range) };
  };
  set("alice", { reads: 1, readBytes: 1 });
  passing("read", alice);
  const gets = [get("health"), get("/registry/health"), get("unhealth"), get("health", "z")];
  assert.deepEqual(
    gets.map((one) => check(one) === undefined),
    [true, true, false, false],
  );
  limiter.observe(get("health"), { code: 0, message: "", responseBytes: 1_000_000 });
  clock.advance(1000);
  assert.ok(check(get("health")));
});

test("the probes of failure detectors neither use up a limit nor wait for it", () => {
  const { limiter, check, set, passing } = fixture();
  const probe = { ...requestOf("read", alice), method: services.KV.Range.path, message: quorumProbe };
  set("alice", { reads: 1, readBytes: 100 });

  for (const readsLeft of [1, 0]) {
    for (let count = 0; count < 200; count++) {
      assert.equal(check(probe), undefined);
      limiter.observe(probe, { code: 0, message: "", responseBytes: 30 });
    }
    assert.equal(passing("read", alice), readsLeft);
  }
});

test("deletes, lease revokes, unlocks and resignations bypass an exhausted limit, but deletes that match no key bypass it only 50 times", () => {
  const { limiter, check, set, passing } = fixture();
  const { KV, Lease, Lock, Election } = services;
  const call = ({ path }: { path: string }) => ({ ...requestOf("write", alice), method: path });
  const txn = (...operations: Partial<RequestOp>[]) => {
    const success = operations.map((operation) => RequestOp.create(operation));
    return { ...call(KV.Txn), message: TxnRequest.encode(TxnRequest.create({ success })) };
  };
  const deletes = (deleted: number) =>
    Array.from({ length: 200 }).filter(() => {
      if (check(call(KV.DeleteRange)) !== undefined) return false;
      const response = DeleteRangeResponse.encode(DeleteRangeResponse.create({ deleted }));
      limiter.observe(call(KV.DeleteRange), { code: 0, message: "", responseBytes: response.length, response });
      return true;
    }).length;
  set("alice", { writes: 1 });
  passing("write", alice);
  for (const method of [Lease.LeaseRevoke, Lock.Unlock, Election.Resign]) assert.equal(check(call(method)), undefined);
  const deletion = { requestDeleteRange: DeleteRangeRequest.create() };
  assert.equal(check(txn(deletion)), undefined);
  assert.ok(check(txn(deletion, { requestPut: PutRequest.create() })));
  assert.deepEqual([deletes(1), deletes(0)], [200, 50]);
});
