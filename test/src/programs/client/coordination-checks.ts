/** Checks of counters, rate limits, semaphores, listings and history, on etcd-ts or Go etcd. */
import assert from "node:assert/strict";
import { EtcdClient, op, services } from "@etcd-ts/client";

const upTo = (count: number) => Array.from({ length: count }, (_, at) => at + 1);
const ttlOf = async (client: EtcdClient, key: string) =>
  (await client.call(services.Lease.LeaseTimeToLive, { id: (await client.get(key))!.lease })).grantedTtl;

async function checkCounters(client: EtcdClient, endpoint: string): Promise<void> {
  using other = new EtcdClient({ endpoints: endpoint });
  const counts = await Promise.all(upTo(100).map((at) => (at % 2 ? client : other).increment("c/a")));
  assert.deepEqual(new Set(counts), new Set(upTo(100)));
  assert.deepEqual([await client.increment("c/a", -30), await client.namespace("c/").increment("a", 0)], [70, 70]);
  assert.equal(await client.increment("c/absent", 0), 0);
  const { entries } = await client.getAll({ prefix: "c/" });
  assert.deepEqual(
    entries.map(({ key, value }) => `${key}=${value}`),
    ["c/a=70"],
  );

  await client.increment("c/ttl", 1, { ttlSeconds: 600 });
  await other.increment("c/ttl", 1, { ttlSeconds: 900 });
  assert.equal(await ttlOf(client, "c/ttl"), 600);
  await client.json<number>().update("c/ttl", (count) => count! + 1, { ttlSeconds: 700 });
  assert.deepEqual([await client.increment("c/ttl"), await ttlOf(client, "c/ttl")], [4, 700]);

  await client.put("c/text", "1.5");
  await assert.rejects(client.increment("c/text"), { name: "InvalidValueError", key: "c/text" });
  const [tooLarge, next] = await Promise.allSettled(
    [Number.MAX_SAFE_INTEGER, 1].map((by) => client.increment("c/a", by)),
  );
  assert.deepEqual([tooLarge?.status, next], ["rejected", { status: "fulfilled", value: 71 }]);
  await assert.rejects(client.increment("c/a", 0.5), RangeError);
}

async function checkRateLimits(_: EtcdClient, endpoint: string): Promise<void> {
  let nowMs = 61_000;
  using client = new EtcdClient({ endpoints: endpoint, ports: { dateMs: () => nowMs } });
  using other = new EtcdClient({ endpoints: endpoint, ports: { dateMs: () => nowMs } });
  const rule = { limit: 10, windowMs: 60_000 };

  const results = await Promise.all(upTo(30).map((at) => (at % 2 ? client : other).rateLimit("r/ann", rule)));
  const remainders = results.filter(({ isAllowed }) => isAllowed).map(({ remaining }) => 10 - remaining);
  assert.deepEqual(
    remainders.sort((left, right) => left - right),
    upTo(10),
  );

  const revision = async () => (await client.getAll({ prefix: "r/" })).revision;
  const before = await revision();
  const refused = { isAllowed: false, remaining: 0, resetsAt: new Date(120_000) };
  assert.deepEqual([await client.rateLimit("r/ann", rule), await revision()], [refused, before]);

  nowMs = 120_000;
  const remainingAfter = async (key: string, cost: number) =>
    (await client.rateLimit(key, { ...rule, cost })).remaining;
  assert.deepEqual([await remainingAfter("r/ann", 7), await remainingAfter("r/ann", 4)], [3, 3]);
  assert.deepEqual([await remainingAfter("r/ann", -9), await remainingAfter("r/bob", 1)], [10, 9]);
  const leases = await Promise.all(["ann", "bob"].map(async (name) => await client.get(`r/${name}@120000-180000`)));
  assert.deepEqual([leases[0]?.lease, await ttlOf(client, "r/bob@120000-180000")], [leases[1]?.lease, 70]);
}

async function checkSemaphores(client: EtcdClient): Promise<void> {
  const options = { maxHolders: 2 };
  const first = await client.lock("slots", options);
  const second = await client.lock("slots", options);
  assert.equal(await client.tryLock("slots", options), undefined);

  const joins = client.watch({ prefix: "slots/" }, { only: "put" });
  await joins.started();
  const third = client.lock("slots", options);
  await joins.next();
  const fourth = client.lock("slots", options);
  await joins.next();
  joins.cancel();

  await first.release();
  const winner = await Promise.race([third, fourth]);
  assert.ok(winner === (await third) && winner.revision > second.revision);
  await client.delete(second.key);
  await fourth;
  await assert.rejects(client.put("s-data", "", { guard: second.guard }), { code: "failedPrecondition" });
  await client.put("s-data", "", { guard: winner.guard });
  for (const lock of [winner, await fourth]) await lock.release();
}

async function checkListings(client: EtcdClient): Promise<void> {
  const space = client.namespace("b*/");
  const keys = ["t/", "t/1/plan", "t/1/plan/old", "t/1/z", "t/2/planet", "t/3/plan", "t/x", "u/1/plan"];
  const { revision } = await space.do(...keys.map((key) => op.put(key, key))).commit();
  await space.delete("t/3/plan");

  const seen: string[] = [];
  for await (const item of space.list("t/")) seen.push("prefix" in item ? `${item.prefix} ${item.count}` : item.value);
  assert.deepEqual(seen.splice(0), ["t/", "t/1/ 3", "t/2/ 1", "t/x"]);
  for await (const { value } of space.match("t/*/plan", { revision })) seen.push(value);
  assert.deepEqual(seen.splice(0), ["t/1/plan", "t/3/plan"]);
  for await (const { key, value } of space.match("*n", { delimiter: "", keysOnly: true })) seen.push(key + value);
  assert.deepEqual(seen, ["t/1/plan", "u/1/plan"]);
  await assert.rejects(space.match("t/**/plan").next(), { code: "patternDoubleStar" });
  await assert.rejects(space.list("t/", { revision: revision + 1_000 }).next(), { code: "futureRevision" });
}

async function checkHistory(client: EtcdClient): Promise<void> {
  const space = client.namespace("h/");
  const history = async (limit?: number) =>
    (await space.history("a", { limit })).map(({ type, key, value }) => `${type} ${key} ${value}`);
  assert.deepEqual(await history(), []);

  for (const value of ["1", "2"]) await space.put("a", value);
  const { revision } = await space.put("other", "");
  await space.delete("a");
  await space.put("a", "3");
  assert.deepEqual(await history(), ["put a 1", "put a 2", "delete a ", "put a 3"]);
  assert.deepEqual(await history(2), ["delete a ", "put a 3"]);

  await client.compact(revision);
  assert.deepEqual(await history(), ["put a 2", "delete a ", "put a 3"]);
  await client.compact((await space.put("other", "")).revision);
  assert.deepEqual(await history(), ["put a 3"]);
}

/** These checks, in the form of `ClientCheck`. */
export const coordinationChecks = [
  { name: "counters", run: checkCounters },
  { name: "rate limits", run: checkRateLimits },
  { name: "semaphores", run: checkSemaphores },
  { name: "listings", run: checkListings },
  { name: "history", run: checkHistory },
] as const;
