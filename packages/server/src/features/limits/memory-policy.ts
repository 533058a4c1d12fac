/**
 * The one decision on a member's memory: a pure function from its figures to the next action. `MemoryGuard` measures
 * the figures, and carries the action out.
 *
 * Near the limit, collections block, and keep the process below it. Elsewhere they run in the background, so that the
 * memory follows the load: V8 alone frees buffers only after another 64 MB, and glibc keeps what is free.
 */
import { highMemoryShare } from "../../member/index.ts";
import type { MemoryUse } from "../../ports/index.ts";

const mebibyte = 1024 * 1024;

/** How close the process is to its memory limit. */
export const memoryPressures = { none: 0, high: 1, critical: 2 } as const;
/** A level of pressure, from `memoryPressures`. */
export type MemoryPressure = (typeof memoryPressures)[keyof typeof memoryPressures];

/** Fractions of the memory limit. What lies above them is headroom for code, and for bursts between checks. */
export const shares = {
  /** Anonymous memory from which collections block. `highMemoryShare` lies between this and `critical`. */
  collect: 0.6,
  critical: 0.82,
  /** Resident memory from which mapped pages are released. */
  release: 0.85,
  /** A completely full JavaScript heap counts as this much. */
  fullHeap: 0.9,
  /** The growth after which another blocking collection is worthwhile. */
  growth: 0.05,
  /** The size at which the young generation stops growing. */
  young: 1 / 18,
} as const;

/** The highest rate of allocation that is assumed. */
export const growthBytesPerMs = 2 * mebibyte;
/** The longest time between two checks, and the time over which the load is measured. */
export const intervalMs = 1_000;
/** The growth after which a collection in the background is worthwhile. */
const growthBytesMin = 8 * mebibyte;
/**
 * The time after a heavy load in which another is expected. V8 enlarges the young generation only slowly, so shrinking
 * it in every lull costs a seventh of the throughput.
 */
const lullMs = 30_000;

/** The recent work of a process. */
export interface LoadFigures {
  /** The time since the process last used a quarter of a core for an interval; 0 if it did in the last one. */
  readonly sinceBusyMs: number;
  /** Whether an interval has just ended without that. In between, a burst of requests may have begun. */
  readonly isCalm: boolean;
  /** The time since the last full collection, whoever started it; at most 0 during one, or during the warm-up. */
  readonly sinceCollectionMs: number;
  /** How many times the allocations of the last interval would fill the young generation at its present size. */
  readonly youngFillCount: number;
  readonly youngUsedBytes: number;
  readonly youngSizeBytes: number;
}

/** The memory and the recent past of one process. Sizes are in bytes. */
export interface MemoryFigures {
  readonly limitBytes: number;
  readonly use: MemoryUse;
  /** The lowest value of each figure since its memory was last collected or released. */
  readonly lowest: MemoryUse;
  /** The buffers that the process had before it served requests. */
  readonly startBufferBytes: number;
  /** The time since the last blocking collection, and how long that took. */
  readonly sinceBlockedMs: number;
  readonly blockedMs: number;
  /** Whether a compaction has freed memory since then. */
  readonly hasCompacted: boolean;
  readonly isCompacting: boolean;
  /** Whether the pressure has lasted so long that requests are rejected instead of delayed. */
  readonly isRejecting: boolean;
  /** Undefined until the process has run for one interval. */
  readonly load: LoadFigures | undefined;
  /** The actions that this check has already taken. None is chosen twice. */
  readonly taken: readonly MemoryAction[];
}

/** The names are those of the methods of `ProcessMemory` and `HeapTuning`. */
export type MemoryAction = "collectYoung" | "collect" | "releaseMappedPages" | "collectInBackground" | "scavenge";

/** The next action, and what holds once there is none. */
export interface MemoryPlan {
  readonly action: MemoryAction | undefined;
  readonly pressure: MemoryPressure;
  readonly mayGrowYoung: boolean;
  /** The time until the next check. */
  readonly checkMs: number;
}

/** Decides what a member does about its memory now. */
export function decideMemory(figures: MemoryFigures): MemoryPlan {
  const { limitBytes, use, lowest, load, taken } = figures;
  const share = shareOf(use, limitBytes);
  const hasGrown = share >= Math.max(shares.collect, shareOf(lowest, limitBytes) + shares.growth);

  const due: [MemoryAction, boolean][] = [
    // Most garbage is the buffers of requests that have just ended, and a full collection takes many times as long.
    ["collectYoung", hasGrown],
    ["collect", hasGrown || mayHoldGarbage(figures, share)],
    [
      "releaseMappedPages",
      use.anonymousBytes + use.mappedBytes >= shares.release * limitBytes &&
        use.mappedBytes - lowest.mappedBytes >= (shares.growth / 2) * limitBytes,
    ],
    ["collectInBackground", load !== undefined && isWorthCollecting(figures, load)],
    // V8 leaves garbage in the young generation until that is full. Collecting it early also lets V8 shrink it.
    ["scavenge", load?.isCalm === true && load.sinceBusyMs >= lullMs && load.youngUsedBytes > 2 * mebibyte],
  ];

  const headroomMs = (shares.collect * limitBytes - use.anonymousBytes) / growthBytesPerMs;
  // V8 shrinks the young generation only while the process allocates less than 1 MB a second, which frequent checks
  // would alone prevent.
  const checkMsMin = figures.isRejecting && load !== undefined && load.sinceBusyMs > 0 ? 100 : 10;
  return {
    action: due.find(([action, isDue]) => isDue && !taken.includes(action))?.[0],
    pressure: pressureAt(share),
    mayGrowYoung: load === undefined || isWorthGrowing(figures, load),
    checkMs: Math.min(intervalMs, Math.max(checkMsMin, headroomMs)),
  };
}

function shareOf({ anonymousBytes, heapShare }: MemoryUse, limitBytes: number): number {
  return Math.max(anonymousBytes / limitBytes, heapShare * shares.fullHeap);
}

function pressureAt(share: number): MemoryPressure {
  if (share >= shares.critical) return memoryPressures.critical;
  return share >= highMemoryShare ? memoryPressures.high : memoryPressures.none;
}

/**
 * Returns whether a blocking collection is due without growth. Delayed requests allocate nothing, so only a collection
 * can show that the pressure is over, or that a compaction has freed enough. It takes at most a fifth of the time while
 * requests wait for it, and 2 % once they are rejected.
 */
function mayHoldGarbage(
  { hasCompacted, isRejecting, sinceBlockedMs, blockedMs }: MemoryFigures,
  share: number,
): boolean {
  const pauseMs = isRejecting ? Math.max(intervalMs, 50 * blockedMs) : Math.max(100, 4 * blockedMs);
  return share >= (hasCompacted ? shares.collect : highMemoryShare) && sinceBlockedMs >= pauseMs;
}

/**
 * Returns whether to collect in the background. That takes less than 0.5 ms per MiB, so the pause limits it to 10 % of
 * a busy process's time, and to 1 % otherwise.
 */
function isWorthCollecting(
  { use, lowest, startBufferBytes }: MemoryFigures,
  { isCalm, sinceBusyMs, sinceCollectionMs }: LoadFigures,
): boolean {
  const isBusy = sinceBusyMs === 0;
  if (!isBusy && !isCalm) return false;
  if (sinceCollectionMs <= ((isBusy ? 5 : 50) * use.anonymousBytes) / mebibyte) return false;

  // The buffers of a write live until the store has committed them, so some reach the old generation. Beyond the 10 MiB
  // of recent requests, live buffers are caches, and the garbage may grow in proportion to those.
  const garbageBytesMin = Math.max(growthBytesMin, 1.25 * (lowest.bufferBytes - startBufferBytes - 10 * mebibyte));
  if (use.bufferBytes - lowest.bufferBytes >= garbageBytesMin) return true;

  return isCalm && use.anonymousBytes - lowest.anonymousBytes >= growthBytesMin;
}

/**
 * Returns whether the young generation may grow. V8 would double it under any steady load, but that saves time only
 * while collections are so frequent that most of a write's objects survive two of them. A compaction causes as many,
 * and would leave a quiet member larger for nothing.
 */
function isWorthGrowing({ isCompacting, limitBytes }: MemoryFigures, load: LoadFigures): boolean {
  return !isCompacting && load.youngFillCount >= 16 && load.youngSizeBytes < shares.young * limitBytes;
}
