/**
 * Checks clients against a model, on a seeded schedule of expiring tokens, changed permissions, restarts, pauses and
 * deleted lock keys. The model is the cluster's own history, read at the end:
 *
 * - A watch delivers exactly the history of its range. Only a watch below `volatile/` may end, and only with
 *   `permissionDenied`.
 * - A lease's signal aborts before its key disappears. Only a lease with a key below `volatile/` may be lost.
 * - A lock is granted only to the oldest key of its queue, and its holder is signalled when that key is deleted.
 * - The clients open at most `requestsPerSecondMax` streams and logins per second.
 */
import assert from "node:assert/strict";
import { type EtcdClient, EtcdError, type Lease, type WatchEvent } from "@etcd-ts/client";
import { SeededRandom } from "../../harness/index.ts";
import { SimulatedCluster } from "./simulated-cluster.ts";

const faultCount = 8;
const faultMs = 6_000;
const ttlSeconds = 12;
const lockName = "stable/lock";
/**
 * Time that clients get to recover from faults. It exceeds the keepalive interval plus timeout, which an idle watch
 * needs to move away from a paused member.
 */
const settleMs = 20_000;
const requestsPerSecondMax = 60;

interface WatchLog {
  readonly prefix: string;
  readonly events: string[];
  after?: number;
  error?: EtcdError;
}

/**
 * Runs the random sequence of operations and faults that `seed` determines, and rejects at the first violated
 * guarantee. Resolves to the numbers of events, leases and locks checked.
 */
export async function checkAgainstModel(seed: number): Promise<{ events: number; leases: number; locks: number }> {
  using cluster = await SimulatedCluster.start({ seed, tokens: seed % 2 === 0 ? "simple" : "jwt" });
  return await new ModelRun(cluster, new SeededRandom(seed)).run();
}

class ModelRun {
  readonly #cluster: SimulatedCluster;
  readonly #random: SeededRandom;
  readonly #users: readonly EtcdClient[];
  readonly #watches: WatchLog[] = [];
  readonly #leases = new Map<string, Lease>();
  readonly #writes: string[] = [];
  /** Create revisions of the locks that were granted. */
  readonly #grants: number[] = [];
  /** Lock keys that the test deleted, or tried to delete, as an injected fault. */
  readonly #stolen = new Set<string>();
  /** The keys in `#stolen` whose deletion was acknowledged. */
  readonly #deleted = new Set<string>();
  /** Keys that expired although the AbortSignal of their lease had not fired. */
  readonly #unsignalled: string[] = [];
  #isPermitted = true;
  #isOver = false;

  constructor(cluster: SimulatedCluster, random: SeededRandom) {
    this.#cluster = cluster;
    this.#random = random;
    this.#users = [cluster.client("ann"), cluster.client("bob")];
  }

  async run(): Promise<{ events: number; leases: number; locks: number }> {
    const cluster = this.#cluster;
    void this.#watchExpiries();
    const actors = [
      this.#repeat(300, () => this.#write()),
      this.#repeat(3_000, async () => void this.#watch()),
      this.#repeat(3_000, () => this.#lease()),
      this.#repeat(8_000, () => this.#changePermission()),
      this.#repeat(8_000, () => this.#stealLock()),
      ...[...this.#users, ...this.#users].map((user) => this.#repeat(1_000, () => this.#lock(user))),
    ];
    await cluster.finish(Promise.all([this.#injectFaults(), ...actors]), 3 * faultCount * faultMs + 60_000);
    await cluster.pass(settleMs);
    const history = await cluster.finish(this.#history());
    this.#checkLeases();
    this.#checkWatches(history);
    this.#checkLocks(history);
    this.#checkRate();
    const events = this.#watches.reduce((sum, watch) => sum + watch.events.length, 0);
    return { events, leases: this.#leases.size, locks: this.#grants.length };
  }

  /** Repeats a step at random intervals. Ignores Unavailable and DeadlineExceeded errors, and rethrows all others. */
  async #repeat(intervalMaxMs: number, step: () => Promise<void>): Promise<void> {
    while (!this.#isOver) {
      await step().catch((error: unknown) => {
        const isExpected = error instanceof EtcdError && (error.grpc === 14 || error.code === "deadlineExceeded");
        if (!isExpected) throw error;
      });
      await this.#cluster.sleep(1 + this.#random.below(intervalMaxMs));
    }
  }

  async #injectFaults(): Promise<void> {
    const cluster = this.#cluster;
    const random = this.#random;
    for (let count = 0; count < faultCount; count++) {
      const host = cluster.hostOf(random.pick(this.#users));
      const fault = random.pick(["freeze", "long freeze", "restart", "restart all"]);
      const isLong = fault === "long freeze";
      if (fault === "restart") host.crash("kill", random.below(3_000));
      else if (fault === "restart all") for (const each of cluster.hosts) each.crash("kill", random.below(500));
      else host.pause(isLong ? 1000 * ttlSeconds + 2_000 : random.below(4_000));
      await cluster.sleep(isLong ? 3 * faultMs : faultMs);
    }
    this.#isOver = true;
  }

  #prefix(): string {
    return this.#random.pick(["stable/", "volatile/"]);
  }

  async #write(): Promise<void> {
    const key = `${this.#prefix()}data/${this.#random.below(5)}`;
    const { revision } = await this.#cluster.root.put(key, "", { timeoutMs: 1_000 });
    this.#writes.push(`${revision} put ${key}`);
  }

  async #watch(): Promise<void> {
    const log: WatchLog = { prefix: `${this.#prefix()}data/`, events: [] };
    this.#watches.push(log);
    const watcher = this.#random.pick(this.#users).watch({ prefix: log.prefix });
    try {
      log.after = await watcher.started();
      for await (const event of watcher) log.events.push(describe(event));
    } catch (error) {
      log.error = error as EtcdError;
    }
  }

  async #lease(): Promise<void> {
    const user = this.#random.pick(this.#users);
    const lease = await user.lease(ttlSeconds);
    const key = `${this.#prefix()}lease/${lease.id}`;
    try {
      await user.put(key, "", { lease });
      this.#leases.set(key, lease);
    } catch (error) {
      lease.release();
      if (!mayFail(key, error as EtcdError)) throw error;
    }
  }

  async #watchExpiries(): Promise<void> {
    try {
      for await (const { key } of this.#cluster.root.watch({ prefix: "" }, { only: "delete", startRevision: 1 })) {
        if (this.#leases.get(key)?.signal.aborted === false) this.#unsignalled.push(key);
      }
    } catch (error) {
      this.#unsignalled.push(String(error));
    }
  }

  #checkLeases(): void {
    assert.deepEqual(this.#unsignalled, []);
    for (const [key, { signal }] of this.#leases) {
      assert.ok(
        !signal.aborted || key.startsWith("volatile/"),
        `the lease of ${key} was lost: ${signal.reason?.cause}`,
      );
    }
  }

  async #changePermission(): Promise<void> {
    this.#isPermitted = !this.#isPermitted;
    await this.#cluster.setVolatileAccess(this.#isPermitted).catch((error: EtcdError) => {
      // Ignore this error: revoking the permission fails if the earlier request that granted it was lost.
      if (error.code !== "permissionNotGranted") throw error;
    });
  }

  async #stealLock(): Promise<void> {
    const { root } = this.#cluster;
    const { entries } = await root.getAll({ prefix: `${lockName}/` });
    if (entries.length === 0) return;
    const { key } = this.#random.pick(entries);
    this.#stolen.add(key);
    if ((await root.delete(key)).deletedCount > 0) this.#deleted.add(key);
  }

  async #lock(user: EtcdClient): Promise<void> {
    const lock = await user.lock(lockName, { ttlSeconds }).catch((error: EtcdError) => {
      if (error.code !== "mutexSessionExpired" || this.#stolen.size === 0) throw error;
    });
    if (lock === undefined) return;
    this.#grants.push(lock.revision);
    await this.#cluster.sleep(this.#random.below(2_000));
    const dueMs = this.#cluster.nowMs + settleMs;
    while (this.#deleted.has(lock.key) && lock.isHeld) {
      assert.ok(this.#cluster.nowMs < dueMs, `the holder of ${lock.key} was not signalled`);
      await this.#cluster.sleep(100);
    }
    assert.ok(lock.isHeld || this.#stolen.has(lock.key), `${lock.key} was lost: ${lock.signal.reason?.cause}`);
    await lock.release();
  }

  async #history(): Promise<WatchEvent[]> {
    const { root } = this.#cluster;
    const { revision } = await root.put("end", "");
    const history: WatchEvent[] = [];
    for await (const event of root.watch({ prefix: "" }, { startRevision: 1 })) {
      if (event.revision === revision) break;
      history.push(event);
    }
    return history;
  }

  #checkWatches(history: readonly WatchEvent[]): void {
    const all = new Set(history.map(describe));
    for (const write of this.#writes) assert.ok(all.has(write), `an acknowledged write is missing: ${write}`);
    for (const { prefix, events, after, error } of this.#watches) {
      if (error !== undefined) assert.ok(mayFail(prefix, error), `a watch of ${prefix} ended: ${error.message}`);
      else assert.notEqual(after, undefined, `a watch of ${prefix} never started`);
      const wanted = history.filter(({ key, revision }) => key.startsWith(prefix) && revision > (after ?? 0));
      assert.deepEqual(events, wanted.slice(0, error === undefined ? undefined : events.length).map(describe));
    }
  }

  #checkLocks(history: readonly WatchEvent[]): void {
    const queue = new Map<string, number>();
    const firsts = new Set<number | undefined>();
    for (const { type, key, revision } of history.filter((event) => event.key.startsWith(lockName))) {
      if (type === "put") queue.set(key, revision);
      else queue.delete(key);
      firsts.add(queue.values().next().value);
    }
    for (const revision of this.#grants)
      assert.ok(firsts.has(revision), `the key of revision ${revision} was never first`);
    assert.deepEqual([...queue], [], "keys were left in the queue");
  }

  #checkRate(): void {
    const { requests } = this.#cluster;
    for (const [index, { atMs }] of requests.entries()) {
      const later = requests[index + requestsPerSecondMax];
      assert.ok(later === undefined || later.atMs - atMs > 1_000, `a storm of streams and logins at ${atMs} ms`);
    }
  }
}

function mayFail(key: string, { code }: EtcdError): boolean {
  return key.startsWith("volatile/") && code === "permissionDenied";
}

function describe({ revision, type, key }: WatchEvent): string {
  return `${revision} ${type} ${key}`;
}
