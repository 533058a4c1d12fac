/**
 * The liveness signal of a simulation thread. It is memory shared with the supervising thread, and shows the schedule's
 * progress without needing either thread's event loop. If the beats stop, the thread is stuck in an event that never
 * ends.
 */

/** The index of each 64-bit field in the shared memory. */
const fields = { beats: 0, nowMs: 1 } as const;

/**
 * Reads and writes a simulation thread's progress counters in shared memory. The thread and its supervisor each have an
 * instance.
 */
export class Pulse {
  readonly memory: SharedArrayBuffer;
  readonly #numbers: Float64Array;

  /** Creates a pulse. To share another pulse's state, pass its `memory`; by default, new memory is allocated. */
  constructor(memory = new SharedArrayBuffer(Object.keys(fields).length * Float64Array.BYTES_PER_ELEMENT)) {
    this.memory = memory;
    this.#numbers = new Float64Array(memory);
  }

  /**
   * Signals progress at the simulated time `nowMs`. Called at the start of each event, and before a schedule's final
   * checks.
   */
  beat(nowMs: number): void {
    this.#numbers[fields.beats]!++;
    this.#numbers[fields.nowMs] = nowMs;
  }

  /** The number of progress signals (calls of `beat`) since the shared memory was created. */
  get beats(): number {
    return this.#numbers[fields.beats]!;
  }

  /** The simulated time at the last call of `beat`. */
  get nowMs(): number {
    return this.#numbers[fields.nowMs]!;
  }
}
