/** Reports V8's garbage collections, whoever has started them. */
import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from "node:perf_hooks";

/** Called shortly after a garbage collection, with its start on the scale of `performance.now()`. */
export type CollectionListener = (generation: "young" | "all", startedMs: number) => void;

/** Calls `listener` for each collection of this thread's heap, until the process exits. */
export function watchCollections(listener: CollectionListener): void {
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { kind } = (entry as unknown as { detail: NodeGCPerformanceDetail }).detail;
      if (kind === constants.NODE_PERFORMANCE_GC_MINOR) listener("young", entry.startTime);
      if (kind === constants.NODE_PERFORMANCE_GC_MAJOR) listener("all", entry.startTime);
    }
  });
  observer.observe({ entryTypes: ["gc"] });
}
