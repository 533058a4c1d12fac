/**
 * Runs the reads of the v3 API on the member's `FairScheduler`, so that they do not block the event loop. The
 * concurrency of long reads is limited, because each holds memory; the rest are queued. The size of a slice bounds the
 * latency that reads add to a put or a heartbeat.
 */
import { errorCodeOfText, etcdError } from "@etcd-ts/proto";
import { ConnectionQueue, FairScheduler, type MemoryGuard } from "../../features/limits/index.ts";
import type { Refusal } from "../../member/index.ts";

/** Maximum number of reads that collect, sort or size their key-values at the same time. Each may buffer 1 MiB. */
const readingMax = 16;
/** Maximum number of long responses that are sent at the same time. Each buffers about 200 KiB. */
const sendingMax = 256;
/**
 * Maximum number of transactions that compute the size of their range results at the same time. Each may sort many
 * ranges.
 */
const transactionsMax = 4;
/** Maximum number of concurrent Snapshot calls. Each reads the whole store twice. */
const snapshotsMax = 4;
/**
 * Default queue length of a `Places` semaphore at which reads are rejected. It is doubled for a connection with none
 * queued.
 */
const waitingMax = 4096;

/** A response that signals when it can accept more data after backpressure. */
export interface Writable {
  onWritable(run: () => void): void;
}

/**
 * A long read as a generator. It works for about a millisecond, then yields what it waits for: `Places` to acquire a
 * slot (which releases its current one), a `Writable` to wait out backpressure, or undefined for its next slice. It
 * must release its resources in `finally`.
 */
export type LongRead = Generator<Places | Writable | undefined, void, void>;

/** The call that a read serves. The scheduler queues reads by the call's connection. */
export interface ReadCaller {
  readonly peer: { readonly address: string };
  readonly cancelled?: boolean;
  readonly deadlineMs?: number | undefined;
}

/**
 * The member's overload protection: its scheduler and memory guard. Without `memory`, reads never wait for free memory.
 */
export interface ReadGuards {
  readonly scheduler: FairScheduler;
  readonly memory?: MemoryGuard;
}

/** The scheduler for the reads of one member. */
export class LongReads {
  readonly reading: Places;
  readonly sending: Places;
  readonly transactions: Places;
  readonly snapshots: Places;
  /**
   * Slots for sending the long responses of applied writes. Their queue has no limit of its own, because the limit on
   * pending proposals already bounds it.
   */
  readonly afterWrites: Places;
  readonly memory: ReadGuards["memory"];
  readonly #scheduler: FairScheduler;

  /**
   * `guards` may also be a function that defers work to the end of the event loop turn. In that case reads are never
   * throttled.
   */
  constructor(guards: ReadGuards | ((run: () => void) => void)) {
    const { scheduler, memory }: ReadGuards =
      typeof guards === "function" ? { scheduler: FairScheduler.untimed(guards) } : guards;
    this.#scheduler = scheduler;
    this.memory = memory;
    const isLight = (connection: string) => scheduler.isLight(connection);

    // A sending slot may use 256 KiB, and a reading slot 1 MiB. Size each of the two pools to about a quarter of the
    // connection budget.
    const fitting = Math.floor((memory?.budgets.connectionBytes ?? Number.POSITIVE_INFINITY) / (1024 * 1024));
    this.reading = new Places(Math.min(readingMax, Math.ceil(fitting / 4)), isLight);
    this.sending = new Places(Math.min(sendingMax, fitting), isLight);
    this.transactions = new Places(transactionsMax, isLight);
    this.afterWrites = new Places(transactionsMax, isLight, {
      queuedMax: Number.POSITIVE_INFINITY,
      checksMemory: false,
    });

    // Snapshots skip the memory check, because they stream in little memory and a backup matters most when the member
    // is in trouble. They are not throttled in favour of writes either: the store cannot reuse pages while a snapshot
    // reads it, so a slow snapshot would make the file grow.
    this.snapshots = new Places(snapshotsMax, () => false, { checksMemory: false, isThrottled: false });
  }

  /** Reports to the scheduler that `sizeBytes` of a response were passed to an I/O thread for sending. */
  handedOver(sizeBytes: number): void {
    this.#scheduler.handedOver(sizeBytes);
  }

  /**
   * Calls `start` immediately, or when the scheduler next serves the call's connection. `start` may work for a
   * millisecond before it responds or calls `run`. Passes any exception to `fail`. Does nothing if the call is
   * cancelled while it waits.
   */
  serve(call: ReadCaller, start: () => void, fail: (error: unknown) => void): void {
    try {
      this.#scheduler.runShort(call.peer.address, () => {
        try {
          if (call.cancelled === true) return;
          const delay = this.memory?.delayOf("read", "small");
          if (delay === undefined) start();
          else
            delay.start(call.deadlineMs, (refusal) =>
              refusal ? fail(errorOf(refusal)) : this.serve(call, start, fail),
            );
        } catch (error) {
          fail(error);
        }
      });
    } catch (error) {
      fail(error);
    }
  }

  /**
   * Runs a read synchronously up to its first yield, and then one slice at a time. Before the read gets its first slot,
   * it waits for free memory. Any exception is passed to `fail`. Returns a function that cancels the read if it has not
   * finished yet.
   */
  run(read: LongRead, fail: (error: unknown) => void, call?: ReadCaller): () => void {
    const connection = call?.peer.address ?? "";
    let place: Place | undefined;
    let abandonWait: (() => boolean) | undefined;
    let isWorking = false;
    let isWaiting = false;
    let isOver = false;
    let isThrottled = true;
    const end = (): void => {
      isOver = true;
      // A running generator cannot be closed, so a cancellation from inside a slice takes effect after it.
      if (isWorking) return;
      read.return();
      abandonWait?.();
      place?.release();
    };
    const work = (): void => {
      if (isOver) return;
      isWorking = true;
      try {
        const { value: pause, done } = read.next();
        isWaiting = true;
        if (done) isOver = true;
        else if (pause instanceof Places) waitFor(pause);
        else if (pause === undefined) goOn();
        else pause.onWritable(goOn);
      } catch (error) {
        isOver = true;
        fail(error);
      }
      isWorking = false;
      if (isOver) end();
    };
    const take = (places: Places): void => {
      place?.release();
      isThrottled = places.isThrottled;
      place = places.take(goOn, connection);
    };
    const waitFor = (places: Places): void => {
      const delay = place === undefined && places.checksMemory ? this.memory?.delayOf("read", "large") : undefined;
      if (delay === undefined) return take(places);
      abandonWait = delay.start(call?.deadlineMs, (refusal) => {
        try {
          if (refusal !== undefined) throw errorOf(refusal);
          take(places);
        } catch (error) {
          fail(error);
          end();
        }
      });
    };
    const goOn = (): void => {
      if (!isWaiting) return;
      isWaiting = false;
      if (isThrottled) this.#scheduler.queueSlice(connection, work);
      else this.#scheduler.queueUnthrottled(work);
    };
    work();
    return end;
  }
}

/**
 * Returns the error for a request that waited for memory in vain: either memory stayed low, or the member is stopping.
 */
function errorOf({ message }: Refusal): Error {
  return etcdError(errorCodeOfText(message) ?? "memoryLimit");
}

/** A handle on a slot of a `Places` semaphore, which a read either holds or waits for. */
interface Place {
  /** Releases the slot or leaves the queue. Idempotent. */
  release(): void;
}

/** Options of a `Places` semaphore: how the reads that use it are admitted and scheduled. */
interface PlacesOptions {
  /** The queue length at which reads are rejected, doubled for a connection with none queued. Default: `waitingMax`. */
  readonly queuedMax?: number;
  /** Whether a read waits when memory is short. Default: true. */
  readonly checksMemory?: boolean;
  /** Whether a read is slowed down in favour of writes. Default: true. */
  readonly isThrottled?: boolean;
}

/**
 * A counting semaphore that is fair between connections. Waiting connections are served round robin. A connection for
 * which `isLight` is true, and which holds no slot, can get one from a reserve as large as the main pool. This way a
 * few slow readers cannot lock everyone else out.
 */
export class Places {
  readonly checksMemory: boolean;
  readonly isThrottled: boolean;
  readonly #countMax: number;
  readonly #queuedMax: number;
  readonly #isLight: (connection: string) => boolean;
  readonly #waiting: ConnectionQueue<() => void>;
  /** The number of slots that each connection holds. */
  readonly #held = new Map<string, number>();
  #taken = 0;

  constructor(countMax: number, isLight: (connection: string) => boolean, options: PlacesOptions = {}) {
    this.checksMemory = options.checksMemory ?? true;
    this.isThrottled = options.isThrottled ?? true;
    this.#queuedMax = options.queuedMax ?? waitingMax;
    this.#countMax = countMax;
    this.#isLight = isLight;
    this.#waiting = new ConnectionQueue(isLight);
  }

  /** True when `take` would call `start` at once for any connection. */
  get hasRoom(): boolean {
    return this.#taken < this.#countMax;
  }

  /**
   * Calls `start` as soon as a slot is free, possibly synchronously. Throws "too many requests" if the queue is full.
   */
  take(start: () => void, connection: string): Place {
    const waiting = this.#waiting;
    const mayUseReserve = this.#taken < 2 * this.#countMax && !this.#held.has(connection);
    if (this.hasRoom || (mayUseReserve && this.#isLight(connection))) this.#grant(connection, start);
    else if (waiting.size < (waiting.sizeOf(connection) === 0 ? 2 : 1) * this.#queuedMax)
      waiting.add(connection, start);
    else throw etcdError("requestTooManyRequests");

    let isReleased = false;
    const release = (): void => {
      if (isReleased) return;
      isReleased = true;
      if (!waiting.delete(connection, start)) this.#free(connection);
    };

    return { release };
  }

  #grant(connection: string, start: () => void): void {
    this.#taken++;
    this.#held.set(connection, (this.#held.get(connection) ?? 0) + 1);
    start();
  }

  #free(connection: string): void {
    const held = this.#held.get(connection)! - 1;
    if (held === 0) this.#held.delete(connection);
    else this.#held.set(connection, held);
    this.#taken--;
    const next = this.hasRoom ? this.#waiting.take() : undefined;
    if (next !== undefined) this.#grant(next.connection, next.item);
  }
}
