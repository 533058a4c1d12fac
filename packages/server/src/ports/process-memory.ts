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
  /** Without it, memory is only kept below the limit, and does not follow the load. */
  readonly tuning?: HeapTuning;
}

/** Observes and steers the garbage collector of the main thread. No method throws. */
export interface HeapTuning {
  /** Returns the CPU time of all threads so far. */
  cpuMs(): number;
  /** Returns the content and capacity of the young generation, and its size, which includes the space for survivors. */
  measureYoung(): { readonly usedBytes: number; readonly capacityBytes: number; readonly sizeBytes: number };
  /** Calls `listener` shortly after each collection, whoever has started it, until the returned function is called. */
  watch(listener: (generation: "young" | "all") => void): () => void;
  allowYoungGrowth(isAllowed: boolean): void;
  /** Runs one collection of the young generation, which promotes no buffer that is in use for only a moment. */
  scavenge(): void;
  /**
   * Runs a full collection without blocking, and returns free memory to the operating system. It keeps optimized code,
   * whereas a blocking collection discards all that depends on a class without live instances.
   */
  collectInBackground(): Promise<void>;
}
