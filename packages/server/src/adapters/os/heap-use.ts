/**
 * Measures the JavaScript heaps of all threads of this process. V8 measures only the heap of the calling thread, so I/O
 * threads report their own usage.
 */
import { getHeapStatistics } from "node:v8";

/** The size of one heap, or the sum of several. */
export interface HeapUse {
  readonly usedBytes: number;
  readonly totalBytes: number;
  /** Memory outside the heap that belongs to its objects, mostly buffers. */
  readonly externalBytes: number;
}

const reported = new Map<object, HeapUse>();

/** Returns the size of the calling thread's heap. */
export function ownHeapUse(): HeapUse {
  const heap = getHeapStatistics();
  return { usedBytes: heap.used_heap_size, totalBytes: heap.total_heap_size, externalBytes: heap.external_memory };
}

/** Records the heap size that another thread has reported. Pass undefined when that thread has ended. */
export function setThreadHeapUse(thread: object, use: HeapUse | undefined): void {
  if (use === undefined) reported.delete(thread);
  else reported.set(thread, use);
}

/** Returns the sum of this thread's heap and the heap sizes that the other threads last reported. */
export function processHeapUse(): HeapUse {
  const sum = { ...ownHeapUse() };
  for (const use of reported.values()) {
    sum.usedBytes += use.usedBytes;
    sum.totalBytes += use.totalBytes;
    sum.externalBytes += use.externalBytes;
  }
  return sum;
}
