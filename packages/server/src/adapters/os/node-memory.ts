/**
 * Measures and releases the memory of this Node process. `features/limits/memory-policy.ts` decides when.
 *
 * Node can neither trim the C heap nor release mapped pages, so the C functions for both are called through koffi,
 * which is loaded on first use. If that fails, or outside Linux, both are left to the operating system.
 */
import { openSync, readSync } from "node:fs";
import { totalmem } from "node:os";
import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { measureMemory, runInNewContext } from "node:vm";
import type { HeapTuning, Logger, MemoryUse, ProcessMemory } from "../../ports/index.ts";
import { containerMemoryBytes, readOrEmpty } from "./container-limits.ts";
import { nativeLibrary } from "./native-libraries.ts";

const mebibyte = 1024 * 1024;
/**
 * The part of V8's heap limit that is set aside for the young generation: three times `--max-semi-space-size` of
 * bin/etcd.
 */
const youngBytesMax = 96 * mebibyte;
const madviseDontNeed = 4;
/** Time to wait for V8's background thread to free the buffers that a garbage collection found unreachable. */
const sweepMs = 100;

type NativeFunction = (...values: (number | bigint)[]) => number;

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

/** Measures and releases the memory of this process, through Node and glibc. */
export class NodeMemory implements ProcessMemory {
  readonly limitBytes: number;
  /**
   * The descriptor of `/proc/self/status`, kept open so that measuring works when descriptors run out. Undefined
   * outside Linux.
   */
  readonly #status = openStatus();
  readonly #text = Buffer.alloc(8192);
  readonly #functions = new Map<string, NativeFunction | undefined>();
  readonly tuning = tuningOf(() => this.#trim());

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
  }

  measure(): MemoryUse {
    const heap = getHeapStatistics();
    const oldBytes = heap.used_heap_size - measureYoung().usedBytes;

    const status = this.#readStatus();
    return {
      anonymousBytes: fieldBytes(status, "RssAnon") ?? heap.total_physical_size + heap.external_memory,
      mappedBytes: (fieldBytes(status, "RssFile") ?? 0) + (fieldBytes(status, "RssShmem") ?? 0),
      bufferBytes: heap.external_memory,
      heapShare: oldBytes / Math.max(heap.heap_size_limit - youngBytesMax, heap.heap_size_limit / 4),
    };
  }

  collect(): void {
    collectGarbage();
    this.#trim();
  }

  collectYoung(): void {
    collectGarbage("young");
    this.#trim();
  }

  releaseMappedPages(): void {
    const madvise = this.#native("int madvise(uintptr_t address, size_t length, int advice)");
    // Release only shared, read-only mappings, whose pages can be read from the file again. No other thread unmaps them
    // meanwhile.
    const mappings = readOrEmpty("/proc/self/maps").matchAll(/^([0-9a-f]+)-([0-9a-f]+) r--s .*\/data\.mdb\b/gm);
    for (const [, start, end] of mappings)
      madvise?.(BigInt(`0x${start}`), BigInt(`0x${end}`) - BigInt(`0x${start}`), madviseDontNeed);
  }

  /** Returns the free pages of the C heap to the operating system, without a garbage collection. */
  #trim(): void {
    this.#native("int malloc_trim(size_t pad)")?.(0);
  }

  #readStatus(): string {
    if (this.#status === undefined) return "";
    try {
      return this.#text.toString("latin1", 0, readSync(this.#status, this.#text, 0, this.#text.length, 0));
    } catch {
      return "";
    }
  }

  /** Returns a function of the C library; undefined if it, or koffi, is not available. */
  #native(declaration: string): NativeFunction | undefined {
    if (!this.#functions.has(declaration) && process.platform === "linux") {
      try {
        const koffi = nativeLibrary("koffi");
        this.#functions.set(declaration, koffi.load(null).func(declaration) as NativeFunction);
      } catch {
        this.#functions.set(declaration, undefined);
      }
    }
    return this.#functions.get(declaration);
  }
}

function tuningOf(trim: () => void): HeapTuning {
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
      trim();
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

function openStatus(): number | undefined {
  try {
    return openSync("/proc/self/status", "r");
  } catch {
    return undefined;
  }
}

function fieldBytes(status: string, name: string): number | undefined {
  const at = status.indexOf(`\n${name}:`);
  return at < 0 ? undefined : 1024 * Number.parseInt(status.slice(at + name.length + 2, at + name.length + 32), 10);
}
