/** Measures and releases the memory of this Node process. `features/limits/memory-policy.ts` decides when. */

import { totalmem } from "node:os";
import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { measureMemory, runInNewContext } from "node:vm";
import type { HeapTuning, Logger, MemoryUse, ProcessMemory } from "../../ports/index.ts";
import { system } from "../system/system.ts";
import { containerMemoryBytes } from "./container-limits.ts";

const mebibyte = 1024 * 1024;
/**
 * The part of V8's heap limit that is set aside for the young generation: three times `--max-semi-space-size` of
 * bin/etcd.
 */
const youngBytesMax = 96 * mebibyte;
/** Time to wait for V8's background thread to free the buffers that a garbage collection found unreachable. */
const sweepMs = 100;

/**
 * Returns a `NodeMemory` whose limit is `configured` bytes or, for "auto", the container's or the machine's memory.
 * Returns undefined for "off". A configured limit above what is available is lowered, with a warning.
 */
export function openProcessMemory(configured: number | "auto" | "off", log: Logger): NodeMemory | undefined {
  if (configured === "off") return undefined;
  const availableBytes = Math.min(containerMemoryBytes(), totalmem());
  if (configured === "auto") return new NodeMemory(availableBytes);
  if (configured > availableBytes) {
    log.warn("--memory-limit exceeds the memory of the container or machine; using that instead", {
      "memory-limit-bytes": configured,
      "available-bytes": availableBytes,
    });
  }
  return new NodeMemory(Math.min(configured, availableBytes));
}

let gc: ((isMinor?: boolean) => void) | undefined;

/** Returns V8's `gc` function. Any argument, even false, selects a young-generation collection. */
function exposedGc(): (isMinor?: boolean) => void {
  if (gc === undefined) {
    setFlagsFromString("--expose-gc");
    gc = runInNewContext("gc") as () => void;
  }
  return gc;
}

/**
 * Runs a blocking garbage collection of this thread's heap. A young-generation collection takes about a millisecond.
 */
export function collectGarbage(generation: "young" | "all" = "all"): void {
  const collect = exposedGc();
  if (generation === "young") collect(true);
  else collect();
  // Dead buffers are freed on another thread. A second collection waits until that has finished.
  collect(true);
}

/** Runs one young-generation collection: see `HeapTuning.scavenge`. */
export function scavenge(): void {
  exposedGc()(true);
}

function measureYoung(): ReturnType<HeapTuning["measureYoung"]> {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
  if (space === undefined) return { usedBytes: 0, capacityBytes: 0, sizeBytes: 0 };

  const usedBytes = space.space_used_size;
  return { usedBytes, capacityBytes: usedBytes + space.space_available_size, sizeBytes: space.space_size };
}

/** Measures and releases the memory of this process, through Node and, where it can, the system. */
export class NodeMemory implements ProcessMemory {
  readonly limitBytes: number;
  readonly tuning = openTuning();
  readonly #measureResident = system.memory?.openMeter();

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
  }

  measure(): MemoryUse {
    const heap = getHeapStatistics();
    const oldBytes = heap.used_heap_size - measureYoung().usedBytes;

    const resident = this.#measureResident?.();
    return {
      anonymousBytes: resident?.anonymousBytes ?? heap.total_physical_size + heap.external_memory,
      mappedBytes: resident?.mappedBytes ?? 0,
      bufferBytes: heap.external_memory,
      heapShare: oldBytes / Math.max(heap.heap_size_limit - youngBytesMax, heap.heap_size_limit / 4),
    };
  }

  collect(): void {
    collectGarbage();
    system.memory?.trim();
  }

  collectYoung(): void {
    collectGarbage("young");
    system.memory?.trim();
  }

  releaseMappedPages(): void {
    system.memory?.releaseMappedPages();
  }
}

function openTuning(): HeapTuning {
  let mayGrow = true;

  return {
    measureYoung,
    scavenge,
    cpuMs() {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1000;
    },
    watch(listener) {
      const observer = new PerformanceObserver((list) => {
        for (const entry of list.getEntries()) {
          const { kind } = (entry as unknown as { detail: NodeGCPerformanceDetail }).detail;
          if (kind === constants.NODE_PERFORMANCE_GC_MINOR) listener("young");
          if (kind === constants.NODE_PERFORMANCE_GC_MAJOR) listener("all");
        }
      });
      observer.observe({ entryTypes: ["gc"] });
      return () => observer.disconnect();
    },
    allowYoungGrowth(isAllowed) {
      if (isAllowed !== mayGrow) setFlagsFromString(`--semi-space-growth-factor=${isAllowed ? 2 : 1}`);
      mayGrow = isAllowed;
    },
    async collectInBackground() {
      // `measureMemory` is Node's only way to start incremental marking. Its "experimental" warning is of no use to an
      // operator.
      await withoutWarnings(() => measureMemory({ execution: "eager" })).catch(() => {});
      await sleep(sweepMs, undefined, { ref: false });
      system.memory?.trim();
    },
  };
}

function withoutWarnings<T>(run: () => T): T {
  const original = Object.getOwnPropertyDescriptor(process, "emitWarning")!;
  process.emitWarning = () => {};
  try {
    return run();
  } finally {
    Object.defineProperty(process, "emitWarning", original);
  }
}
