/**
 * Values in shared memory that all threads can read without exchanging messages. The main thread writes the member's
 * memory state and the number of threads. Each I/O thread has a slot for the number of bytes that its streams buffer.
 */

const refusesUploadsWord = 0;
const isUnderPressureWord = 1;
const threadCountWord = 2;
/** Index of the word that holds the first thread's slot. Slot values are in KiB, so that 32 bits are enough. */
const firstSlotWord = 3;

/** One thread's accessor for the memory pressure flags and counters that all threads share. */
export class SharedState {
  readonly memory: SharedArrayBuffer;
  readonly #words: Int32Array;

  /** Allocates a new shared state with slots for `slotCount` threads. */
  static allocate(slotCount: number): SharedState {
    return new SharedState(new SharedArrayBuffer(4 * (firstSlotWord + slotCount)));
  }

  constructor(memory: SharedArrayBuffer) {
    this.memory = memory;
    this.#words = new Int32Array(memory);
  }

  /** Maximum number of I/O threads that can run at the same time. */
  get slotCount(): number {
    return this.#words.length - firstSlotWord;
  }

  /** The number of threads that are running, and at least 1. */
  get threadCount(): number {
    return Math.max(1, Atomics.load(this.#words, threadCountWord));
  }

  get refusesUploads(): boolean {
    return Atomics.load(this.#words, refusesUploadsWord) === 1;
  }

  get isUnderPressure(): boolean {
    return Atomics.load(this.#words, isUnderPressureWord) === 1;
  }

  setThreadCount(count: number): void {
    Atomics.store(this.#words, threadCountWord, count);
  }

  setMemory({ refusesUploads, isUnderPressure }: { refusesUploads: boolean; isUnderPressure: boolean }): void {
    Atomics.store(this.#words, refusesUploadsWord, Number(refusesUploads));
    Atomics.store(this.#words, isUnderPressureWord, Number(isUnderPressure));
  }

  setHeldBytes(slot: number, sizeBytes: number): void {
    Atomics.store(this.#words, firstSlotWord + slot, Math.ceil(sizeBytes / 1024));
  }

  /** Returns the bytes buffered by the streams of all threads except the one in `ownSlot`. */
  heldBytesExcept(ownSlot: number): number {
    let sizeBytes = 0;
    for (let slot = 0; slot < this.slotCount; slot++) {
      if (slot !== ownSlot) sizeBytes += 1024 * Atomics.load(this.#words, firstSlotWord + slot);
    }
    return sizeBytes;
  }
}
