/**
 * Sizes V8's young generation by load. V8 doubles it whenever as many bytes have survived as it holds, however long that took, so any
 * steady load would take it to its maximum. A larger one only saves time if it is collected often, and only then may it grow.
 * V8 shrinks it again when the process allocates less than about 1 MB per second.
 */
import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from "node:perf_hooks";
import type { NodeMemory } from "./node-memory.ts";

/** The young generation may grow if this many of its collections took place within `windowMs`. */
const collectionCount = 5;
const windowMs = 2_000;

/** Returns a function to call with the time of each collection of the young generation. It allows or prevents growth. */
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
