/**
 * Sizes V8's young generation by load. V8 doubles it whenever as many bytes have survived as it holds, however long that took, so any
 * steady load would take it to its maximum. A larger size saves time only if collections are frequent, so it may grow only then.
 * V8 shrinks it again when the process allocates less than about 1 MB per second.
 */
import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from "node:perf_hooks";
import type { NodeMemory } from "./node-memory.ts";

/** Minimum number of young-generation collections within `windowMs` for the young generation to be allowed to grow. */
const collectionCount = 5;
const windowMs = 2_000;

/** Returns a function to call with the time of each young-generation collection. It allows growth only while those are frequent. */
export function youngGenerationSizer(memory: Pick<NodeMemory, "allowYoungGrowth">): (collectedMs: number) => void {
  const recentMs: number[] = [];

  return (collectedMs) => {
    if (recentMs.push(collectedMs) > collectionCount) recentMs.shift();

    const isFrequent = recentMs.filter((ms) => collectedMs - ms <= windowMs).length === collectionCount;
    memory.allowYoungGrowth(isFrequent);
  };
}

/** Sizes the young generation of this process by load, until the process exits. */
export function sizeYoungGenerationByLoad(memory: Pick<NodeMemory, "allowYoungGrowth">): void {
  const onCollection = youngGenerationSizer(memory);

  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { kind } = (entry as unknown as { detail: NodeGCPerformanceDetail }).detail;
      if (kind === constants.NODE_PERFORMANCE_GC_MINOR) onCollection(entry.startTime);
    }
  });
  observer.observe({ entryTypes: ["gc"] });
}
