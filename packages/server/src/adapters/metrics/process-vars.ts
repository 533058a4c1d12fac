/**
 * Facts of the process for `/debug/vars`, under Go's names: the command line, the figures of its memory that mean the same here,
 * and how many files it may have open. Figures of Go's own garbage collector are left out.
 */
import { getHeapStatistics } from "node:v8";
import { limitOf } from "./prom-metrics.ts";
import { residentBytes } from "./resident-memory.ts";

/** The name and version of what runs us, such as `v20.19.0`. */
export const runtimeVersion = process.version;

/** The variables as of now; never throws. */
export function processVars(): Readonly<Record<string, unknown>> {
  const { total_heap_size: heapTotal, used_heap_size: heapUsed } = getHeapStatistics();
  const rss = residentBytes();
  const memstats = { Alloc: heapUsed, Sys: rss, HeapAlloc: heapUsed, HeapSys: heapTotal, HeapInuse: heapUsed };
  return { cmdline: process.argv, memstats, file_descriptor_limit: limitOf("Max open files") };
}

/** Memory and processor time of this process, as far as graphs show them. */
export interface ProcessLoad {
  readonly heapBytes: number;
  readonly rssBytes: number;
  /** Used by all threads so far. */
  readonly cpuSeconds: number;
}

/** Returns the load as of now; takes some microseconds. */
export function processLoad(): ProcessLoad {
  const { user, system } = process.cpuUsage();
  const heapBytes = getHeapStatistics().used_heap_size;
  return { heapBytes, rssBytes: residentBytes(), cpuSeconds: (user + system) / 1e6 };
}
