/**
 * A well-behaved client in the simulation. It renews a short lease on time, holds a lock and watches a prefix. Like a
 * gRPC client with keepalive pings, it switches to another member only when its current member stops responding or ends
 * a stream. During a partition it renews at every member.
 */

import { type mvccpb, services, WatchCreateRequest, WatchRequest, type WatchResponse } from "@etcd-ts/proto";
import { isUnavailable } from "../../checks/v3/outcome.ts";
import type { Life, SimulatedHost } from "../../cluster/simulated-host.ts";
import type { World } from "../../cluster/world.ts";
import type { LocalStream } from "../../host/local-calls.ts";
import { bytesOf, textOf } from "../../load/build-request.ts";

export const bystanderUser = "bystander";
export const bystanderTtl = 5;
/** The key range that a bystander watches. It includes the key of the bystander's lock. */
export const watchedRange = { key: bytesOf("w/"), rangeEnd: bytesOf("w0") };

const renewalMs = 1_000;
/** The server's request timeout, after which a member fails a lease renewal that it cannot complete. */
const requestTimeoutMs = 7_000;
const pingTimeoutMs = 1_000;
/**
 * Maximum time from the acknowledgement of a write to the arrival of its watch event. It includes the time to detect a
 * hung disk.
 */
const eventMsMax = 7_000;

/** The cluster that a bystander uses, and the lease to which its lock is attached. */
export interface BystanderParts {
  readonly world: World;
  readonly hosts: readonly SimulatedHost[];
  /** The index of the host that the bystander connects to first. */
  readonly home: number;
  readonly lease: bigint;
  complain(text: string): void;
}

/** One stream, and the member that serves it. */
interface Connection<Request> {
  readonly life: Life;
  stream?: LocalStream<Request>;
  respondedMs: number;
  isEnded: boolean;
}

/**
 * A client that reports a violation if it loses its lease or lock, misses an event, or is rejected. Call `tick` every
 * 100 ms.
 */
export class Bystander {
  readonly #parts: BystanderParts;
  #renewing: Connection<{ id: bigint }> | undefined;
  #watching: Connection<WatchRequest> | undefined;
  #sentMs = Number.NEGATIVE_INFINITY;
  #renewedMs: number;
  /** The time at which the latest period without a quorum ends. */
  #excusedUntilMs = Number.NEGATIVE_INFINITY;
  #isOverdue = false;
  /** The time at which the latest partition ends. */
  #healedMs = Number.NEGATIVE_INFINITY;
  #nextRevision = 1;
  /** The number of events received, by revision. */
  readonly #received = new Map<number, number>();
  readonly #expected: { revision: number; count: number; dueMs: number }[] = [];

  constructor(parts: BystanderParts) {
    this.#parts = parts;
    this.#renewedMs = this.#nowMs;
  }

  /** The first revision that the bystander's watcher has not yet received. */
  get nextRevision(): number {
    return this.#nextRevision;
  }

  /**
   * Records that a write of `count` watched keys was acknowledged at `revision`, so that their events must arrive
   * within `eventMsMax`.
   */
  expect(revision: number, count: number): void {
    this.#expected.push({ revision, count, dueMs: this.#nowMs + eventMsMax });
  }

  /**
   * Tolerates late renewals because the cluster has no quorum for the next `forMs`. The lease must still not expire.
   */
  excuse(forMs: number): void {
    this.#excusedUntilMs = this.#nowMs + forMs;
  }

  /**
   * Notifies the bystander of a partition for the next `forMs`, during which a member without a quorum may refuse
   * renewals and delay events.
   */
  partition(forMs: number): void {
    this.#healedMs = this.#nowMs + forMs;
  }

  tick(): void {
    const { lease, complain } = this.#parts;
    if (!this.#isUsable(this.#renewing)) this.#connectRenewals();
    if (!this.#isUsable(this.#watching)) this.#connectWatch();
    const renewing = this.#renewing;
    if (renewing !== undefined && this.#nowMs - this.#sentMs >= renewalMs) {
      this.#sentMs = this.#nowMs;
      renewing.life.clock.enter(() => renewing.stream?.send({ id: lease }));
      if (this.#mayBeCutOff)
        for (const { life } of this.#parts.hosts) if (life?.serving === true) this.#renewOnce(life);
    }
    this.#checkRenewals();
    while (this.#expected[0] !== undefined && this.#expected[0].dueMs <= this.#nowMs && !this.#mayBeCutOff) {
      const { revision, count } = this.#expected.shift()!;
      const received = this.#received.get(revision) ?? 0;
      if (received !== count) complain(`the watch has ${received} of ${count} events of revision ${revision}`);
    }
  }

  /**
   * Reports a violation if no renewal was acknowledged for a whole TTL, after which Go's client would close its
   * session.
   */
  #checkRenewals(): void {
    const { world, complain } = this.#parts;
    const sinceMs = this.#nowMs - bystanderTtl * 1000;
    const wasOverdue = this.#isOverdue;
    this.#isOverdue = this.#renewedMs < sinceMs;
    if (!this.#isOverdue) return;

    if (this.#excusedUntilMs < sinceMs) complain("no renewal was answered for a whole TTL");
    else if (!wasOverdue) world.excuses.count("late renewal without a quorum");
  }

  #onRenewalRefused(text: string): void {
    const { world, complain } = this.#parts;
    if (this.#mayBeCutOff && isUnavailable(text)) world.excuses.count("refused renewal in a partition");
    else complain(`a renewal was refused: ${text}`);
  }

  get #nowMs(): number {
    return this.#parts.world.clock.nowMs();
  }

  get #mayBeCutOff(): boolean {
    return this.#nowMs < this.#healedMs + requestTimeoutMs;
  }

  #renewOnce(life: Life): void {
    life.clock.enter(() => {
      const message = ({ ttl }: { ttl: number }) => {
        this.#onRenewed(ttl);
        life.clock.setTimer(0, () => stream.cancel());
        return true;
      };
      const stream = life.calls.open(services.Lease.LeaseKeepAlive, { message }, bystanderUser);
      stream.send({ id: this.#parts.lease });
    });
  }

  #onRenewed(ttl: number): void {
    if (ttl <= 0) this.#parts.complain("the lease is lost");
    this.#renewedMs = this.#nowMs;
  }

  /** Pings the member, and returns whether the connection is still usable. */
  #isUsable<Request>(connection: Connection<Request> | undefined): boolean {
    if (connection === undefined || connection.isEnded || !connection.life.serving) return false;
    connection.life.clock.enter(() => {
      connection.respondedMs = this.#nowMs;
    });
    return this.#parts.hosts.length === 1 || this.#nowMs - connection.respondedMs < pingTimeoutMs;
  }

  /** Closes a connection, and returns a new connection to the next member that is serving. */
  #reconnect<Request>(old: Connection<Request> | undefined): Connection<Request> | undefined {
    const { hosts, home } = this.#parts;
    if (old !== undefined && !old.isEnded) {
      old.isEnded = true;
      old.life.clock.enter(() => old.stream?.cancel());
    }
    const first = old === undefined ? home : hosts.findIndex(({ life }) => life === old.life) + 1;
    const life = hosts.map((_, at) => hosts[(first + at) % hosts.length]!.life).find((one) => one?.serving === true);
    return life && { life, respondedMs: this.#nowMs, isEnded: false };
  }

  #connectRenewals(): void {
    const connection = this.#reconnect(this.#renewing);
    this.#renewing = connection;
    this.#sentMs = Number.NEGATIVE_INFINITY;
    const message = ({ ttl }: { ttl: number }) => {
      if (ttl <= 0 || connection?.isEnded === false) this.#onRenewed(ttl);
      return true;
    };
    connection?.life.clock.enter(() => {
      const end = (text: string) => {
        if (!connection.isEnded && connection.life.serving) this.#onRenewalRefused(text);
        connection.isEnded = true;
      };
      connection.stream = connection.life.calls.open(services.Lease.LeaseKeepAlive, { message, end }, bystanderUser);
    });
  }

  #connectWatch(): void {
    const connection = this.#reconnect(this.#watching);
    this.#watching = connection;
    connection?.life.clock.enter(() => {
      const message = (response: WatchResponse) => {
        if (!connection.isEnded) this.#receive(response);
        return true;
      };
      const end = (text: string) => {
        if (!connection.isEnded && !text.includes("watch at another member"))
          this.#parts.complain(`the watch was refused: ${text}`);
        connection.isEnded = true;
      };
      const createRequest = WatchCreateRequest.create({ ...watchedRange, startRevision: this.#nextRevision });
      connection.stream = connection.life.calls.open(services.Watch.Watch, { message, end }, bystanderUser);
      connection.stream.send(WatchRequest.create({ createRequest }));
    });
  }

  #receive({ canceled, cancelReason, events }: WatchResponse): void {
    if (canceled) this.#parts.complain(`the watch was canceled: ${cancelReason}`);
    for (const event of events) this.#count(event);
  }

  #count({ type, kv }: mvccpb.Event): void {
    const { key, modRevision } = kv!;
    if (type === 1 && textOf(key).startsWith("w/lock")) this.#parts.complain(`the lock ${textOf(key)} is lost`);
    this.#received.set(modRevision, (this.#received.get(modRevision) ?? 0) + 1);
    this.#nextRevision = modRevision + 1;
  }
}
