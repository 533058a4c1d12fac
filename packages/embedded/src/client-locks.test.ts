/**
 * Tests locks and elections on an embedded server: failed releases, namespaces, unrelated keys under a lock's prefix,
 * and no leader.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdServer } from "./index.ts";

test("a failure to release a lock or lease causes a warning, and does not mask the callback's result or error", async () => {
  await using server = await EtcdServer.start({ flags: { "bcrypt-cost": 4 } });
  const warnings: string[] = [];
  const client = server.client({ onWarning: (message) => warnings.push(message) });
  await client.access.addUser("root", { password: "secret" });
  await client.access.grantRole("root", { role: "root" });

  const failing = async (): Promise<never> => {
    await using lease = await client.lease(600);
    await using _lock = await client.lock("c");
    await using _leadership = await client.election("d").campaign("me");
    await using _registration = await client.register("e", "");
    await client.put("f", "", { lease });

    // Once authentication is enabled, the member rejects this client's LeaseRevoke requests.
    await client.access.enable();
    throw new Error("card declined");
  };
  const result = await client.withLock("a", () => client.withLock("b", failing).catch(({ message }) => message));

  assert.equal(result, "card declined");
  assert.match(warnings.join(), /failed to revoke a lease/);
});

test("a lock guard, election guard or entry that is used as a transaction condition refers to the same key in every namespace", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const locks = client.namespace("locks/");
  const lock = await locks.lock("a");
  const leadership = await client.election("e").campaign("me");
  const conditions = [lock.guard, { ...lock.guard }, leadership.guard, (await locks.get(lock.key))!];
  const transactions = [client, locks, client.namespace("data/")].flatMap((one) =>
    conditions.map((each) => one.if(each)),
  );
  transactions.push(client.if({ ...lock.guard, key: `locks/${lock.key}` }));

  for (const transaction of transactions) assert.equal((await transaction.commit()).succeeded, true);

  await lock.release();
  await leadership.resign();
  for (const transaction of transactions) assert.equal((await transaction.commit()).succeeded, false);
});

test("lock(), tryLock() and campaign() fail with an error that names the key, if a key without a lease blocks them", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  await client.put("jobs/1", "");
  const blocked = { code: "failedPrecondition", message: /the key "jobs\/1"/ };

  await assert.rejects(client.tryLock("jobs"), blocked);
  await assert.rejects(client.lock("jobs"), blocked);
  await assert.rejects(client.election("jobs").campaign("me"), blocked);
  await assert.rejects(client.lock("jobs/1", { excludesEtcd3: true }), blocked);
  assert.equal(await client.count({ prefix: "" }), 1);
});

test("if a lock's holder writes a key under the lock's prefix, a waiter fails only if that key still exists after the release", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();

  for (const isLeft of [false, true]) {
    const lock = await client.lock("jobs");
    const { revision } = await client.put("jobs/1", "");
    const waiter = client.withLock("jobs", async () => "held").catch(({ code }) => code);
    await client.watch({ prefix: "jobs/" }, { startRevision: revision + 1 }).next();

    if (!isLeft) await client.delete("jobs/1");
    await lock.release();
    assert.equal(await waiter, isLeft ? "failedPrecondition" : "held");
  }
});

test("a leased key that blocks a lock is named in a warning and in the cause of the timeout error", async () => {
  await using server = await EtcdServer.start();
  const warnings: string[] = [];
  const client = server.client({ onWarning: (message) => warnings.push(message) });
  await client.register("jobs/1", "");

  const error = await client.lock("jobs", { timeoutMs: 3_000 }).catch((cause) => cause);
  assert.match(error.cause.message, /the key "jobs\/1"/);
  assert.deepEqual(warnings, [error.cause.message]);
});

test("observe() with wantsVacancies yields undefined whenever the election has no leader", async () => {
  await using server = await EtcdServer.start();
  const election = server.client().election("e");
  const observer = election.observe({ wantsVacancies: true });
  const vacancy = { done: false, value: undefined };
  assert.deepEqual(await observer.next(), vacancy);

  const leadership = await election.campaign("me");
  assert.equal((await observer.next()).value?.value, "me");

  await leadership.resign();
  assert.deepEqual(await observer.next(), vacancy);
});

test("an entry whose value is not UTF-8 holds as a condition until its key changes", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  await client.put("a", Uint8Array.of(0xff));
  const unchanged = client.if((await client.get("a"))!);

  assert.equal((await unchanged.commit()).succeeded, true);
  await client.put("a", Uint8Array.of(0xfe));
  assert.equal((await unchanged.commit()).succeeded, false);
});
