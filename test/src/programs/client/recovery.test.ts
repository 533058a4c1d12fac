import assert from "node:assert/strict";
import { test } from "node:test";
import { type EtcdClient, type EtcdError, services, type Watcher } from "@etcd-ts/client";
import { SimulatedCluster, type TokenKind, tokenTtlMs } from "./simulated-cluster.ts";

const start = (tokens: TokenKind = "jwt") => SimulatedCluster.start({ seed: 1, tokens });
const bytes = (text: string) => new TextEncoder().encode(text);

async function watching(cluster: SimulatedCluster, { user, key }: { user: EtcdClient; key: string }): Promise<Watcher> {
  const watcher = user.watch(key);
  await cluster.finish(watcher.started());
  return watcher;
}

/** Puts a key as root, and checks that it is the watcher's next event. */
async function expectEvent(
  cluster: SimulatedCluster,
  { watcher, key }: { watcher: Watcher; key: string },
): Promise<void> {
  const { revision } = await cluster.finish(cluster.root.put(key, ""));
  assert.equal((await cluster.finish(watcher.next(), 1_000)).value?.revision, revision);
}

const staleTokens: Record<string, (cluster: SimulatedCluster) => Promise<unknown>> = {
  "the token has expired": (cluster) => cluster.pass(2 * tokenTtlMs),
  "an unrelated role was added": (cluster) => cluster.finish(cluster.root.access.addRole("other")),
  "all members have restarted": (cluster) => {
    for (const host of cluster.hosts) host.crash("kill", 100);
    return cluster.pass(4_000);
  },
};

for (const tokens of ["simple", "jwt"] as const) {
  for (const [cause, makeStale] of Object.entries(staleTokens)) {
    test(`with ${tokens} tokens, watches and elections keep working after ${cause}`, async () => {
      using cluster = await start(tokens);
      const ann = cluster.client("ann");
      const bob = cluster.client("bob");
      const waiter = cluster.client("bob");
      const old = await watching(cluster, { user: ann, key: "stable/a" });
      const leader = await cluster.finish(bob.election("stable/e").campaign("first"));
      const observer = cluster.client("ann").election("stable/e").observe();
      assert.equal((await cluster.finish(observer.next())).value?.value, "first");
      const observed = observer.next();
      const second = waiter.election("stable/e").campaign("second");
      await cluster.pass(100);
      const before = cluster.requests.length;
      await makeStale(cluster);
      await expectEvent(cluster, { watcher: await watching(cluster, { user: ann, key: "stable/b" }), key: "stable/b" });
      await expectEvent(cluster, { watcher: old, key: "stable/a" });
      await cluster.pass(12_000);
      assert.equal(leader.signal.aborted, false);
      await cluster.finish(leader.resign());
      await cluster.finish(second, 1_000);
      assert.equal((await cluster.finish(observed, 1_000)).value?.value, "second");
      assert.ok(cluster.requests.length - before < 80, `${cluster.requests.length - before} streams and logins`);
    });
  }
}

test("a Lock call whose auth token expires while it waits logs in again and gets the lock", async () => {
  using cluster = await start();
  const ann = cluster.client("ann");
  const first = await cluster.finish(cluster.root.lock("stable/l"));
  const lease = await cluster.finish(ann.lease(60));
  const second = ann.call(services.Lock.Lock, { name: bytes("stable/l"), lease: lease.id });
  await cluster.pass(15_000);
  await cluster.finish(first.release());
  assert.deepEqual((await cluster.finish(second)).key, bytes(`stable/l/${lease.id.toString(16)}`));
});

test("leases on keys that the user may no longer access are lost with permissionDenied, and other leases are kept", async () => {
  using cluster = await start("simple");
  const ann = cluster.client("ann");
  const hold = async (key: string) => {
    const lease = await ann.lease(key.startsWith("stable/") ? 2 : 6);
    await ann.put(key, "", { lease });
    return lease;
  };
  const refused = await cluster.finish(Promise.all(Array.from({ length: 150 }, (_, n) => hold(`volatile/${n}`))));
  const kept = await cluster.finish(hold("stable/a"));
  await cluster.finish(cluster.setVolatileAccess(false));
  await cluster.pass(8_000);
  assert.equal(kept.isHeld, true);
  for (const { signal } of refused) assert.equal(signal.reason.cause.code, "permissionDenied");
});

test("a short lease, with no other traffic, is renewed with a new JWT after a change of roles", async () => {
  using cluster = await start();
  const ann = cluster.client("ann");
  const lease = await cluster.finish(ann.lease(2));
  await cluster.finish(ann.put("stable/a", "", { lease }));
  await cluster.finish(cluster.root.access.addRole("other"));
  await cluster.pass(3_000);
  assert.equal(lease.isHeld, true);
});

test("a lease survives if the user's access to its key is revoked, and granted again before the lease expires", async () => {
  using cluster = await start();
  const ann = cluster.client("ann");
  const lease = await cluster.finish(ann.lease(9));
  await cluster.finish(ann.put("volatile/a", "", { lease }));
  await cluster.finish(cluster.setVolatileAccess(false));
  await cluster.pass(5_000);
  await cluster.finish(cluster.setVolatileAccess(true));
  await cluster.pass(10_000);
  assert.equal(lease.isHeld, true);
});

test("logging in again for a new watch does not make an existing idle watch resume from a compacted revision", async () => {
  using cluster = await start();
  const ann = cluster.client("ann");
  const quiet = await watching(cluster, { user: ann, key: "stable/a" });
  await cluster.finish(cluster.root.put("other", ""));
  await cluster.finish(cluster.root.put("other", "").then(({ revision }) => cluster.root.compact(revision)));
  await cluster.pass(2 * tokenTtlMs);
  await watching(cluster, { user: ann, key: "stable/b" });
  await expectEvent(cluster, { watcher: quiet, key: "stable/a" });
});

test("after a change of password, watches and a lease fail without a retry storm", async () => {
  using cluster = await start();
  const ann = cluster.client("ann");
  const old = await watching(cluster, { user: ann, key: "stable/a" });
  const lease = await cluster.finish(ann.lease(6));
  await cluster.finish(cluster.root.access.changePassword("ann", { password: "new" }));
  const before = cluster.requests.length;
  await assert.rejects(cluster.finish(ann.watch("stable/b").next()), { code: "authFailed" });
  await cluster.until(() => lease.signal.aborted, 6_000);
  assert.equal(lease.signal.reason.cause.code, "authFailed");
  assert.ok(cluster.requests.length - before < 20, `${cluster.requests.length - before} streams and logins`);
  await assert.rejects(cluster.finish(old.next()), { code: "authFailed" });
});

test("a client with a fixed token that is outdated fails calls and new watches at once, but keeps its existing watches", async () => {
  using cluster = await start();
  const login = cluster.root.call(services.Auth.Authenticate, { name: "ann", password: "ann" });
  const fixed = cluster.client("ann", { auth: { token: (await cluster.finish(login)).token } });
  const old = await watching(cluster, { user: fixed, key: "stable/a" });
  await cluster.finish(cluster.root.access.addRole("other"));
  await assert.rejects(cluster.finish(fixed.get("stable/a"), 1_000), { code: "authOldRevision" });
  await assert.rejects(cluster.finish(fixed.watch("stable/b").next(), 1_000), { code: "authOldRevision" });
  await expectEvent(cluster, { watcher: old, key: "stable/a" });
});

test("deleting a lock's keys aborts the holder's signal and fails the waiter, both with mutexSessionExpired", async () => {
  using cluster = await start();
  const held = await cluster.finish(cluster.client("ann").lock("stable/l"));
  const waiting = cluster.client("bob").lock("stable/l");
  const outcome = waiting.catch((error: EtcdError) => error.code);
  await cluster.pass(100);
  await cluster.finish(cluster.root.delete({ prefix: "stable/l/" }));
  assert.equal(await cluster.finish(outcome, 100), "mutexSessionExpired");
  await cluster.until(() => held.signal.aborted, 100);
  assert.equal(held.signal.reason.code, "mutexSessionExpired");
});

test("a lock stays held after its watch's revision is compacted, and its AbortSignal still fires when its key is deleted", async () => {
  using cluster = await start();
  const held = await cluster.finish(cluster.client("ann").lock("stable/l", { ttlSeconds: 600 }));
  await cluster.finish(cluster.root.put("other", ""));
  await cluster.finish(cluster.root.put("other", "").then(({ revision }) => cluster.root.compact(revision)));
  await cluster.pass(500);
  await staleTokens["all members have restarted"]!(cluster);
  await cluster.pass(2_000);
  assert.equal(held.isHeld, true);
  await cluster.finish(cluster.root.delete(held.key));
  await cluster.until(() => held.signal.aborted, 100);
});

test("maintenance.snapshot() logs in again when the token has expired", async () => {
  using cluster = await start();
  await cluster.finish(cluster.root.get("a"));
  await cluster.pass(2 * tokenTtlMs);
  assert.equal((await cluster.finish(cluster.root.maintenance.snapshot().next())).done, false);
});

test("a released lease stays held until its TTL expires, and then its signal aborts", async () => {
  using cluster = await start();
  const lease = await cluster.finish(cluster.root.lease(5));
  lease.release();
  await cluster.pass(4_000);
  assert.equal(lease.isHeld, true);
  await cluster.until(() => lease.signal.aborted, 1_100);
});

for (const role of ["leader", "follower"]) {
  /**
   * Returns a client that has already sent a request to a member with the Raft role `role`, and a function that freezes
   * that member.
   */
  const connect = async (cluster: SimulatedCluster) => {
    const ann = cluster.client("ann");
    const isInRole = () => cluster.hostOf(ann).life!.member!.isLeader === (role === "leader");
    if (!isInRole()) return connect(cluster);
    await cluster.finish(ann.get("stable/a"));
    return { ann, freeze: () => cluster.hostOf(ann).pause(600_000) };
  };

  test(`after a call times out on a frozen ${role}, the next call succeeds on another member`, async () => {
    using cluster = await start();
    const { ann, freeze } = await connect(cluster);
    freeze();
    const read = () => cluster.finish(ann.get("stable/a", { timeoutMs: 200, serializable: true }));
    await assert.rejects(read(), { code: "deadlineExceeded" });
    await read();
  });

  test(`a read without a deadline, a watch and a lease fail over from a frozen ${role} within seconds`, async () => {
    using cluster = await start();
    const { ann, freeze } = await connect(cluster);
    const watcher = await watching(cluster, { user: ann, key: "stable/a" });
    const lease = await cluster.finish(ann.lease(6));
    freeze();
    await cluster.finish(ann.get("stable/a"), 4_000);
    await cluster.finish(ann.put("stable/a", "1"), 1_000);
    assert.equal((await cluster.finish(watcher.next(), 1_000)).value?.value, "1");
    await cluster.pass(10_000);
    assert.equal(lease.isHeld, true);
  });

  test(`an idle watch fails over from a frozen ${role}, and a new client skips that member`, async () => {
    using cluster = await start("simple");
    const { ann, freeze } = await connect(cluster);
    const watcher = await watching(cluster, { user: ann, key: "stable/a" });
    const endpoints = ann.endpoints;
    freeze();
    await cluster.pass(3_000);
    // A constant random source makes the new client try the frozen member first.
    const ports = { random: () => 0 };
    await cluster.finish(cluster.client("bob", { endpoints, ports }).put("stable/a", "1"), 500);
    assert.equal((await cluster.finish(watcher.next(), 13_000)).value?.value, "1");
  });
}
