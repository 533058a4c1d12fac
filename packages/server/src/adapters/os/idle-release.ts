/**
 * Returns memory to the operating system after a burst of load. V8 frees dead buffers only when 64 MB more have been allocated, and glibc
 * keeps what was freed, so an idle process would otherwise stay at its peak.
 */
import { performance } from "node:perf_hooks";
import { getHeapStatistics } from "node:v8";
import type { Clock, ProcessMemory } from "../../ports/index.ts";

const mebibyte = 1024 * 1024;
const intervalMs = 500;
/** Share of an interval that the event loop may be active in an idle process. */
const idleShareMax = 0.05;
/** Less growth since the last release is not worth a collection. */
const growthBytesMin = 32 * mebibyte;
/** The collection blocks the event loop for about a millisecond per megabyte of heap. */
const heapBytesMax = 96 * mebibyte;

/** The figures of this process that decide whether a collection is harmless now. */
export interface ProcessLoad {
  /** Returns the time that the event loop has been active so far. */
  activeMs(): number;
  heapBytes(): number;
}

/** Dependencies of `releaseMemoryWhenIdle`; `load` defaults to that of this process. */
export interface IdleReleaseParts {
  readonly clock: Pick<Clock, "setTimer">;
  readonly memory: Pick<ProcessMemory, "measure" | "collect">;
  readonly load?: ProcessLoad;
}

const ownLoad: ProcessLoad = {
  activeMs: () => performance.eventLoopUtilization().active,
  heapBytes: () => getHeapStatistics().used_heap_size,
};

/** Collects garbage and trims the C heap whenever the process has grown and is idle, until the process exits. */
export function releaseMemoryWhenIdle({ clock, memory, load = ownLoad }: IdleReleaseParts): void {
  let lowBytes = memory.measure().anonymousBytes;
  let lastActiveMs = load.activeMs();
  const check = (): void => {
    if (load.activeMs() - lastActiveMs <= idleShareMax * intervalMs) {
      const { anonymousBytes } = memory.measure();
      lowBytes = Math.min(lowBytes, anonymousBytes);
      if (anonymousBytes - lowBytes >= growthBytesMin && load.heapBytes() <= heapBytesMax) {
        memory.collect();
        lowBytes = memory.measure().anonymousBytes;
      }
    }
    lastActiveMs = load.activeMs();
    clock.setTimer(intervalMs, check);
  };
  clock.setTimer(intervalMs, check);
}
