/**
 * A ring buffer with one value per figure (a graphed metric) and time step. Steps are numbered from the clock's epoch.
 * Memory is allocated once, and new steps overwrite the oldest.
 */

/** The dimensions of a `FigureRing` (time steps, and metrics per step), and the index of its first step. */
export interface RingOptions {
  readonly steps: number;
  readonly figures: number;
  readonly begin: number;
}

/** A fixed-size ring buffer with one value per graphed metric ("figure") and time step. */
export class FigureRing {
  readonly #options: RingOptions;
  readonly #values: Float32Array;
  #end: number;

  constructor(options: RingOptions) {
    this.#options = options;
    this.#values = new Float32Array(options.steps * options.figures);
    this.#end = options.begin;
  }

  /** Index of the oldest step that is still in the ring. */
  get first(): number {
    return Math.max(this.#options.begin, this.#end - this.#options.steps);
  }

  /** Index of the next step to be stored, one past the newest step in the ring. */
  get end(): number {
    return this.#end;
  }

  /**
   * Stores the values of one step. Any skipped steps before it get the same values, because this one sample covers them
   * all.
   */
  add(step: number, values: Float32Array): void {
    const { steps, figures } = this.#options;
    const from = Math.max(this.#end, step + 1 - steps);
    for (let at = from; at <= step; at++) this.#values.set(values, (at % steps) * figures);
    this.#end = step + 1;
  }

  /**
   * Returns the values of the metric with index `figure`, from `step` to the newest step. `step` must still be in the
   * ring.
   */
  from(step: number, figure: number): number[] {
    const { steps, figures } = this.#options;
    const count = Math.max(0, this.#end - step);
    return Array.from({ length: count }, (_, i) => this.#values[((step + i) % steps) * figures + figure]!);
  }
}
