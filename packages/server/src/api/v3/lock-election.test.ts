import assert from "node:assert/strict";
import { test } from "node:test";
import {
  DeleteRangeRequest,
  type EtcdError,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  type MethodInfo,
  PutRequest,
  RangeRequest,
  services,
  v3electionpb,
  v3lockpb,
} from "@etcd-ts/proto";
import { Metadata } from "@etcd-ts/wire";
import { FakeHost } from "../../features/testing/index.ts";
import { text } from "../../member/testing/index.ts";
import { silentLogger } from "../../ports/index.ts";
import type { Caller } from "./caller.ts";
import type { LocalCalls } from "./local-calls.ts";
import { registerV3 } from "./register-v3.ts";

const { Lock, Election, Lease, KV } = services;

/** Starts a single member on fake I/O, and returns an in-process client for its API. */
async function fixture() {
  const host = new FakeHost();
  const member = await host.start();
  const calls: LocalCalls = registerV3({ unary() {}, stream() {} }, { member, log: silentLogger });
  const caller = (signal = new AbortController().signal): Caller => ({
    metadata: Metadata.empty,
    peer: { address: "test", tls: undefined },
    signal,
  });
  /** Makes a call and advances the fake clock until it completes. */
  const ask = async <Request, Response>(method: MethodInfo<Request, Response>, request: Request) =>
    settle(calls.call(method, request, caller()));
  const settle = async <T>(pending: Promise<T>): Promise<T> => {
    let isOver = false;
    const over = () => {
      isOver = true;
    };
    pending.then(over, over);
    await host.until(() => isOver);
    return pending;
  };
  const grant = async (id: bigint) => void (await ask(Lease.LeaseGrant, LeaseGrantRequest.create({ id, ttl: 60 })));
  const keys = async () => {
    const all = RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), keysOnly: true });
    return (await ask(KV.Range, all)).kvs.map(({ key }) => new TextDecoder().decode(key));
  };
  const lock = (lease: bigint, signal?: AbortSignal) =>
    calls.call(Lock.Lock, v3lockpb.LockRequest.create({ name: text("job"), lease }), caller(signal));
  return { host, member, calls, caller, ask, settle, grant, keys, lock };
}

test("a lock passes to the next waiter, and its revision increases with each holder", async () => {
  const { host, ask, settle, grant, lock } = await fixture();
  await grant(1n);
  await grant(2n);
  const first = await settle(lock(1n));
  let held = false;
  const second = lock(2n).finally(() => {
    held = true;
  });
  await host.pass(500);
  assert.equal(held, false);
  await ask(Lock.Unlock, v3lockpb.UnlockRequest.create({ key: first.key }));
  const { header, key } = await settle(second);
  assert.equal(new TextDecoder().decode(key), "job/2");
  assert.ok(header!.revision > first.header!.revision);
});

test("a waiter that disconnects leaves the queue, and a lease that the server granted for it is revoked", async () => {
  const { host, ask, settle, grant, keys, lock, member } = await fixture();
  await grant(1n);
  await grant(2n);
  await settle(lock(1n));
  const gone = new AbortController();
  const waiting = [lock(2n, gone.signal), lock(0n, gone.signal)];
  await host.until(() => member.lessor.leases().length === 3);
  await host.pass(100);
  assert.equal((await keys()).length, 3);
  gone.abort();
  for (const one of waiting) await assert.rejects(settle(one), { message: "context canceled" });
  await host.pass(100);
  assert.deepEqual(await keys(), ["job/1"]);
  assert.deepEqual([...member.lessor.leases()].sort(), [1n, 2n]);
  await ask(Lease.LeaseRevoke, LeaseRevokeRequest.create({ id: 1n }));
  assert.deepEqual(await keys(), []);
});

test("a client that disconnects while its key is being written leaves no key behind", async () => {
  const { host, settle, grant, keys, lock } = await fixture();
  await grant(1n);
  const gone = new AbortController();
  const entering = lock(1n, gone.signal);
  gone.abort();
  await assert.rejects(settle(entering), { message: "context canceled" });
  await host.pass(100);
  assert.deepEqual(await keys(), []);
});

test("cancelling a second Lock call that uses the holder's lease does not release the lock", async () => {
  const { settle, grant, keys, lock } = await fixture();
  await grant(1n);
  await settle(lock(1n));
  const gone = new AbortController();
  gone.abort();
  await assert.rejects(settle(lock(1n, gone.signal)));
  assert.deepEqual(await keys(), ["job/1"]);
});

test("a waiting Lock call fails with mutexSessionExpired if its lease is revoked before the lock is released", async () => {
  const { host, ask, settle, grant, lock } = await fixture();
  await grant(1n);
  await grant(2n);
  const first = await settle(lock(1n));
  const second = lock(2n);
  await host.pass(100);
  await ask(Lease.LeaseRevoke, LeaseRevokeRequest.create({ id: 2n }));
  await ask(Lock.Unlock, v3lockpb.UnlockRequest.create({ key: first.key }));
  await assert.rejects(settle(second), (error: EtcdError) => error.code === "mutexSessionExpired");
});

test("Observe sends each new leader's value and each proclaimed value, in order", async () => {
  const { host, calls, caller, ask, settle, grant } = await fixture();
  await grant(1n);
  await grant(2n);
  const name = text("boss");
  const seen: string[] = [];
  const gone = new AbortController();
  const stream = calls.open(Election.Observe, caller(gone.signal));
  const watching = (async () => {
    for await (const { kv } of stream) seen.push(new TextDecoder().decode(kv!.value));
  })();
  stream.send(v3electionpb.LeaderRequest.create({ name }));
  const stand = (lease: bigint, value: string) =>
    calls.call(Election.Campaign, v3electionpb.CampaignRequest.create({ name, lease, value: text(value) }), caller());
  const { leader } = await settle(stand(1n, "a"));
  await host.until(() => seen.length === 1);
  await ask(Election.Proclaim, v3electionpb.ProclaimRequest.create({ leader, value: text("a2") }));
  const next = stand(2n, "b");
  await host.pass(100);
  await ask(Election.Resign, v3electionpb.ResignRequest.create({ leader }));
  await settle(next);
  await host.until(() => seen.length === 3);
  assert.deepEqual(seen, ["a", "a2", "b"]);
  gone.abort();
  await assert.rejects(settle(watching), { message: "context canceled" });
});

/** Ways in which a waiter with lease 2 loses its place in the queue, while lease 1 holds the lock. */
const losses: Record<string, (parts: Awaited<ReturnType<typeof fixture>>) => Promise<unknown>> = {
  "lease is revoked": ({ ask }) => ask(Lease.LeaseRevoke, LeaseRevokeRequest.create({ id: 2n })),
  "key is deleted": ({ ask }) => ask(KV.DeleteRange, DeleteRangeRequest.create({ key: text("job/2") })),
  "key is deleted and created again behind another waiter": async ({ ask }) => {
    await ask(KV.DeleteRange, DeleteRangeRequest.create({ key: text("job/2") }));
    await ask(KV.Put, PutRequest.create({ key: text("job/3") }));
    await ask(KV.Put, PutRequest.create({ key: text("job/2"), lease: 2n }));
  },
  "lease has expired but is not revoked yet": async ({ member }) => {
    const timeToLive = member.lessor.timeToLive.bind(member.lessor);
    member.lessor.timeToLive = (id, options) => (id === 2n ? undefined : timeToLive(id, options));
  },
};

for (const [loss, lose] of Object.entries(losses)) {
  for (const role of ["lock waiter", "candidate"]) {
    test(`a ${role} whose ${loss} fails with mutexSessionExpired`, async () => {
      const parts = await fixture();
      const { host, calls, caller, ask, settle, grant, lock } = parts;
      await grant(1n);
      await grant(2n);
      const first = await settle(lock(1n));
      const request = v3electionpb.CampaignRequest.create({ name: text("job"), lease: 2n });
      const second = role === "candidate" ? calls.call(Election.Campaign, request, caller()) : lock(2n);
      const outcome = second.then(
        () => "won",
        (error: EtcdError) => error.code,
      );
      await host.pass(100);
      await lose(parts);
      await ask(Lock.Unlock, v3lockpb.UnlockRequest.create({ key: first.key }));
      assert.equal(await settle(outcome), "mutexSessionExpired");
    });
  }
}

test("a waiter fails as soon as its lease ends or its key is deleted, while the holder keeps the lock", async () => {
  const { host, calls, caller, ask, settle, grant, keys, lock } = await fixture();
  for (const id of [1n, 2n, 3n]) await grant(id);
  await settle(lock(1n));
  const expired = { message: "mutex: session is expired" };
  const locking = assert.rejects(lock(2n), expired);
  const campaign = v3electionpb.CampaignRequest.create({ name: text("job"), lease: 3n });
  const campaigning = assert.rejects(calls.call(Election.Campaign, campaign, caller()), expired);
  await host.pass(200);

  await ask(KV.DeleteRange, DeleteRangeRequest.create({ key: text("job/3") }));
  await settle(campaigning);
  await ask(Lease.LeaseRevoke, LeaseRevokeRequest.create({ id: 2n }));
  await settle(locking);
  assert.deepEqual(await keys(), ["job/1"]);
});
