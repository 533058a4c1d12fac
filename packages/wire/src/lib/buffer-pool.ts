/**
 * Free lists of byte arrays whose sizes are powers of two. In V8 a new array of some kilobytes costs a malloc, zeroing
 * and often page faults, and counts toward the next full garbage collection. Allocating it therefore costs far more
 * than filling it.
 */

/** A pool of reusable byte arrays, with a limit on the memory of the unused ones. */
export class BufferPool {
  readonly #idleBytesMax: number;
  /** Lists of unused arrays, indexed by the base-2 logarithm of the array size. */
  readonly #idle: Uint8Array[][] = Array.from({ length: 33 }, () => []);

  /**
   * `idleBytesMax` limits the total bytes of unused arrays per array size, so that one size cannot displace the others.
   */
  constructor(idleBytesMax: number) {
    this.#idleBytesMax = idleBytesMax;
  }

  /** Returns an array whose length is `sizeBytes` rounded up to a power of two. It may contain old data. */
  take(sizeBytes: number): Uint8Array {
    const exponent = exponentFor(sizeBytes);
    return this.#idle[exponent]!.pop() ?? new Uint8Array(2 ** exponent);
  }

  /**
   * Puts an array that was obtained from `take` back into the pool. Neither the array nor its views may be used
   * afterwards. Arrays that are never put back are garbage collected.
   */
  give(bytes: Uint8Array): void {
    const idle = this.#idle[exponentFor(bytes.length)]!;
    if ((idle.length + 1) * bytes.length <= this.#idleBytesMax) idle.push(bytes);
  }
}

function exponentFor(sizeBytes: number): number {
  return 32 - Math.clz32(Math.max(1, sizeBytes) - 1);
}

/** The pool that all connections share. Arrays above 1 MiB are not kept. */
export const connectionBuffers: BufferPool = new BufferPool(1024 * 1024);
