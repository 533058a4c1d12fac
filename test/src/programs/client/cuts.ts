/**
 * Runs the client over a connection that breaks repeatedly. Every watcher must get every change once and in order, a
 * lock must have one holder, a lease must survive, and nothing may leak. The writer has a separate, reliable
 * connection.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { EtcdClient, EtcdError } from "@etcd-ts/client";
import { SeededRandom } from "../../harness/index.ts";
import { type Faults, FlakyProxy } from "./flaky-proxy.ts";

/** The server endpoint, the random seed, and the number of connection cuts in a run. */
export interface CutOptions {
  /** Host and port of a server. */
  readonly endpoint: string;
  readonly seed: number;
  /** Number of disconnects after which the run ends. */
  readonly cutCount: number;
}

/** The numbers of disconnects, watch events and acquired locks in a run, which show that it exercised the faults. */
export interface CutReport {
  readonly cutCount: number;
  readonly eventCount: number;
  readonly lockCount: number;
}

const watcherCount = 8;
/**
 * Maximum number of changes that a watcher may lag, so that the replay after one disconnect finishes before the next.
 */
const behindMax = 50;
/**
 * Client options with short timeouts, to detect a hanging connection quickly. A healthy loopback connection responds
 * well in time.
 */
const impatient = { keepaliveIntervalMs: 300, keepaliveTimeoutMs: 200, connectTimeoutMs: 2_000 };

/** Runs the client through repeated disconnects, and rejects at the first violated guarantee. */
export async function surviveCuts({ endpoint, seed, cutCount }: CutOptions): Promise<CutReport> {
  const faults: Faults = { random: new SeededRandom(seed), bytesMax: 60_000, hangShare: 0.1 };
  const proxy = await FlakyProxy.start(Number(endpoint.split(":")[1]), faults);
  const direct = new EtcdClient({ endpoints: endpoint, namespace: `cuts-${seed}/` });
  const cut = new EtcdClient({ endpoints: proxy.endpoint, namespace: `cuts-${seed}/`, ...impatient });
  const ordeal = { isOver: () => proxy.cutCount >= cutCount, direct, cut };
  try {
    const [eventCount, lockCount] = await Promise.all([checkWatchers(ordeal), checkLocks(ordeal), checkLease(ordeal)]);
    cut.close();
    proxy.isMended = true;
    await eventually(() => proxy.connectionCount === 0);
    return { cutCount: proxy.cutCount, eventCount, lockCount };
  } finally {
    cut.close();
    direct.close();
    proxy.stop();
  }
}

/** The state that the checks of a run share. */
export interface Ordeal {
  readonly isOver: () => boolean;
  readonly direct: EtcdClient;
  readonly cut: EtcdClient;
}

/**
 * Checks that prefix watchers and single-key watchers receive one event for each matching write, and no other events.
 * Returns the total number of events.
 */
async function checkWatchers({ isOver, direct, cut }: Ordeal): Promise<number> {
  const written: string[] = [];
  const targets = Array.from({ length: watcherCount }, (_, index) =>
    index % 2 === 0 ? { prefix: "w/" } : `w/${index}`,
  );
  const watchers = targets.map((target) => cut.watch(target));
  await Promise.all(watchers.map((watcher) => watcher.started()));
  const all: string[][] = targets.map(() => []);
  const hearing = watchers.map(async (watcher, index) => {
    const target = targets[index];
    const heard = all[index]!;
    for await (const { key, value } of watcher) {
      if (value === "end") break;
      heard.push(`${key}=${value}`);
    }
    const wanted = typeof target === "string" ? written.filter((change) => change.startsWith(`${target}=`)) : written;
    assert.deepEqual(heard, wanted, `watcher ${index} missed something, or heard it twice`);
    return heard.length;
  });
  const filling = "x".repeat(200);
  for (let count = 0; !isOver(); count++) {
    const key = `w/${count % watcherCount}`;
    await direct.put(key, `${count}${filling}`);
    written.push(`${key}=${count}${filling}`);
    while (!isOver() && all.some((heard, index) => index % 2 === 0 && heard.length < count - behindMax)) await sleep(1);
  }
  for (let index = 0; index < watcherCount; index++) await direct.put(`w/${index}`, "end");
  // Each watcher stops at the first "end" value that it receives: prefix watchers at the first one written, and
  // single-key watchers at the one for their key.
  const counts = await Promise.all(hearing);
  return counts.reduce((sum, count) => sum + count, 0);
}

/** Timeout for acquiring the lock. It exceeds both the longest outage and the wait in a queue of three clients. */
const lockMs = 60_000;
/** TTL of the leases and locks. It allows for several hangs in a row, and for a busy machine. */
const leaseTtlSeconds = 6;

/** Checks that three competing workers never hold a lock at the same time. Returns how often the lock was acquired. */
export async function checkLocks({
  isOver,
  cut,
  ttlSeconds = leaseTtlSeconds,
}: Pick<Ordeal, "isOver" | "cut"> & { readonly ttlSeconds?: number }): Promise<number> {
  let holderCount = 0;
  let lockCount = 0;
  let lastRevision = 0;
  const worker = async (): Promise<void> => {
    while (!isOver()) {
      const lock = await cut.lock("lock", { ttlSeconds, timeoutMs: lockMs });
      assert.equal(++holderCount, 1, "two hold the lock");
      assert.ok(lock.revision > lastRevision, "a later holder has an earlier revision");
      lastRevision = lock.revision;
      lockCount++;
      await sleep(5);
      holderCount--;
      await lock.release().catch((error: unknown) => assert.ok(error instanceof EtcdError));
    }
  };
  await Promise.all([worker(), worker(), worker()]);
  return lockCount;
}

/** Checks that a lease survives all outages, which are shorter than its TTL. */
async function checkLease({ isOver, direct, cut }: Ordeal): Promise<void> {
  let lease = await cut.lease(leaseTtlSeconds, { timeoutMs: 10_000 }).catch(() => undefined);
  while (lease === undefined) lease = await cut.lease(leaseTtlSeconds, { timeoutMs: 10_000 }).catch(() => undefined);
  await direct.put("leased", "x", { lease });

  const expiryWithoutRenewalMs = performance.now() + (leaseTtlSeconds + 1) * 1_000;
  while (!isOver() || performance.now() < expiryWithoutRenewalMs) await sleep(20);
  assert.equal(lease.isHeld, true);
  assert.equal((await direct.get("leased"))?.value, "x");
}

async function eventually(isTrue: () => boolean): Promise<void> {
  for (let count = 0; !isTrue(); count++) {
    assert.ok(count < 500, "connections are left behind");
    await sleep(10);
  }
}
