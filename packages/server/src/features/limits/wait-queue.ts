/**
 * Queues the requests that a rate limit or the memory limit cannot admit yet. The Go client does not retry
 * `ResourceExhausted`, so a request is refused only if waiting cannot help: the wait would exceed the request's
 * deadline or `waitMsMax`, or the queue is full.
 *
 * Requests that wait for the same resource form a lane, which is served in order of arrival. Lanes do not block each
 * other. A lane may hold only as many bytes as are still free, so a few flooding clients leave room for the others.
 */
import { etcdError } from "@etcd-ts/proto";
import type { Delay, Refusal } from "../../member/index.ts";
import type { Clock, Timer } from "../../ports/index.ts";

const waitMsMax = 15_000;
/**
 * The maximum fraction of the time until its deadline that a request waits, so that the response still reaches the
 * client in time.
 */
const deadlineShare = 0.9;
/**
 * Maximum time between two attempts to admit the first request of a lane. A request must be retried this often because
 * its rate limit may be raised or deleted while it waits.
 */
const retryMsMax = 250;
/** The estimated memory use of a waiting request in bytes, without its message. */
const overheadBytes = 2048;

/** The reason why a request cannot be admitted now. */
export interface Obstacle {
  /** Minimum time until the request can be admitted. */
  readonly lastsMs: number;
  /** Counts the request as rejected, and returns the error for its client. */
  refuse(): Refusal;
}

/** A request for a limited resource. */
export interface Demand {
  readonly lane: string;
  /** The size of the request, which stays in memory while it waits. */
  readonly sizeBytes: number;
  /**
   * Tries to acquire the resource that the request needs. Returns undefined on success; otherwise acquires nothing and
   * returns the `Obstacle`.
   */
  attempt(hasWaited: boolean): Obstacle | undefined;
}

interface Waiter {
  readonly demand: Demand;
  readonly untilMs: number;
  readonly timeout: Timer;
  done(refusal?: Refusal): void;
}

interface Lane {
  readonly name: string;
  readonly waiters: Set<Waiter>;
  bytes: number;
  /** The reason why the lane's first request could not be admitted at its last attempt. */
  obstacle: Obstacle;
  retry: Timer | undefined;
}

/** Queues the requests that a rate limit or the memory limit has delayed on this member. */
export class WaitQueue {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  readonly #lanes = new Map<string, Lane>();
  #count = 0;
  #bytes = 0;
  #delayedCount = 0;
  #isStopped = false;

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  /** The number of requests that are waiting now. */
  get count(): number {
    return this.#count;
  }

  /** The number of requests that have ever waited. */
  get delayedCount(): number {
    return this.#delayedCount;
  }

  /** Returns the total size in bytes of the requests that wait in a lane. */
  bytesOf(lane: string): number {
    return this.#lanes.get(lane)?.bytes ?? 0;
  }

  /**
   * Acquires the demanded resource and returns undefined if the resource is available. Otherwise returns a `Delay`,
   * which the caller must start in the same event-loop turn.
   */
  request(demand: Demand): Delay | undefined {
    const obstacle = this.#lanes.get(demand.lane)?.obstacle ?? demand.attempt(false);
    return obstacle && { start: (deadlineMs, done) => this.#add(demand, { obstacle, deadlineMs, done }) };
  }

  /** Ends all waits, and refuses later ones, with an error that makes clients try another member. */
  stop(): void {
    this.#isStopped = true;
    for (const lane of this.#lanes.values())
      for (const waiter of lane.waiters) if (this.#remove(lane, waiter)) waiter.done(stopped());
  }

  #add(
    demand: Demand,
    { obstacle, deadlineMs, done }: { obstacle: Obstacle; deadlineMs: number | undefined; done: Waiter["done"] },
  ): () => boolean {
    const nowMs = this.#clock.nowMs();
    const waitMs = Math.min(waitMsMax, deadlineShare * ((deadlineMs ?? Number.POSITIVE_INFINITY) - nowMs));
    const bytes = demand.sizeBytes + overheadBytes;
    const isFull = this.bytesOf(demand.lane) >= this.#bytesMax - this.#bytes;
    if (this.#isStopped || isFull || obstacle.lastsMs > waitMs) {
      done(this.#isStopped ? stopped() : obstacle.refuse());
      return () => false;
    }
    const lane = this.#lanes.get(demand.lane) ?? this.#open(demand.lane, obstacle);
    const timeout = this.#clock.setTimer(waitMs, () => this.#refuse(lane, waiter));
    const waiter: Waiter = { demand, untilMs: nowMs + waitMs, timeout, done };
    lane.waiters.add(waiter);
    lane.bytes += bytes;
    this.#bytes += bytes;
    this.#count++;
    this.#delayedCount++;
    return () => this.#remove(lane, waiter);
  }

  #open(name: string, obstacle: Obstacle): Lane {
    const lane: Lane = { name, waiters: new Set(), bytes: 0, obstacle, retry: undefined };
    this.#lanes.set(name, lane);
    this.#retryLater(lane);
    return lane;
  }

  #retryLater(lane: Lane): void {
    lane.retry?.cancel();
    lane.retry = this.#clock.setTimer(Math.min(retryMsMax, lane.obstacle.lastsMs), () => this.#serve(lane));
  }

  #serve(lane: Lane): void {
    for (const waiter of lane.waiters) {
      const obstacle = waiter.demand.attempt(true);
      if (obstacle === undefined) {
        this.#remove(lane, waiter);
        waiter.done();
        continue;
      }
      lane.obstacle = obstacle;
      if (this.#clock.nowMs() + obstacle.lastsMs <= waiter.untilMs) return this.#retryLater(lane);
      this.#refuse(lane, waiter);
    }
  }

  #refuse(lane: Lane, waiter: Waiter): void {
    if (this.#remove(lane, waiter)) waiter.done(lane.obstacle.refuse());
  }

  #remove(lane: Lane, waiter: Waiter): boolean {
    if (!lane.waiters.delete(waiter)) return false;
    const bytes = waiter.demand.sizeBytes + overheadBytes;
    waiter.timeout.cancel();
    lane.bytes -= bytes;
    this.#bytes -= bytes;
    this.#count--;
    if (lane.waiters.size === 0) {
      lane.retry?.cancel();
      this.#lanes.delete(lane.name);
    }
    return true;
  }
}

function stopped(): Refusal {
  const { grpc, text } = etcdError("stopped");
  return { code: grpc, message: text };
}
