/**
 * Process variables for `/debug/vars`, under Go's names: the command line, the memory statistics that have an
 * equivalent in Node, and the open file limit. Statistics specific to Go's garbage collector are omitted.
 */
import { redactDatabaseUrl } from "../../lib/redact-url.ts";
import { processHeapUse } from "../os/heap-use.ts";
import { limitOf } from "./prom-metrics.ts";
import { residentBytes } from "./resident-memory.ts";

/** The Node.js version, such as `v20.19.0`. */
export const runtimeVersion = process.version;

/** Returns the current values of the process variables for `/debug/vars`. Never throws. */
export function processVars(): Readonly<Record<string, unknown>> {
  const { totalBytes: heapTotal, usedBytes: heapUsed } = processHeapUse();
  const rss = residentBytes();
  const memstats = { Alloc: heapUsed, Sys: rss, HeapAlloc: heapUsed, HeapSys: heapTotal, HeapInuse: heapUsed };
  return { cmdline: process.argv.map(redactDatabaseUrl), memstats, file_descriptor_limit: limitOf("Max open files") };
}

/** Memory usage and CPU time of this process, for the dashboard's graphs. */
export interface ProcessLoad {
  readonly heapBytes: number;
  readonly rssBytes: number;
  /** Cumulative CPU time of all threads. */
  readonly cpuSeconds: number;
}

/** Returns the current memory usage and CPU time. Takes a few microseconds. */
export function processLoad(): ProcessLoad {
  const { user, system } = process.cpuUsage();
  const heapBytes = processHeapUse().usedBytes;
  return { heapBytes, rssBytes: residentBytes(), cpuSeconds: (user + system) / 1e6 };
}
