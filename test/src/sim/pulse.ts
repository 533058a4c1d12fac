/**
 * The liveness signal of a simulation thread: memory shared with its supervisor, which shows the schedule's progress
 * without needing either event loop. If the beats stop, the thread is stuck in an endless event.
 */

/** The index of each 64-bit field in the shared memory. */
const fields = { beats: 0, nowMs: 1 } as const;

/** A view of the shared memory, for the thread or its supervisor. */
export class Pulse {
  readonly memory: SharedArrayBuffer;
  readonly #numbers: Float64Array;

  /** Pass another pulse's `memory` to share it. By default, new memory is allocated. */
  constructor(memory = new SharedArrayBuffer(Object.keys(fields).length * Float64Array.BYTES_PER_ELEMENT)) {
    this.memory = memory;
    this.#numbers = new Float64Array(memory);
  }

  /** Signals progress at the simulated time `nowMs`. Called at the start of each event, of the final checks, and of each schedule. */
  beat(nowMs: number): void {
    this.#numbers[fields.beats]!++;
    this.#numbers[fields.nowMs] = nowMs;
  }

  /** The number of beats since the memory was created. */
  get beats(): number {
    return this.#numbers[fields.beats]!;
  }

  /** The simulated time of the last beat. */
  get nowMs(): number {
    return this.#numbers[fields.nowMs]!;
  }
}
