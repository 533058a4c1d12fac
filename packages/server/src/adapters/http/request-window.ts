/**
 * Limits the concurrent requests to one peer, each of which needs its own connection. A small fixed limit would cap the
 * throughput to a distant peer, and a large one would turn a burst into a thousand TLS handshakes at once. So the
 * window starts small, and grows at a fixed rate while requests wait.
 */
import { type Clock, pooledIdleMs, type Timer } from "../../ports/index.ts";

/** The initial size of a window, and its growth per interval. */
const sizeStep = 16;
const growthIntervalMs = 100;
/** Maximum number of concurrent requests to one peer. */
export const windowSizeMax = 1024;

/** Starts requests in order. The callers' timeouts bound the queue. */
export class RequestWindow {
  readonly #clock: Clock;
  readonly #sizeMax: number;
  readonly #waiting = new Set<() => void>();
  #running = 0;
  #size = sizeStep;
  #growth: Timer | undefined;
  /** The last time at which more than half of the window was in use. */
  #neededMs = 0;

  /** `descriptors` is the open file limit, of which a window takes at most 1/32. */
  constructor(clock: Clock, descriptors = Number.POSITIVE_INFINITY) {
    this.#sizeMax = Math.max(sizeStep, Math.min(Math.floor(descriptors / 32), windowSizeMax));
    this.#clock = clock;
  }

  /** Whether the window is unused, and the connections that it grew for have been closed. */
  get isIdle(): boolean {
    return this.#running === 0 && this.#isOversized;
  }

  /**
   * Runs `request` once there is room, and passes it the rest of the timeout. Rejects without running it if the timeout
   * passes first.
   */
  async run<T>(timeoutMs: number, request: (leftMs: number) => Promise<T>): Promise<T> {
    if (this.#isOversized) this.#size = Math.max(sizeStep, this.#running);

    let leftMs = timeoutMs;
    if (this.#running < this.#size) this.#occupy();
    else leftMs -= await this.#wait(timeoutMs);

    try {
      return await request(Math.max(1, Math.ceil(leftMs)));
    } finally {
      this.#running--;
      this.#admit();
    }
  }

  get #isOversized(): boolean {
    return this.#clock.nowMs() - this.#neededMs > pooledIdleMs;
  }

  #occupy(): void {
    if (++this.#running > this.#size / 2) this.#neededMs = this.#clock.nowMs();
  }

  /** Resolves with the waiting time, once the caller has a place in the window. */
  #wait(timeoutMs: number): Promise<number> {
    const clock = this.#clock;
    const startMs = clock.nowMs();

    return new Promise((resolve, reject) => {
      const start = () => {
        timeout.cancel();
        resolve(clock.nowMs() - startMs);
      };
      const timeout = clock.setTimer(timeoutMs, () => {
        this.#waiting.delete(start);
        reject(new Error(`no response within ${timeoutMs} ms`));
      });

      this.#waiting.add(start);
      this.#admit();
    });
  }

  /** Starts the waiting requests that fit, and lets the window grow for as long as others remain. */
  #admit(): void {
    for (const start of this.#waiting) {
      if (this.#running >= this.#size) {
        this.#growth ??= this.#clock.setTimer(growthIntervalMs, () => this.#grow());
        return;
      }

      this.#waiting.delete(start);
      this.#occupy();
      start();
    }

    this.#growth?.cancel();
    this.#growth = undefined;
  }

  #grow(): void {
    this.#growth = undefined;
    this.#size = Math.min(this.#size + sizeStep, this.#sizeMax);
    this.#admit();
  }
}
