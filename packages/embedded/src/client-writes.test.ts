/** Tests tick claims, guarded writes, keys with a TTL, and mirrors of one key. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdError, op } from "@etcd-ts/client";
import { EtcdServer } from "./index.ts";

test("one client claims a tick, a late client cannot claim it again, and the claim cleans up after itself", async () => {
  await using server = await EtcdServer.start();
  const clients = [server.client(), server.client(), server.client()];
  const tick = new Date(0);
  const claims = (await Promise.all(clients.map((client) => client.claimTick("report", tick)))).filter(Boolean);
  assert.deepEqual(claims, [{ key: "report@1970-01-01T00:00:00.000Z", revision: 2 }]);

  for (const client of clients) await client.close();
  await server.advance(3_000_000);
  const late = server.client();
  assert.equal(await late.claimTick("report", tick.toISOString()), undefined);
  assert.equal((await late.claimTick("report", 1, { ttlSeconds: 60 }))?.revision, 3);
  await late.withLock("report", async () => {});

  await server.advance(601_000);
  assert.equal(await late.count({ prefix: "" }), 0);
});

test("a claim whose response was lost is still the claimant's", async (t) => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const transactions = Object.getPrototypeOf(client.if());
  const { commit } = transactions;
  async function loseResponse(this: unknown): Promise<never> {
    await commit.call(this);
    throw new EtcdError({ grpc: 14, text: "connection lost" });
  }
  t.mock.method(transactions, "commit", loseResponse, { times: 1 });

  assert.deepEqual(await client.claimTick("report", 1), { key: "report@1", revision: 2 });
});

test("claimTick() rejects a tick that names no time, and fails when its timeout passes in an outage", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  for (const tick of [new Date(Number.NaN), ""]) {
    await assert.rejects(client.claimTick("a", tick), { name: "RangeError", message: /^tick/ });
  }
  for (const tick of [undefined as never, 1.5]) {
    await assert.rejects(client.claimTick("a", tick), { name: "TypeError", message: /a Date, a string or an integer/ });
  }

  await server.members[0]!.stop();
  await assert.rejects(client.claimTick("a", 1, { timeoutMs: 50 }), { code: "deadlineExceeded" });
});

test("every kind of write takes a guard, and writes nothing once the guard does not hold", async () => {
  await using server = await EtcdServer.start();
  const lock = await server.client().lock("job");
  const data = server.client().namespace("data/");
  const { guard } = lock;
  const writes = [
    () => data.delete("a", { guard }),
    () => data.put("a", "1", { guard, ttlSeconds: 600 }),
    () => data.json().put("a", 2, { guard }),
    () => data.json<number>().update("a", (count = 0) => count + 1, { guard }),
    () => data.transact(async (attempt) => attempt.put("a", `${await attempt.get("a")}0`), { guard }),
  ];
  for (const write of writes) await write();

  await lock.release();
  for (const write of writes) await assert.rejects(write(), { code: "failedPrecondition" });
  await assert.rejects(data.put("a", "1", { guard: null as never }), TypeError);
  assert.equal((await data.get("a"))?.value, "30");
});

test("a key with a TTL outlives its client and then expires, unless it is put again", async () => {
  await using server = await EtcdServer.start();
  const writer = server.client();
  await writer.put("a", "1", { ttlSeconds: 600 });
  await writer.json().put("b", 1, { ttlSeconds: 600 });
  await writer.json().put("b", 2, { ttlSeconds: 6_000 });
  await assert.rejects(writer.put("c", "", { ttlSeconds: 0 }), RangeError);
  await assert.rejects(writer.put("c", "", { ttlSeconds: 5, lease: 1n }), TypeError);
  assert.throws(() => op.put("c", "", { ttlSeconds: 5 } as never), TypeError);
  await writer.close();

  const reader = server.client();
  assert.equal(await reader.count({ prefix: "" }), 2);
  await server.advance(601_000);
  assert.deepEqual([await reader.get("a"), (await reader.get("b"))?.value], [undefined, "2"]);
});

test("a mirror of one key has only that key, and is stale from an outage until it has caught up", async () => {
  await using cluster = await EtcdServer.startCluster(3);
  const member = cluster.members.find((each) => each !== cluster.leader)!;
  const writer = cluster.leader!.client();
  await writer.do(op.put("web", "1"), op.put("web2", "1")).commit();

  const seen: unknown[] = [];
  let onFresh = (): void => {};
  const onStaleChange = (isStale: boolean): void => {
    seen.push([isStale, mirror.get("web")?.value]);
    if (!isStale) onFresh();
  };
  const mirror = await member.client().json().mirror("web", { onStaleChange });
  assert.deepEqual([mirror.size, mirror.isStale], [1, false]);
  await assert.rejects(writer.mirror(""), RangeError);

  await member.stop();
  await writer.put("web", "2");
  assert.equal(mirror.isStale, true);

  await new Promise<void>((resolve, reject) => {
    onFresh = resolve;
    member.restart().catch(reject);
  });
  assert.deepEqual(seen, [
    [true, 1],
    [false, 2],
  ]);
});
