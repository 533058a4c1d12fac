/** Tests counters, semaphores and the fairness of optimistic writes on a simulated cluster with limited users. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type EtcdClient, services } from "@etcd-ts/client";
import { wireErrors } from "@etcd-ts/proto";
import { countAndHold } from "./count-and-hold.ts";
import { SimulatedCluster } from "./simulated-cluster.ts";

const start = (seed = 1) => SimulatedCluster.start({ seed, tokens: "jwt", ttlMs: 3_600_000 });
const addOne = (client: EtcdClient, change = async () => {}) =>
  client.json<number>().update("stable/a", async (count = 0) => change().then(() => count + 1));

for (const seed of [1, 2]) {
  test(`a sum is exact and a semaphore is never exceeded while members are killed, seed ${seed}`, async () => {
    using cluster = await start(seed);
    const clients = ["ann", "bob", "root"].map((user) => cluster.client(user, { requestIds: false }));
    const kill = async () => {
      for (const client of clients) {
        await cluster.sleep(150);
        cluster.hostOf(client).crash("kill", 500);
        await cluster.sleep(600);
      }
    };
    assert.ok((await cluster.finish(countAndHold(clients, kill()), 120_000)) > 0);
  });
}

const losses = [
  { wasApplied: true, error: wireErrors.timeout },
  { wasApplied: false, error: wireErrors.timeout },
  { wasApplied: true, error: wireErrors.requestResultLost },
];

for (const { wasApplied, error } of losses) {
  test(`an increment that was ${wasApplied ? "" : "not "}applied before "${error.text}" counts once, beside an equal one`, async () => {
    using cluster = await start();
    const client = cluster.client("root", { requestIds: false });
    await cluster.finish(client.increment("a"));

    let rival: Promise<number> | undefined;
    cluster.schedule = (call, handle) => {
      const isSwap =
        call.path === services.KV.Txn.path && services.KV.Txn.request.decode(call.message).failure.length > 0;
      if (!isSwap) return handle();

      cluster.schedule = undefined;
      call.reply = () => {};
      call.replyWith = () => {};
      if (wasApplied) handle();
      rival = cluster.sleep(100).then(() => cluster.root.increment("a"));
      void rival.then(() => call.fail({ code: error.grpc, message: error.text }));
    };
    const counts = [await cluster.finish(client.increment("a")), await rival];
    assert.deepEqual([counts, await cluster.finish(client.increment("a", 0))], [wasApplied ? [2, 3] : [3, 2], 3]);
  });
}

test("concurrent updates of one client run in order, and each at most twice", async () => {
  using cluster = await start();
  const client = cluster.client("ann");
  let runs = 0;
  const updates = Array.from({ length: 40 }, () => addOne(client, async () => void runs++));

  const counts = await cluster.finish(Promise.all(updates));
  assert.deepEqual([counts, runs], [updates.map((_, at) => at + 1), 79]);
});

test("a slow update succeeds although another client updates the key without a pause", async () => {
  using cluster = await start();
  const fast = cluster.client("ann");
  let isOver = false;
  const hammering = (async () => {
    while (!isOver) await addOne(fast);
  })();

  const slow = addOne(cluster.client("bob"), () => cluster.sleep(300));
  await cluster.finish(slow, 4_000).finally(() => (isOver = true));
  await cluster.finish(hammering);
  assert.deepEqual((await cluster.finish(cluster.root.call(services.Lease.LeaseLeases, {}))).leases, []);
});

test("a function that hangs delays the next update by a second, and a timeout ends a wait", async () => {
  using cluster = await start();
  const client = cluster.client("ann");
  let runs = 0;
  void addOne(client, () => (runs++ === 0 ? client.put("stable/a", "5").then(() => {}) : new Promise(() => {})));
  await cluster.until(() => runs === 2);

  const impatient = client.json().update("stable/a", () => 0, { timeoutMs: 100 });
  await assert.rejects(cluster.finish(impatient, 200), { code: "deadlineExceeded" });
  assert.equal(await cluster.finish(addOne(client), 1_200), 6);
});
