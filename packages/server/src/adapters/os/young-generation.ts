/**
 * Sizes V8's young generation by load. V8 doubles the young generation whenever the bytes that have survived
 * collections reach its size, however long that took, so any steady load would grow it to its maximum. A larger size
 * saves time only while collections are so frequent that most of a write's objects survive two of them, so growth is
 * allowed only then. V8 shrinks it again when the process allocates less than about 1 MB per second.
 */
import { watchCollections } from "./garbage-collections.ts";
import type { NodeMemory } from "./node-memory.ts";

/** Minimum number of young-generation collections within `windowMs` for the young generation to be allowed to grow. */
const collectionCount = 22;
const windowMs = 1_000;

/**
 * Returns a function to call with the time of each young-generation collection. That function lets the young generation
 * grow only while collections are frequent.
 */
export function youngGenerationSizer(memory: Pick<NodeMemory, "allowYoungGrowth">): (collectedMs: number) => void {
  const recentMs: number[] = [];

  return (collectedMs) => {
    if (recentMs.push(collectedMs) > collectionCount) recentMs.shift();
    memory.allowYoungGrowth(recentMs.filter((ms) => collectedMs - ms <= windowMs).length === collectionCount);
  };
}

/** Adjusts the size of V8's young generation to the load, until the process exits. */
export function sizeYoungGenerationByLoad(memory: Pick<NodeMemory, "allowYoungGrowth">): void {
  const onCollection = youngGenerationSizer(memory);

  watchCollections((generation, startedMs) => {
    if (generation === "young") onCollection(startedMs);
  });
}
