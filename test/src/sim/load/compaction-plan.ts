/** Generates the requests that meet a compaction at its edges, where random revisions rarely fall. */
import { SortOrder, SortTarget } from "@etcd-ts/proto";
import { SeededRandom } from "@etcd-ts/server/testing";
import type { Step } from "../models/schedule/step.ts";

type Drawn = Omit<Step, "number">;

const everything = { key: "\0", end: "\0" } as const;

const plainRange = {
  kind: "range",
  ...everything,
  serializable: false,
  limit: 0,
  countOnly: false,
  keysOnly: false,
  sortOrder: SortOrder.NONE,
  sortTarget: SortTarget.KEY,
} as const;

const plainWatch = { kind: "watch", ...everything, filters: [], progressNotify: false, slow: 0 } as const;

/** A hash of the current revision, whose slices last until after a compaction that is requested next. */
const slowHash = [
  { kind: "slowCpu", turnMs: 3, forMs: 300 },
  { kind: "hashKv", back: 0 },
] as const;

/** A watch lasts until the end of its schedule, so only the first compactions get some. */
const watchedMax = 3;

/**
 * Starts a slow read or a slow hash before each compaction among `steps`. Afterwards, it reads, hashes and watches at
 * the compacted revision and just below.
 */
export function drawAroundCompactions(seed: number, steps: readonly Step[]): Drawn[] {
  const random = new SeededRandom(seed * 23 + 29_000_000);
  const compactions = steps.filter(({ what }) => what.kind === "compact");

  return compactions.flatMap(({ atMs, host }, count) => {
    const drawn: Drawn[] = [];
    const add = (afterMs: number, what: Drawn["what"]) => drawn.push({ atMs: Math.max(0, atMs + afterMs), host, what });
    if (random.below(2) === 0) add(-1, { kind: "slowRead", forMs: 50 + random.below(300) });
    else for (const what of slowHash) add(-1, what);

    for (const back of [0, 1]) {
      const afterMs = 20 + random.below(400);
      const edge = { back, isFromCompaction: true };
      add(afterMs, { ...plainRange, ...edge });
      add(afterMs, { kind: "hashKv", ...edge });
      if (count < watchedMax) add(afterMs, { ...plainWatch, ...edge, prevKv: random.below(2) === 0 });
    }
    return drawn;
  });
}
