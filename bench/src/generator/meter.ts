/**
 * Counts operations and their latencies during the measurement window. Operations that end outside it (warm-up, the
 * last in-flight calls) are ignored. Errors always count, because they invalidate the result.
 */
import { LatencyHistogram } from "./latency-histogram.ts";

/** The operation count, latencies and errors of one measurement window. */
export interface Measured {
  readonly operations: number;
  readonly seconds: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly errors: number;
  readonly firstError: string | undefined;
  /** The generator's own CPU utilization, as a fraction of one core. */
  readonly generatorBusy: number;
}

/** Records the latencies of operations during a measurement window, which lasts from `open` to `close`. */
export class Meter {
  readonly #latencies = new LatencyHistogram();
  #isOpen = false;
  #openedMs = 0;
  #openedCpu = process.cpuUsage();
  #errors = 0;
  #firstError: string | undefined;

  /** Starts a measurement window, and discards the latencies recorded so far. */
  open(): void {
    this.#latencies.clear();
    this.#openedCpu = process.cpuUsage();
    this.#openedMs = performance.now();
    this.#isOpen = true;
  }

  /** Records an operation that has completed. */
  record(latencyMs: number): void {
    if (this.#isOpen) this.#latencies.record(latencyMs);
  }

  /** Counts a failed operation, and keeps the first reason. */
  fail(reason: string): void {
    this.#errors++;
    this.#firstError ??= reason;
  }

  /** Closes the window and returns its figures. */
  close(): Measured {
    this.#isOpen = false;
    const seconds = (performance.now() - this.#openedMs) / 1_000;
    const { user, system } = process.cpuUsage(this.#openedCpu);
    return {
      operations: this.#latencies.count,
      seconds,
      p50Ms: this.#latencies.percentileMs(0.5),
      p99Ms: this.#latencies.percentileMs(0.99),
      errors: this.#errors,
      firstError: this.#firstError,
      generatorBusy: (user + system) / 1e6 / seconds,
    };
  }
}
