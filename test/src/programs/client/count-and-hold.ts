/** Counts and holds a semaphore from several clients, while the caller injects faults. */
import assert from "node:assert/strict";
import { type EtcdClient, EtcdError } from "@etcd-ts/client";

const callersPerClient = 4;
const maxHolders = 2;
/** Longer than any outage, so that every increment has a known outcome and no holder loses its lease. */
const patience = { timeoutMs: 90_000, ttlSeconds: 90 };

/**
 * Runs until `faults` settles, and resolves to the number of increments. Rejects if one was lost or counted twice, or
 * if the semaphore had too many holders.
 */
export async function countAndHold(clients: readonly EtcdClient[], faults: Promise<unknown>): Promise<number> {
  const counts: number[] = [];
  const holders = { now: 0, most: 0 };
  let isOver = false;

  const count = async (client: EtcdClient) => {
    while (!isOver) counts.push(await client.increment("stable/count", 1, { timeoutMs: patience.timeoutMs }));
  };
  const hold = async (client: EtcdClient) => {
    const work = async () => {
      holders.most = Math.max(holders.most, ++holders.now);
      await client.get("stable/count").finally(() => holders.now--);
    };
    while (!isOver) {
      await client.withLock("stable/slots", work, { ...patience, maxHolders }).catch((error: unknown) => {
        assert.ok(error instanceof EtcdError, String(error));
      });
    }
  };

  const callers = clients.flatMap((client) => Array.from({ length: callersPerClient }, () => client));
  await Promise.all([...callers.map(count), ...callers.map(hold), faults.finally(() => (isOver = true))]);

  const sum = await clients[0]!.increment("stable/count", 0);
  assert.deepEqual([sum, new Set(counts).size, holders.most], [counts.length, counts.length, maxHolders]);
  return sum;
}
