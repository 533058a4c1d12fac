/**
 * A service whose instances embed a server, and keep competing for locks and ticks. One of them also holds a lock
 * throughout, and has a watch and a mirror. Whatever breaks a promise of the guide becomes a complaint.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { EtcdClient, EtcdError, Lock } from "@etcd-ts/client";
import type { EtcdServer } from "@etcd-ts/embedded";
import { eventually } from "../../../harness/index.ts";
import type { ShopDatabase } from "./shop-database.ts";

const tickMs = 300;
const jobMs = 20;
const pauseMsMax = 2_000;

interface Instance {
  readonly name: string;
  readonly server: EtcdServer;
}

/** The instances of one service, which all run in this process. */
export class LoadedService {
  /** The option of the instances that start from now on. */
  acceptDataLoss = true;
  /** Whether a restore is going to lose what is written now. A tick or lock can then be granted again. */
  isLosingWrites = false;
  readonly complaints = new Set<string>();
  readonly warnings: string[] = [];
  readonly failures: string[] = [];
  /** The error code with which the watch has ended. */
  watchEnd: string | undefined;
  readonly #library: typeof EtcdServer;
  readonly #database: ShopDatabase;
  /** The running instances, oldest first. */
  readonly #instances: Instance[] = [];
  readonly #cutOff = new Set<string>();
  readonly #ticks = new Set<number>();
  readonly #tokens = new Set<number>();
  readonly #counts = { starts: 0, jobs: 0, ticks: 0 };
  #holder: { client: EtcdClient; name: string; lock: Lock; mirrored(): string | undefined } | undefined;
  /** Whether the held lock was taken after the backup that is going to be restored. */
  #losesHeldLock = false;
  #job: Lock | undefined;

  constructor(library: typeof EtcdServer, database: ShopDatabase) {
    this.#library = library;
    this.#database = database;
  }

  /** A client of the instance that holds the lock. */
  get client(): EtcdClient {
    return this.#holder!.client;
  }

  get summary(): string {
    return `${this.#counts.jobs} jobs, ${this.#counts.ticks} ticks`;
  }

  /** Starts three instances. The first one leads, and the last one holds the lock. */
  async start(): Promise<void> {
    await this.#add();
    await this.#add();
    const { server, name } = await this.#add();

    const client = server.client();
    const mirror = await client.mirror("setting");
    const lock = await client.lock(name, { ttlSeconds: 45 });
    this.#losesHeldLock = this.isLosingWrites;
    this.#holder = { client, name, lock, mirrored: () => mirror.get("setting")?.value };

    const watcher = client.watch("never");
    await watcher.started();
    this.watchEnd = undefined;
    watcher.next().catch((error: EtcdError) => {
      this.watchEnd = error.code;
    });
  }

  async stop(): Promise<void> {
    this.#holder = undefined;
    await Promise.all(this.#instances.splice(0).map(({ server }) => server.stop()));
  }

  /** Replaces the oldest instance, as a deploy does. */
  async replaceOldest(): Promise<void> {
    await this.#add();
    await this.#instances.shift()!.server.stop();
  }

  /** Ends the oldest instance after cutting it off, so that the database sees a crash. */
  async crashOldest(): Promise<void> {
    const { name, server } = this.#instances.shift()!;
    this.#cutOff.add(name);
    await this.#database.query(
      `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = '${name}'`,
    );
    await server.stop();
  }

  /** Resolves once more jobs and ticks have run, and the mirror shows a write that the held lock has guarded. */
  async expectProgress(): Promise<void> {
    const { client, lock, mirrored } = this.#holder!;
    const { jobs, ticks } = this.#counts;
    const hasRun = () => this.#counts.jobs >= jobs + 2 && this.#counts.ticks >= ticks + 2;
    await eventually("jobs and ticks run", async () => hasRun() || undefined);

    await eventually("the holder writes", () => client.put("setting", `${jobs}`, { guard: lock.guard }));
    await eventually("the mirror follows", async () => mirrored() === `${jobs}` || undefined);
  }

  async #add(): Promise<Instance> {
    const name = `instance-${++this.#counts.starts}`;
    const server = await this.#library.start({
      postgres: {
        connectionString: `postgres://app@127.0.0.1:${this.#database.postgres.port}/shop?application_name=${name}`,
        password: () => (this.#cutOff.has(name) ? Promise.reject(new Error("cut off")) : "app"),
      },
      acceptDataLoss: this.acceptDataLoss,
      onWarning: (text) => this.warnings.push(text),
      onFailure: ({ message }) => this.failures.push(message),
    });

    const instance = { name, server };
    this.#instances.push(instance);
    void this.#compete(instance);
    return instance;
  }

  async #compete(instance: Instance): Promise<void> {
    const client = instance.server.client();
    while (this.#instances.includes(instance)) {
      // Requests may fail during an event. `expectProgress` shows that they succeed afterwards.
      const startedMs = performance.now();
      const tick = Math.floor(startedMs / tickMs);
      await Promise.allSettled([this.#runJob(client), this.#claim(client, tick), this.#tryHeld(client)]);

      // Slow down on a busy machine, where attempts that always overlap would all find the lock taken.
      await sleep(tickMs / 2 + Math.min(2 * (performance.now() - startedMs), pauseMsMax));
    }
  }

  async #runJob(client: EtcdClient): Promise<void> {
    const highest = Math.max(...this.#tokens);
    const lock = await client.tryLock("job", { ttlSeconds: 4 });
    if (lock === undefined) return;

    this.#recordToken(lock.revision, highest);
    if (this.#job?.isHeld && lock.isHeld && !this.isLosingWrites) this.complaints.add("two jobs overlap");
    this.#counts.jobs++;

    this.#job = lock;
    await sleep(jobMs);
    this.#job = undefined;
    await lock.release();
  }

  async #claim(client: EtcdClient, tick: number): Promise<void> {
    const highest = Math.max(...this.#tokens);
    const claim = await client.claimTick("report", tick, { ttlSeconds: 600 });
    if (claim === undefined) return;

    this.#recordToken(claim.revision, highest);
    if (this.#ticks.has(tick)) this.complaints.add("a tick runs twice");
    if (!this.isLosingWrites) this.#ticks.add(tick);
    this.#counts.ticks++;
  }

  /** Asks for the held lock and the first tick, neither of which may be granted. */
  async #tryHeld(client: EtcdClient): Promise<void> {
    const holder = this.#losesHeldLock ? undefined : this.#holder;
    const lock = holder && (await client.tryLock(holder.name));
    if (lock !== undefined) this.complaints.add("the held lock has a second holder");

    const [first] = this.#ticks;
    if (first !== undefined) await this.#claim(client, first);
  }

  /** `highest` is the highest token that had been granted when this one was requested. */
  #recordToken(token: number, highest: number): void {
    if (token <= highest || this.#tokens.has(token)) this.complaints.add("a fencing token repeats or goes back");
    this.#tokens.add(token);
  }
}
