/**
 * Sizes V8's young generation by load. V8 doubles the young generation whenever the bytes that have survived
 * collections reach its size, however long that took, so any steady load would grow it to its maximum. A larger size
 * saves time only if collections are frequent or the process is busy, so growth is allowed only then. V8 shrinks the
 * young generation again when the process allocates less than about 1 MB per second.
 */
import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from "node:perf_hooks";
import { busyShareMin, ownCpuMs } from "./memory-release.ts";
import type { NodeMemory } from "./node-memory.ts";

/** Minimum number of young-generation collections within `windowMs` for the young generation to be allowed to grow. */
const collectionCount = 5;
const windowMs = 2_000;

/**
 * Returns a function to call with the time of each young-generation collection, and the CPU time of the process so far.
 * That function lets the young generation grow only while collections are frequent, or if the process has been busy
 * since the previous one.
 */
export function youngGenerationSizer(
  memory: Pick<NodeMemory, "allowYoungGrowth">,
): (collectedMs: number, cpuMs?: number) => void {
  const recentMs: number[] = [];
  let previousCpuMs = 0;

  return (collectedMs, cpuMs = 0) => {
    const previousMs = recentMs.at(-1);
    const isBusy = previousMs !== undefined && cpuMs - previousCpuMs > busyShareMin * (collectedMs - previousMs);
    previousCpuMs = cpuMs;

    if (recentMs.push(collectedMs) > collectionCount) recentMs.shift();
    const isFrequent = recentMs.filter((ms) => collectedMs - ms <= windowMs).length === collectionCount;

    memory.allowYoungGrowth(isFrequent || isBusy);
  };
}

/** Adjusts the size of V8's young generation to the load, until the process exits. */
export function sizeYoungGenerationByLoad(memory: Pick<NodeMemory, "allowYoungGrowth">): void {
  const onCollection = youngGenerationSizer(memory);

  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { kind } = (entry as unknown as { detail: NodeGCPerformanceDetail }).detail;
      if (kind === constants.NODE_PERFORMANCE_GC_MINOR) onCollection(entry.startTime, ownCpuMs());
    }
  });
  observer.observe({ entryTypes: ["gc"] });
}
