/** Tests `advance` with the option under which running clients keep renewing their leases. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextRound } from "node:timers/promises";
import { EtcdServer } from "./index.ts";

const keepAlive = true;
const ttl = { ttlSeconds: 10 };
const dayMs = 86_400_000;

for (const size of [1, 3]) {
  const start = () => (size === 1 ? EtcdServer.start() : EtcdServer.startCluster(size));

  test(`a waiter gets a crashed holder's lock, however far its request has come (size ${size})`, async () => {
    await using server = await start();
    for (let rounds = 0; rounds < 40; rounds++) {
      const holder = server.client();
      await using waiter = server.client();
      await holder.lock("job", ttl);
      const waiting = waiter.lock("job", ttl);
      for (let round = 0; round < rounds; round++) await nextRound();

      await server.crash(holder);
      await server.advance(11_000, { keepAlive });
      const lock = await waiting;
      assert.equal(lock.isHeld, true);
      await lock.release();
    }
  });

  test(`renewed leases outlast days, and all others expire (size ${size})`, async () => {
    await using server = await start();
    const client = server.client();
    const lease = await client.lease(3_600);
    const released = await client.lease(3_600);
    released.release();
    await client.put("leased", "", { lease });
    await client.put("cached", "", { ttlSeconds: 3_600 });
    const lock = await client.lock("job", { ttlSeconds: 2 });
    await client.register("instance", "", ttl);
    const registered = await client.get("instance");

    for (let day = 0; day < 3; day++) await server.advance(dayMs, { keepAlive });
    assert.deepEqual([lease.isHeld, lock.isHeld, released.isHeld], [true, true, false]);
    assert.deepEqual(await client.get("instance"), registered);
    assert.deepEqual([await client.get("cached"), await client.count({ prefix: "" })], [undefined, 3]);

    await server.crash(client);
    await server.advance(3_601_000, { keepAlive });
    assert.equal(await server.client().count({ prefix: "" }), 0);
  });
}

for (const fault of ["stop", "isolate"] as const) {
  test(`a client whose only member is cut off by ${fault}() loses its lock`, async () => {
    await using cluster = await EtcdServer.startCluster(3);
    const member = cluster.members.find((each) => each !== cluster.leader)!;
    const lost = await member.client().lock("a", ttl);
    const kept = await cluster.client().lock("b", ttl);
    await member[fault]();

    await cluster.advance(dayMs, { keepAlive });
    assert.deepEqual([lost.isHeld, kept.isHeld], [false, true]);
  });
}

test("advance() rejects options that it does not know", async () => {
  await using server = await EtcdServer.start();
  for (const options of [true, { keepalive: true }, { keepAlive: "yes" }])
    await assert.rejects(server.advance(1, options as never), TypeError);
});
