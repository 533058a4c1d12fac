/**
 * The model of a service that embeds journal servers. Its instances are short-lived, share the journal with servers
 * that keep no timers, and lose entries in failovers to a lagging standby. There is no operator.
 *
 * Invariants: a lease never ends before its TTL, and an instance that starts alone after the TTL does not find it; the
 * service survives every failover that loses no change, and with `acceptsLoss` all others; no revision repeats.
 */

import { LeaseGrantRequest, LeaseRevokeRequest } from "@etcd-ts/proto";
import { SeededRandom } from "@etcd-ts/server/testing";
import { describeError } from "../../checks/bugs.ts";
import { Cluster } from "../../cluster/cluster.ts";
import type { OperatorReport } from "./journal-operator-checks.ts";
import { type JournalMutation, OperatedServer, Site } from "./journal-operator-server.ts";

const stepCount = 14;
const ttl = 10;
const ttlMs = 1000 * ttl;
/** The time after which a killed server is no longer listed as live, with a margin. */
const goneAfterMs = 2_500;
const options = {
  snapshotCount: 20,
  snapshotCatchupEntries: 40,
  autoCompaction: { mode: "periodic", retentionMs: 60_000 },
} as const;

class Schedule {
  readonly #steps: string[] = [];
  readonly #world = new Cluster();
  readonly #violations = this.#world.complaints;
  readonly #site = new Site("production", this.#world);
  readonly #random: SeededRandom;
  readonly #servers: readonly OperatedServer[];
  readonly #acceptsLoss: boolean;
  /** For each lease, the time until which its holder may rely on it. */
  readonly #heldUntilMs = new Map<bigint, number>();
  readonly #acknowledged: string[] = [];
  #keyCount = 0;
  #revision = 0;

  constructor(seed: number, defect: JournalMutation | undefined) {
    this.#random = new SeededRandom(seed);
    this.#acceptsLoss = this.#pick([false, true]);

    const complain = (text: string) => this.#violations.push(text);
    const mutation = { ...defect, options };
    const around = { world: this.#world, random: this.#random, sites: [this.#site], mutation, complain };
    this.#servers = ["a", "b", "c"].map((name) => new OperatedServer(around, { name, site: this.#site }));
  }

  async run(): Promise<OperatorReport> {
    await this.#runSteps().catch((error) => this.#violations.push(describeError(error)));
    return { steps: this.#steps, violations: this.#violations, excused: this.#world.excuses.counts };
  }

  async #runSteps(): Promise<void> {
    for (let count = 0; count < stepCount && this.#violations.length === 0; count++) {
      const server = this.#pick(this.#servers);
      if (server.clock === undefined) await this.#start(server, { hasTimers: this.#random.below(6) > 0 });
      await this.#use(server);

      const [name, step] = this.#pick(Object.entries(this.#stepsOn(server)));
      this.#record(`${name} ${server.name}`);
      await step();
      await this.#pass(this.#pick([0, 300, 2_000, 4_000]));
      await this.#checkData();
    }
    if (this.#violations.length === 0) await this.#runJobs();
  }

  #stepsOn(server: OperatedServer): Record<string, () => unknown> {
    return {
      stop: () => this.#stop([server]),
      kill: () => server.kill(),
      "stop all servers with": () => this.#stop(this.#servers),
      "kill the leader, and grant a lease again through": () => this.#grantAgain(server),
      "lose renewals of": () => this.#failOver(server, { losesWrite: false }),
      "lose what may be lost of": () => this.#failOver(server, { losesWrite: this.#acceptsLoss }),
    };
  }

  get #nowMs(): number {
    return this.#world.clock.nowMs();
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }

  #record(text: string): void {
    this.#steps.push(`${this.#nowMs} ms: ${text}`);
  }

  #pass(ms: number): Promise<void> {
    return this.#world.runUntil(this.#nowMs + ms);
  }

  async #until(what: string, isDone: () => boolean): Promise<void> {
    for (const deadlineMs = this.#nowMs + 10_000; !isDone(); await this.#pass(10))
      if (this.#nowMs > deadlineMs) throw new Error(`timed out waiting until ${what}`);
  }

  /** Runs the simulation until a request calls `done`, and returns its result. */
  async #call<T>(begin: (done: (result: T) => void) => unknown): Promise<T> {
    const results: T[] = [];
    begin((result) => results.push(result));
    await this.#until("a request ends", () => results.length > 0);
    return results[0]!;
  }

  async #start(server: OperatedServer, { hasTimers }: { hasTimers: boolean }): Promise<void> {
    if (this.#pick([true, true, false])) await server.replaceDirectory();
    server.embedded = hasTimers || this.#acceptsLoss ? { acceptsLoss: this.#acceptsLoss } : undefined;
    this.#record(`start ${server.name} with ${JSON.stringify(server.embedded)}`);
    server.start("new");
    await this.#until(`${server.name} serves`, () => server.isReady);
  }

  async #stop(servers: readonly OperatedServer[]): Promise<void> {
    await this.#call((done) => Promise.all(servers.map(async ({ process }) => process?.shutDown())).then(done));
    for (const server of servers) server.kill();
  }

  /** Writes a key, and grants or renews a lease. */
  async #use(server: OperatedServer): Promise<void> {
    this.#acknowledged.push(await this.#write(server));

    const id = this.#pick([1n, 2n]);
    await (server.member!.lessor.exists(id) ? this.#renew(server, id) : this.#grant(server, id));
  }

  async #write(server: OperatedServer): Promise<string> {
    const key = `key-${String(++this.#keyCount).padStart(4, "0")}`;
    const revision = await this.#call<number>((done) => server.put(key, done));
    if (revision <= this.#revision) this.#violations.push(`revision ${revision} follows ${this.#revision}`);
    this.#revision = revision;
    return key;
  }

  async #grant({ member }: OperatedServer, id: bigint): Promise<void> {
    const sentMs = this.#nowMs;
    const error = await this.#call((done) =>
      member!.propose("leaseGrant", LeaseGrantRequest.encode({ id, ttl }), done),
    );
    if (error === undefined) this.#heldUntilMs.set(id, sentMs + ttlMs);
  }

  async #renew({ member }: OperatedServer, id: bigint): Promise<void> {
    const sentMs = this.#nowMs;
    const result = await this.#call((done) => member!.cluster.leases.renew(id).then(done));
    if (result === ttl) this.#heldUntilMs.set(id, sentMs + ttlMs);
  }

  /** Reuses the ID of a lease while no leader can restart its timer. */
  async #grantAgain(server: OperatedServer): Promise<void> {
    await this.#renew(server, 1n);
    await this.#pass(0.7 * ttlMs);

    this.#servers.find((other) => other !== server && other.member?.isLeader)?.kill();
    this.#heldUntilMs.delete(1n);
    await this.#call((done) => server.member!.propose("leaseRevoke", LeaseRevokeRequest.encode({ id: 1n }), done));
    await this.#grant(server, 1n);
    await this.#pass(ttlMs / 2);
  }

  /** Promotes a standby that lags by some seconds. The instances may all die with the primary. */
  async #failOver(server: OperatedServer, { losesWrite }: { losesWrite: boolean }): Promise<void> {
    const { journal } = this.#site;
    // No lease may expire during the lag, because that would be a change.
    for (const id of this.#heldUntilMs.keys()) await this.#renew(server, id);
    await this.#pass(1_000);

    const tables = structuredClone(journal.tables);
    await this.#pass(4_000);
    for (const id of this.#heldUntilMs.keys()) await this.#renew(server, id);
    if (losesWrite) await this.#write(server);
    await this.#pass(this.#pick([0, 1_200]));

    if (this.#random.below(3) === 0) for (const each of this.#servers) each.kill();
    Object.assign(journal, { tables, origin: { ...journal.origin, timeline: journal.origin.timeline + 1 } });
    await this.#pass(1_000);

    const isBack = ({ clock, isReady, isServing }: OperatedServer) => !clock || (isReady && isServing);
    await this.#until("all instances serve again", () => this.#servers.every(isBack));
    await this.#pass(this.#pick([0, ttlMs / 2]));
  }

  async #checkData(): Promise<void> {
    await this.#pass(20);
    for (const { name, member, keys } of this.#servers.filter(({ isReady }) => isReady)) {
      const missing = this.#acknowledged.find((key) => !keys.includes(key));
      if (missing !== undefined) this.#violations.push(`${name} serves without the acknowledged ${missing}`);

      for (const [id, untilMs] of this.#heldUntilMs) {
        if (this.#nowMs < untilMs && !member!.lessor.exists(id)) this.#violations.push(`lease ${id} has ended early`);
      }
    }
  }

  /** Runs instances that exit as soon as they have started. Expiry, compaction and checkpoints must still happen. */
  async #runJobs(): Promise<void> {
    const job = this.#servers[0]!;
    await this.#stop(this.#servers);
    await this.#pass(goneAfterMs);
    await this.#start(job, { hasTimers: true });
    await this.#use(job);
    const expiredMs = this.#nowMs + ttlMs + 100;

    const { retentionMs } = options.autoCompaction;
    for (const pauseMs of [goneAfterMs, goneAfterMs, goneAfterMs, goneAfterMs, goneAfterMs, retentionMs, retentionMs]) {
      await (this.#pick([true, false]) ? job.kill() : this.#stop([job]));
      await this.#pass(pauseMs);

      const isExpired = this.#nowMs > expiredMs;
      await this.#start(job, { hasTimers: true });
      if (isExpired && job.member!.lessor.size > 0) this.#violations.push("a job finds a lease after its TTL");
      await this.#checkData();
    }

    if (job.member!.store.compactRevision < this.#revision) this.#violations.push("old history is not compacted");
    if (this.#site.journal.tables.head!.checkpoint === undefined) this.#violations.push("there is no checkpoint");
  }
}

/** Runs the schedule of one seed, up to the first step that violates an invariant. */
export function runJournalService(seed: number, mutation?: JournalMutation): Promise<OperatorReport> {
  return new Schedule(seed, mutation).run();
}
