/** Limits how many asynchronous tasks run at once. Further tasks wait in a bounded FIFO queue. */

/** The concurrency limit, the queue limit, and the error when both are reached. */
export interface SemaphoreOptions {
  readonly runningMax: number;
  readonly waitingMax: number;
  tooMany(): Error;
}

/** A counting semaphore with a bounded queue. */
export class Semaphore {
  readonly #options: SemaphoreOptions;
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  constructor(options: SemaphoreOptions) {
    this.#options = options;
  }

  /**
   * Takes a slot. Returns undefined if one was free, or else a promise that resolves once one is. Throws when the queue
   * is full.
   */
  acquire(): Promise<void> | undefined {
    if (this.#running < this.#options.runningMax) {
      this.#running++;
      return undefined;
    }
    if (this.#waiting.length >= this.#options.waitingMax) throw this.#options.tooMany();
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Releases a slot, which goes to the first waiter if there is one. */
  release(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#running--;
    else next();
  }

  /** Runs `work` in a slot, synchronously if one is free; rejects when the queue is full. */
  async run<Result>(work: () => Promise<Result>): Promise<Result> {
    const waiting = this.acquire();
    if (waiting !== undefined) await waiting;
    try {
      return await work();
    } finally {
      this.release();
    }
  }
}
