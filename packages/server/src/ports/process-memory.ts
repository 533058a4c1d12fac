/**
 * The port for measuring and releasing the memory of the process. A member has this port only if it owns its process.
 */

/** One measurement of the process's memory. */
export interface MemoryUse {
  /** Resident memory that the kernel cannot reclaim: the JavaScript heap, buffers and native allocations. */
  readonly anonymousBytes: number;
  /** Resident pages of mapped files, mostly the store's. The kernel reclaims them when it needs to. */
  readonly mappedBytes: number;
  /**
   * Number of bytes in buffers outside the JavaScript heap, including buffers that have not been garbage-collected yet.
   */
  readonly bufferBytes: number;
  /** The fraction of the JavaScript heap limit that is in use, from 0 to 1. */
  readonly heapShare: number;
}

/** Measures and releases the memory of the process. No method throws. */
export interface ProcessMemory {
  /** The memory limit that the process should stay under, in bytes. */
  readonly limitBytes: number;
  /** Measures the process's current memory use. A call takes some tens of microseconds. */
  measure(): MemoryUse;
  /**
   * Runs a full garbage collection and returns free memory to the operating system. Blocks for milliseconds or more.
   */
  collect(): void;
  /** Runs a quick garbage collection of the young generation only. */
  collectYoung?(): void;
  /** Removes the store's pages from resident memory. They stay in the page cache, and later reads map them again. */
  releaseMappedPages(): void;
}
