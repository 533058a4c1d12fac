/**
 * Schedules long reads so that they do not block the event loop. They share one slice of work per event loop iteration,
 * round robin, and their concurrency is limited; the rest are queued. The size of a slice bounds the latency that reads
 * add to a put or a heartbeat.
 */
import { etcdError } from "@etcd-ts/proto";

/** Limit of concurrent reads that collect, sort or measure; each may buffer 1 MiB. */
const readingMax = 16;
/** Limit of responses that are sent concurrently; each buffers about 200 KiB. */
const sendingMax = 256;
/** Limit of concurrent read-only transactions; each buffers its whole response, up to half a gigabyte. */
const transactionsMax = 4;
/** Limit of concurrent snapshots; each reads the whole store twice. */
const snapshotsMax = 4;
/** Limit of reads queued for one kind of slot; further ones are rejected. */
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

/** The scheduler for the long reads of one member. */
export class LongReads {
  readonly reading = new Places(readingMax);
  readonly sending = new Places(sendingMax);
  readonly transactions = new Places(transactionsMax);
  readonly snapshots = new Places(snapshotsMax);
  readonly #endOfTurn: (run: () => void) => void;
  #slices: (() => void)[] = [];

  constructor(endOfTurn: (run: () => void) => void) {
    this.#endOfTurn = endOfTurn;
  }

  /**
   * Runs a read: synchronously up to its first yield, then one slice at a time. Passes any exception to `fail`. Returns
   * a function that cancels the read, and does nothing once the read has finished.
   */
  run(read: LongRead, fail: (error: unknown) => void): () => void {
    let place: Place | undefined;
    let [isWorking, isWaiting, isOver] = [false, false, false];
    const end = (): void => {
      isOver = true;
      // A running generator cannot be closed, so a cancellation from inside a slice takes effect after it.
      if (isWorking) return;
      read.return();
      place?.release();
    };
    const work = (): void => {
      if (isOver) return;
      isWorking = true;
      try {
        const { value: pause, done } = read.next();
        isWaiting = true;
        if (done) isOver = true;
        else if (pause instanceof Places) {
          place?.release();
          place = pause.take(goOn);
        } else if (pause === undefined) goOn();
        else pause.onWritable(goOn);
      } catch (error) {
        isOver = true;
        fail(error);
      }
      isWorking = false;
      if (isOver) end();
    };
    const goOn = (): void => {
      if (isWaiting) this.#inTurn(work);
      isWaiting = false;
    };
    work();
    return end;
  }

  /** Queues a slice of work in FIFO order. The slice must not throw. */
  #inTurn(slice: () => void): void {
    this.#slices.push(slice);
    if (this.#slices.length === 1) this.#endOfTurn(this.#turn);
  }

  readonly #turn = (): void => {
    const slice = this.#slices.shift()!;
    if (this.#slices.length > 0) this.#endOfTurn(this.#turn);
    slice();
  };
}

/** A slot that is held or queued for. */
interface Place {
  /** Releases the slot or leaves the queue. Idempotent. */
  release(): void;
}

/** A counting semaphore that grants its slots in FIFO order. */
export class Places {
  readonly #countMax: number;
  readonly #waiting = new Set<() => void>();
  #taken = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** True when `take` would call `start` at once. */
  get hasRoom(): boolean {
    return this.#taken < this.#countMax;
  }

  /** Calls `start` as soon as a slot is free, possibly synchronously. Throws "too many requests" if the queue is full. */
  take(start: () => void): Place {
    if (!this.hasRoom && this.#waiting.size >= waitingMax) throw etcdError("requestTooManyRequests");
    let isReleased = false;
    const release = (): void => {
      if (isReleased) return;
      isReleased = true;
      if (!this.#waiting.delete(start)) this.#free();
    };
    if (this.hasRoom) {
      this.#taken++;
      start();
    } else this.#waiting.add(start);
    return { release };
  }

  #free(): void {
    const [next] = this.#waiting;
    if (next === undefined) {
      this.#taken--;
      return;
    }
    this.#waiting.delete(next);
    next();
  }
}
