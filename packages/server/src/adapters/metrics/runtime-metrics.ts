/**
 * Exports Node's runtime statistics under the equivalent Go metric names, so that existing dashboards and alerts on
 * memory and threads keep working. Go-specific metrics (goroutines, allocator internals) are omitted; `nodejs_*` has
 * more detail.
 */
import type { Metrics } from "../../ports/index.ts";
import { processHeapUse } from "../os/heap-use.ts";
import { readProcFile } from "../read-proc-file.ts";
import { residentBytes } from "./resident-memory.ts";

const figures: readonly [name: string, help: string, read: () => number][] = [
  [
    "go_memstats_alloc_bytes",
    "Number of bytes allocated in heap and currently in use. Equals to /memory/classes/heap/objects:bytes.",
    () => processHeapUse().usedBytes,
  ],
  [
    "go_memstats_heap_alloc_bytes",
    "Number of heap bytes allocated and currently in use, same as go_memstats_alloc_bytes. " +
      "Equals to /memory/classes/heap/objects:bytes.",
    () => processHeapUse().usedBytes,
  ],
  [
    "go_memstats_heap_inuse_bytes",
    "Number of heap bytes that are in use. " +
      "Equals to /memory/classes/heap/objects:bytes + /memory/classes/heap/unused:bytes",
    () => processHeapUse().usedBytes,
  ],
  [
    "go_memstats_heap_idle_bytes",
    "Number of heap bytes waiting to be used. " +
      "Equals to /memory/classes/heap/released:bytes + /memory/classes/heap/free:bytes.",
    () => processHeapUse().totalBytes - processHeapUse().usedBytes,
  ],
  [
    "go_memstats_heap_sys_bytes",
    "Number of heap bytes obtained from system. Equals to /memory/classes/heap/objects:bytes + " +
      "/memory/classes/heap/unused:bytes + /memory/classes/heap/released:bytes + /memory/classes/heap/free:bytes.",
    () => processHeapUse().totalBytes,
  ],
  [
    "go_memstats_sys_bytes",
    "Number of bytes obtained from system. Equals to /memory/classes/total:byte.",
    residentBytes,
  ],
  ["go_threads", "Number of OS threads created.", threadCount],
];

/** These heap gauges replace prom-client's gauges of the same names, which leave out the I/O threads. */
const nodeHeapFigures: typeof figures = [
  [
    "nodejs_heap_size_total_bytes",
    "The size of the JavaScript heaps of all threads, in bytes.",
    () => processHeapUse().totalBytes,
  ],
  [
    "nodejs_heap_size_used_bytes",
    "The used part of the JavaScript heaps of all threads, in bytes.",
    () => processHeapUse().usedBytes,
  ],
  [
    "nodejs_external_memory_bytes",
    "The memory of buffers outside the heaps of all threads, in bytes.",
    () => processHeapUse().externalBytes,
  ],
];

/** The names of the prom-client metrics that `declareRuntimeMetrics` replaces with its own. */
export const replacedNodeMetrics: readonly string[] = nodeHeapFigures.map(([name]) => name);

/** Declares the runtime gauges, which are read on each scrape. */
export function declareRuntimeMetrics(metrics: Metrics): void {
  for (const [name, help, read] of figures) metrics.gaugeOf({ name, help }, read);
  for (const [name, help, read] of nodeHeapFigures) metrics.gaugeOf({ name, help }, read);
}

/** Returns the thread count of this process; 0 if it is unavailable. */
function threadCount(): number {
  return Number(/^Threads:\s+(\d+)$/m.exec(readProcFile("/proc/self/status"))?.[1] ?? 0);
}
