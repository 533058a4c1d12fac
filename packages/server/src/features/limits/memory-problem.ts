/** Explains a shortage of memory to `etcdctl doctor`: whether history or clients cause it, and what to do. */
import type { doctorpb } from "@etcd-ts/proto";
import { highMemoryShare } from "../../member/index.ts";
import type { MemoryGuard } from "./memory-guard.ts";
import { memoryPressures } from "./memory-policy.ts";

/** The fraction of the memory limit below which history is never named as the cause. */
const historyShareMin = 0.1;

/** The facts about a member's history that the explanation needs. */
export interface HistoryFacts {
  readonly memoryBytes: number;
  readonly currentRevision: number;
  readonly compactRevision: number;
  readonly compactsEarly: boolean;
}

/** Returns the problem of a member that is short of memory, or soon will be because of its history. */
export function memoryProblem(
  guard: Pick<MemoryGuard, "state" | "rejects">,
  history: HistoryFacts,
): Partial<doctorpb.Problem> | undefined {
  const { limitBytes, usedBytes, pressure } = guard.state;
  const isShedding = pressure !== memoryPressures.none;
  if (limitBytes === undefined || (history.compactsEarly && !isShedding)) return undefined;

  // History is the cause once it has taken two thirds of the memory that was left for it.
  const roomBytes = highMemoryShare * limitBytes - usedBytes;
  if (history.memoryBytes < Math.max(historyShareMin * limitBytes, 2 * roomBytes)) {
    const message = "It is near its memory limit, and sheds load. Find the busiest clients, or raise --memory-limit.";
    return isShedding ? { message, command: "etcdctl top", isCritical: guard.rejects("small") } : undefined;
  }

  const isCritical = pressure === memoryPressures.critical || guard.rejects("large");
  const cause =
    `Key history takes about ${Math.round((100 * history.memoryBytes) / limitBytes)} % of its memory limit, so ` +
    (isShedding ? "requests wait or fail." : "requests will fail if it keeps growing.");

  const { currentRevision, compactRevision, compactsEarly } = history;
  if (compactRevision >= currentRevision) {
    const remedy = "A compaction keeps the deletions of its own revision: delete one more key and compact again";
    return { message: `${cause} ${remedy}, or raise --memory-limit.`, isCritical };
  }

  const prevention = compactsEarly ? "raise --memory-limit" : "set --early-compaction on all members";
  return {
    message: `${cause} Compact the history now, and ${prevention}.`,
    command: `etcdctl compact ${currentRevision}`,
    loses: `the history before revision ${currentRevision}, but no current value`,
    isCritical,
  };
}
