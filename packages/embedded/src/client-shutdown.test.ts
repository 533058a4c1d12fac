/**
 * Tests what happens to locks and leaderships when their client is closed, crashes, or loses the cluster for a while.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import type { EtcdClient, Lock } from "@etcd-ts/client";
import { EtcdServer } from "./index.ts";

const long = { ttlSeconds: 600 };

/** Starts a `withLock` function that runs until `finish` is called, whatever its signal says. */
async function startJob(client: EtcdClient, options = long) {
  let finish = (): void => {};
  let done = Promise.resolve();
  const lock = await new Promise<Lock>((started) => {
    const run = (held: Lock) =>
      new Promise<void>((resolve) => {
        finish = resolve;
        started(held);
      });
    done = client.withLock("job", run, options);
  });
  return { lock, finish, done };
}

/** Stops the server until the client has given up `lock`, and restarts it with a lease that cannot expire by itself. */
async function outage(server: EtcdServer, lock: { readonly signal: AbortSignal }): Promise<void> {
  await server.members[0]!.stop();
  await server.advance(601_000);
  assert.equal(lock.signal.aborted, true);
  await server.members[0]!.restart();
}

test("close() aborts a running withLock function, and the lock is released only when the function ends", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const other = server.client();
  const job = await startJob(client);

  await client.close();
  assert.match(job.lock.signal.reason.message, /the client is closed/);
  assert.equal(await other.tryLock("job"), undefined);

  job.finish();
  await job.done;
  assert.ok(await other.tryLock("job"));
});

test("close() resolves after the release by a holder that reacts to its signal, and removes waiters", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const other = server.client();
  const leadership = await client.election("leader").campaign("me", long);
  void once(leadership.signal, "abort").then(() => leadership.resign());
  const job = await startJob(client);
  void once(job.lock.signal, "abort").then(job.finish);
  const waiting = assert.rejects(client.lock("job", long));
  await other.watch({ prefix: "job/" }, { startRevision: job.lock.revision + 1 }).next();

  await client.close();
  await waiting;
  assert.equal(await other.count({ prefix: "" }), 0);
});

test("a lock that is released long after close() is revoked then", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const lock = await client.lock("job", long);
  await client.close();
  assert.ok(await server.client().get(lock.key));

  await lock.release();
  assert.equal(await server.client().get(lock.key), undefined);
});

test("a leadership that was given up in an outage is revoked afterwards, and the reason names the outage", async () => {
  await using server = await EtcdServer.start();
  const leadership = await server.client().election("leader").campaign("me", long);
  await outage(server, leadership);

  assert.equal(leadership.signal.reason.code, "leaseNotFound");
  assert.match(leadership.signal.reason.message, /^the lease may have expired: no renewal succeeded/);
  await server.client().election("leader").campaign("other", { timeoutMs: 30_000 });
});

test("after an outage, a withLock function keeps its key until it ends, and tryLock() then succeeds", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const job = await startJob(client);
  await outage(server, job.lock);
  assert.equal(await client.tryLock("job"), undefined);

  job.finish();
  await job.done;
  assert.ok(await client.tryLock("job"));
});

test("a crashed client releases nothing, and its keys expire with their TTL", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const other = server.client();
  await client.register("instance", "", long);
  const job = await startJob(client);

  await server.crash(client);
  job.finish();
  await job.done;
  assert.equal(await other.count({ prefix: "" }), 2);

  await server.advance(601_000);
  assert.equal(await other.count({ prefix: "" }), 0);
});

for (const fault of ["stop", "isolate"] as const) {
  test(`advance() sends no request for a client whose member is cut off by ${fault}()`, async () => {
    await using cluster = await EtcdServer.startCluster(3);
    const member = cluster.members.find((each) => each !== cluster.leader)!;
    const lock = await member.client({ retryTimeoutMs: 3_600_000 }).lock("job", long);
    await member[fault]();

    await cluster.advance(601_000);
    assert.equal(lock.isHeld, false);
  });
}
