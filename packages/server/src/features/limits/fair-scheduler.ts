/**
 * Shares the thread between the reads of all client connections, on every API, and limits how long they delay anything
 * else. Raft messages, proposals, lease keep-alives, health checks and small single-key reads never pass through here,
 * so they wait for at most `turnMs` of short reads and one slice of a long read per event loop iteration.
 *
 * - Short reads run at once until they have taken `turnMs`. The rest are queued for later iterations.
 * - Long reads run one slice per iteration. Once they have used up `burstMs`, and while writes are arriving, they get
 *   only `scanShare` of the time, which leaves CPU time for the fsync threads, the kernel and the other members on the
 *   machine. They use that share between writes if they can: the last `reserveMs` of it wait while a write is in
 *   flight.
 * - Both queues go round robin over connections, not requests, and give every other turn to connections that have used
 *   little time lately.
 *
 * Bounds: `queuedMax` short reads; one slice per long read, whose number the callers limit.
 */
import { etcdError } from "@etcd-ts/proto";
import type { Clock } from "../../ports/index.ts";
import { ConnectionQueue, RecentUse } from "./connection-queue.ts";

const turnMs = 1;
const scanShare = 0.25;
/** The estimated time in milliseconds that an I/O thread takes to encrypt and send one byte. */
const threadMsPerByte = 1.5 / 2 ** 20;
const burstMs = 100;
const reserveMs = 4;
/**
 * Maximum overdraft of `#creditMs`: slow slices cannot reduce it below the negative of this value. Slices are slow
 * mainly when the host is short of CPU time.
 */
const debtMsMax = 10;
/** How long after the last write long reads stay throttled. */
const writeMemoryMs = 50;
const queuedMax = 100_000;
const queuedPerConnectionMax = 16_384;

/** Dependencies of `FairScheduler`: a clock, and the progress of writes. */
export interface FairSchedulerParts {
  readonly clock: Pick<Clock, "nowMs" | "setTimer" | "endOfTurn">;
  /** Returns a number that changes whenever the member applies a write. */
  writeCount(): number;
  /** Returns whether a write has reached the member and is not applied yet. */
  isWriteInFlight?(): boolean;
  /** Called after each piece of work, with the time that it took. */
  onWorked?(ms: number): void;
}

/** Schedules reads by connection. A connection is identified by its remote address and port. */
export class FairScheduler {
  /** Total time for which long reads were paused in favour of writes, in milliseconds. */
  throttledMs = 0;
  readonly #parts: FairSchedulerParts;
  readonly #use: RecentUse;
  readonly #shortReads: ConnectionQueue<() => void>;
  readonly #slices: ConnectionQueue<() => void>;
  /** Time that short reads have taken since the last call of `#turn`. */
  #spentMs = 0;
  /** Token bucket of long reads: the time that they may take before the next pause. */
  #creditMs = burstMs;
  #creditedAtMs: number;
  #handedMsPerByte = 0;
  #writeCount = 0;
  #wroteAtMs = Number.NEGATIVE_INFINITY;
  #isScheduled = false;
  #isPaused = false;

  /** Returns a scheduler for which work takes no time, so that it runs one slice per turn and never throttles. */
  static untimed(endOfTurn: (run: () => void) => void): FairScheduler {
    const clock = { endOfTurn, nowMs: () => 0, setTimer: () => ({ cancel() {} }) };
    return new FairScheduler({ clock, writeCount: () => 0 });
  }

  constructor(parts: FairSchedulerParts) {
    this.#parts = parts;
    this.#use = new RecentUse(parts.clock);
    this.#shortReads = new ConnectionQueue((connection) => this.isLight(connection));
    this.#slices = new ConnectionQueue((connection) => this.isLight(connection));
    this.#creditedAtMs = parts.clock.nowMs();
  }

  /** The number of short reads and slices that wait for their turn. */
  get queuedCount(): number {
    return this.#shortReads.size + this.#slices.size;
  }

  /** Whether `runShort` would queue a read. */
  get isSaturated(): boolean {
    return this.#spentMs >= turnMs || this.#shortReads.size > 0;
  }

  /**
   * Sets the time that `handedOver` charges per byte, from the number of CPU cores. The charge is lower with more than
   * two cores, because I/O threads then compete less with other work.
   */
  countThreads(cores: number): void {
    this.#handedMsPerByte = threadMsPerByte * Math.min(1, 2 / cores);
  }

  /**
   * Deducts from the time budget of long reads the estimated time that an I/O thread takes to send `sizeBytes` bytes.
   */
  handedOver(sizeBytes: number): void {
    this.#creditMs -= sizeBytes * this.#handedMsPerByte;
  }

  /** Returns whether a connection's queued reads have taken little time lately. */
  isLight(connection: string): boolean {
    return this.#use.isLight(connection);
  }

  /**
   * Runs a short read (about 1 ms or less) now, or queues it if `isSaturated`. `work` must not throw. Throws if the
   * queue is full.
   */
  runShort(connection: string, work: () => void): void {
    if (this.isSaturated) {
      const queue = this.#shortReads;
      if (queue.size >= queuedMax || queue.sizeOf(connection) >= queuedPerConnectionMax)
        throw etcdError("requestTooManyRequests");
      queue.add(connection, work);
    } else this.#spentMs += this.#timed(work);
    if (this.isSaturated) this.#schedule();
  }

  /** Queues one slice of a long read. `slice` must not throw. */
  queueSlice(connection: string, slice: () => void): void {
    this.#slices.add(connection, slice);
    if (!this.#isPaused) this.#schedule();
  }

  /** Runs one slice of an administrator's read in the next iteration, without throttling. `slice` must not throw. */
  queueUnthrottled(slice: () => void): void {
    this.#parts.clock.endOfTurn(() => void this.#timed(slice));
  }

  /**
   * Runs each step of a generator as one slice, when its consumer requests more. Steps that yield undefined produce
   * nothing.
   */
  async *sliced<T>(connection: string, steps: Generator<T | undefined, void, undefined>): AsyncGenerator<T, void> {
    const next = () =>
      new Promise<IteratorResult<T | undefined, void>>((resolve, reject) => {
        this.queueSlice(connection, () => {
          try {
            resolve(steps.next());
          } catch (error) {
            reject(error);
          }
        });
      });
    try {
      for (let step = await next(); step.done !== true; step = await next())
        if (step.value !== undefined) yield step.value;
    } finally {
      steps.return();
    }
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#parts.clock.endOfTurn(this.#turn);
  }

  readonly #turn = (): void => {
    this.#isScheduled = false;
    this.#spentMs = 0;
    while (this.#shortReads.size > 0 && this.#spentMs < turnMs) this.#spentMs += this.#runNext(this.#shortReads);
    if (this.#slices.size > 0 && !this.#isPaused) this.#runSlice();
    if (this.isSaturated || (this.#slices.size > 0 && !this.#isPaused)) this.#schedule();
  };

  #runSlice(): void {
    const { clock, writeCount, isWriteInFlight } = this.#parts;
    const startedMs = clock.nowMs();
    this.#creditMs = Math.min(burstMs, this.#creditMs + (startedMs - this.#creditedAtMs) * scanShare);
    this.#creditedAtMs = startedMs;
    if (this.#creditMs < reserveMs && isWriteInFlight?.() === true) return this.#pause(turnMs);
    // The next call of `#runSlice` adds the credit earned during this slice.
    const tookMs = this.#runNext(this.#slices);
    this.#creditMs -= tookMs;
    if (writeCount() !== this.#writeCount) this.#wroteAtMs = startedMs;
    this.#writeCount = writeCount();
    // Limit the debt. Without recent writes, no time is charged, because no other work was waiting. With writes, a slow
    // slice (a page fault, a garbage collection) is charged only up to `debtMsMax`.
    this.#creditMs = Math.max(this.#creditMs, startedMs - this.#wroteAtMs < writeMemoryMs ? -debtMsMax : 0);
    const pauseMs = -this.#creditMs / scanShare - tookMs;
    if (pauseMs > 0) this.#pause(pauseMs);
  }

  #pause(delayMs: number): void {
    const { clock } = this.#parts;
    const pausedMs = clock.nowMs();
    this.#isPaused = true;
    clock.setTimer(delayMs, () => {
      this.#isPaused = false;
      this.throttledMs += clock.nowMs() - pausedMs;
      if (this.#slices.size > 0) this.#schedule();
    });
  }

  #runNext(queue: ConnectionQueue<() => void>): number {
    const { connection, item } = queue.take()!;
    const tookMs = this.#timed(item);
    this.#use.add(connection, tookMs);
    return tookMs;
  }

  #timed(work: () => void): number {
    const { clock, onWorked } = this.#parts;
    const startedMs = clock.nowMs();
    work();
    const tookMs = clock.nowMs() - startedMs;
    onWorked?.(tookMs);
    return tookMs;
  }
}
