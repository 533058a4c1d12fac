// Tests how a follower forwards lease requests to a scripted leader.
import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError, LeaseKeepAliveResponse, LeaseTimeToLiveResponse, leasepb } from "@etcd-ts/proto";
import type { PeerRequest, PeerResponse } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { drainMicrotasks } from "../testing/index.ts";
import { responseOf } from "../testing/scripted-peers.ts";
import { LeaseCalls, type LeaseCallsParts } from "./lease-calls.ts";

const renewed = responseOf(200, LeaseKeepAliveResponse.encode(LeaseKeepAliveResponse.create({ ttl: 9 })));

/** Returns the lease calls of a follower of member 2. A request after the last response fails. */
function fixture(...responses: (PeerResponse | Promise<PeerResponse>)[]) {
  const clock = new FakeClock();
  const leader = { id: 2n };
  const sent: (PeerRequest & { to: bigint })[] = [];
  const request = async (to: bigint, one: PeerRequest) =>
    responses[sent.push({ ...one, to }) - 1] ?? Promise.reject(new Error("down"));
  const parts = { clock, network: { request }, timeoutMs: 500, leaderId: () => leader.id, isLeader: () => false };

  const pass = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 50) await drainMicrotasks().then(() => clock.advance(50));
  };
  return { calls: new LeaseCalls(parts as unknown as LeaseCallsParts), clock, leader, sent, pass };
}

test("a forwarded renewal is retried after an error or an unreadable response, and leaves no timer", async () => {
  const { calls, clock, sent, pass } = fixture(responseOf(400, ""), responseOf(200, Uint8Array.of(0xff)), renewed);
  const [ttl] = await Promise.all([calls.renew(7n), pass(200)]);

  assert.deepEqual([ttl, clock.pendingTimers], [9, 0]);
  assert.deepEqual(
    sent.map(({ to, method, path }) => `${to} ${method} ${path}`),
    Array(3).fill("2 POST /leases"),
  );
});

test("a lease that the leader does not know has the TTL 0 when renewed, and none when queried", async () => {
  const missing = responseOf(404, "lease not found");
  assert.equal(await fixture(missing).calls.renew(7n), 0);
  assert.equal(await fixture(missing).calls.timeToLive(7n, { keys: false }), undefined);
});

test("a forwarded TTL query asks for the keys if the client does, and returns the leader's lease", async () => {
  const lease = { ttl: 3, grantedTtl: 9, keys: [] };
  const body = leasepb.LeaseInternalResponse.encode({ leaseTimeToLiveResponse: LeaseTimeToLiveResponse.create(lease) });
  const { calls, sent } = fixture(responseOf(200, body));

  assert.deepEqual(await calls.timeToLive(7n, { keys: true }), lease);
  assert.equal(sent[0]?.path, "/leases/internal");
  assert.deepEqual(
    { ...leasepb.LeaseInternalRequest.decode(sent[0].body).leaseTimeToLiveRequest },
    { id: 7n, keys: true },
  );
});

test("a request fails with a timeout if the leader stays unreachable, and is not sent while there is none", async () => {
  const unreachable = fixture();
  assert.deepEqual((await Promise.all([unreachable.calls.renew(7n), unreachable.pass(500)]))[0], etcdError("timeout"));
  assert.equal(unreachable.sent.length, 10);

  const { calls, leader, sent, pass } = fixture();
  leader.id = 0n;
  assert.deepEqual((await Promise.all([calls.timeToLive(7n, { keys: false }), pass(500)]))[0], etcdError("noLeader"));
  assert.deepEqual(sent, []);
});

test("a request that hangs at the leader is given up only when another member leads", async () => {
  const { calls, leader, sent, pass } = fixture(new Promise(() => {}), renewed);
  const ttl = calls.renew(7n);
  await pass(100);
  leader.id = 0n;
  await pass(100);
  leader.id = 2n;
  await pass(100);
  assert.equal(sent.length, 1);

  leader.id = 3n;
  await pass(100);
  assert.deepEqual([await ttl, sent[1]?.to], [9, 3n]);
});
