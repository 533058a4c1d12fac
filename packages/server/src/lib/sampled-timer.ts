/**
 * Times operations that are too frequent and too short to read the clock for each. It times every nth one, and reuses
 * that duration until the next sample.
 */
export class SampledTimer {
  readonly #nowMs: () => number;
  readonly #every: number;
  /** The number of operations until the next sample. */
  #untimed = 0;
  #lastMs = 0;

  /** Creates a timer that measures the first operation, and then one of each `every` operations. */
  constructor(nowMs: () => number, every = 16) {
    this.#nowMs = nowMs;
    this.#every = every;
  }

  /** Marks the start of an operation, and returns the value to pass to `end`. */
  begin(): number {
    if (this.#untimed > 0) {
      this.#untimed--;
      return Number.NaN;
    }
    this.#untimed = this.#every - 1;
    return this.#nowMs();
  }

  /**
   * Marks the end of an operation. Returns its duration in seconds if it was sampled, and otherwise the duration of the
   * last sampled operation.
   */
  end(begunMs: number): number {
    if (!Number.isNaN(begunMs)) this.#lastMs = this.#nowMs() - begunMs;
    return this.#lastMs / 1000;
  }
}
