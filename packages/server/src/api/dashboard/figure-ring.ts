/**
 * A ring buffer with one value per figure (a graphed metric) and time step. Steps are numbered from the clock's epoch. Memory is allocated
 * once, and new steps overwrite the oldest.
 */

/** The size of a ring, and its first step. */
export interface RingOptions {
  readonly steps: number;
  readonly figures: number;
  readonly begin: number;
}

/** A fixed-size ring buffer with one value per figure and step. */
export class FigureRing {
  readonly #options: RingOptions;
  readonly #values: Float32Array;
  #end: number;

  constructor(options: RingOptions) {
    this.#options = options;
    this.#values = new Float32Array(options.steps * options.figures);
    this.#end = options.begin;
  }

  /** Number of the oldest step that is kept. */
  get first(): number {
    return Math.max(this.#options.begin, this.#end - this.#options.steps);
  }

  /** Number of the step that comes next. */
  get end(): number {
    return this.#end;
  }

  /** Stores the values of one step. Skipped steps before it get the same values, as one sample covers them all. */
  add(step: number, values: Float32Array): void {
    const { steps, figures } = this.#options;
    const from = Math.max(this.#end, step + 1 - steps);
    for (let at = from; at <= step; at++) this.#values.set(values, (at % steps) * figures);
    this.#end = step + 1;
  }

  /** Returns the values of one figure from `step` to the newest step. `step` must still be in the ring. */
  from(step: number, figure: number): number[] {
    const { steps, figures } = this.#options;
    const count = Math.max(0, this.#end - step);
    return Array.from({ length: count }, (_, i) => this.#values[((step + i) % steps) * figures + figure]!);
  }
}
