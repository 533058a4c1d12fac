/**
 * Sizes V8's young generation by load. V8 doubles the young generation whenever the bytes that have survived
 * collections reach its size, however long that took, so any steady load would grow it to its maximum. A larger size
 * saves time only while collections are so frequent that most of a write's objects survive two of them, so growth is
 * allowed only then. V8 shrinks it again when the process allocates less than about 1 MB per second.
 */
import { watchCollections } from "./garbage-collections.ts";
import { measureYoungGeneration, type NodeMemory } from "./node-memory.ts";

/** The young generation may grow only if the load fills it this many times within `windowMs`, at its current size. */
const fillCountMin = 16;
const windowMs = 1_000;

/**
 * Returns a function to call with the time of each young-generation collection, and that generation's capacity. That
 * function lets the young generation grow only while collections are frequent. It weighs them by capacity, so that the
 * frequent collections before one doubling do not cause another.
 */
export function youngGenerationSizer(
  memory: Pick<NodeMemory, "allowYoungGrowth">,
): (collectedMs: number, capacityBytes: number) => void {
  let recent: { collectedMs: number; capacityBytes: number }[] = [];

  return (collectedMs, capacityBytes) => {
    recent = recent.filter((collection) => collectedMs - collection.collectedMs <= windowMs);
    recent.push({ collectedMs, capacityBytes });

    const filledBytes = recent.reduce((sum, collection) => sum + collection.capacityBytes, 0);
    memory.allowYoungGrowth(filledBytes >= fillCountMin * capacityBytes);
  };
}

/** Adjusts the size of V8's young generation to the load, until the process exits. */
export function sizeYoungGenerationByLoad(memory: Pick<NodeMemory, "allowYoungGrowth">): void {
  const onCollection = youngGenerationSizer(memory);

  watchCollections((generation, startedMs) => {
    if (generation === "young") onCollection(startedMs, measureYoungGeneration().capacityBytes);
  });
}
