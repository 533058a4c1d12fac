/** The clients of the journal's operator model, and the invariants that they check. */

import { LeaseGrantRequest } from "@etcd-ts/proto";
import type { ExcuseCounts } from "../../checks/excuses.ts";
import type { OperatedServer, Site, Surroundings } from "./journal-operator-server.ts";

/**
 * Time after the last fault from which a ready server must be able to commit a write: two election timeouts plus a few
 * ticks.
 */
export const writableAfterMs = 2_500;
/**
 * Time after the last fault by which an unrenewed lease must have expired. It covers a failover, the lease extension,
 * the TTL and a margin.
 */
export const expiredAfterMs = 7_000;
const ttl = 2;
const renewEveryMs = 500;
/** Maximum duration of a request when there is no fault. */
const requestMs = 300;

/** The steps of one schedule, and the invariants that it violated. */
export interface OperatorReport {
  readonly steps: readonly string[];
  readonly violations: readonly string[];
  readonly excused: ExcuseCounts;
}

/**
 * Sends writes, reads and lease requests to the production cluster, and reports the invariant violations that clients
 * can see.
 */
export class OperatorChecks {
  readonly #around: Surroundings;
  readonly #production: Site;
  readonly #servers: readonly OperatedServer[];
  readonly #acknowledged: string[] = [];
  #keyCount = 0;
  #leaseCount = 0;
  #renewed: bigint | undefined;
  #abandoned: bigint | undefined;

  constructor(around: Surroundings, servers: readonly OperatedServer[]) {
    this.#around = around;
    this.#production = around.sites[0]!;
    this.#servers = servers;
  }

  /** The servers that production's clients use. */
  get #serving(): OperatedServer[] {
    return this.#servers.filter(({ site, isServing, isStray }) => site === this.#production && isServing && !isStray);
  }

  /**
   * Starts a write of a new key through a server. Returns an object whose `isDone` becomes true when the write is
   * acknowledged.
   */
  write(server: OperatedServer): { isDone: boolean } {
    const key = `key-${String(++this.#keyCount).padStart(4, "0")}`;
    const isProduction = this.#serving.includes(server);
    const result = { isDone: false };
    server.put(key, () => {
      result.isDone = true;
      if (isProduction && !server.isStray) this.#acknowledged.push(key);
    });
    return result;
  }

  /** Grants a lease and keeps renewing it on time, through followers if there are any. */
  holdLease(): void {
    this.#grant((id) => {
      this.#renewed = id;
      const renew = () => {
        const able = this.#servers.filter((one) => one.site === this.#production && one.isServing && one.canAppend);
        const followers = able.filter(({ member, isStray }) => !member!.isLeader && !isStray);
        for (const { member } of followers.length > 0 ? followers : able) void member!.cluster.leases.renew(id);
        if (this.#renewed !== undefined) this.#around.world.clock.setTimer(renewEveryMs, renew);
      };
      renew();
    });
  }

  /**
   * Grants a lease that nobody renews, so that it must expire. Does nothing while the previous such lease has not been
   * checked yet.
   */
  abandonLease(): void {
    if (this.#abandoned !== undefined) return;
    this.#grant((id) => {
      this.#abandoned = id;
    });
  }

  /** Checks that the production journal has not been stopped, and that the regularly renewed lease has not expired. */
  checkSafety(): void {
    const { complain } = this.#around;
    const reason = this.#production.journal.tables.head?.stopReason;
    if (reason !== undefined) complain(`production is stopped, although it has lost nothing: ${reason}`);
    for (const { name, member } of this.#serving) {
      if (this.#renewed !== undefined && member!.isLeader && !member!.lessor.exists(this.#renewed))
        complain(`a lease that was renewed on time has expired on ${name}`);
    }
  }

  /**
   * Checks that each ready server has all acknowledged keys, expires leases and commits a write. Returns the number of
   * ready servers. `quietMs` is the time since a fault last began or ended.
   */
  async checkReady(quietMs: number): Promise<number> {
    const { complain } = this.#around;
    const ready = await this.ready();
    for (const { name, keys, member } of ready) {
      const missing = this.#acknowledged.find((key) => !keys.includes(key));
      if (missing !== undefined) complain(`${name} is ready without the acknowledged ${missing}`);
      if (quietMs >= expiredAfterMs && this.#abandoned !== undefined && member!.lessor.exists(this.#abandoned))
        complain(`${name} is ready, but an overdue lease has not expired`);
    }
    if (quietMs >= expiredAfterMs && ready.length > 0) this.#abandoned = undefined;
    const writes = ready.map((server) => this.write(server));
    await this.pass(requestMs);
    for (const [at, { isDone }] of writes.entries())
      if (!isDone) complain(`${ready[at]!.name} is ready, but a write does not commit`);
    return ready.length;
  }

  /** Returns the production servers that complete a linearizable read, which is what `/readyz` checks. */
  async ready(): Promise<OperatedServer[]> {
    const ready = new Set<OperatedServer>();
    for (const server of this.#serving) server.member!.linearizableRead((error) => !error && ready.add(server));
    await this.pass(20);
    return this.#serving.filter((server) => ready.has(server));
  }

  /** Runs the simulation for `ms` of simulated time. */
  pass(ms: number): Promise<void> {
    const { world } = this.#around;
    return world.runUntil(world.clock.nowMs() + ms);
  }

  #grant(done: (id: bigint) => void): void {
    const id = BigInt(++this.#leaseCount);
    const server = this.#serving.find(({ canAppend }) => canAppend);
    const onOutcome = (error: Error | undefined) => error === undefined && !server?.isStray && done(id);
    server?.member?.propose("leaseGrant", LeaseGrantRequest.encode({ id, ttl }), onOutcome);
  }
}
