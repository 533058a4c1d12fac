/**
 * Returns memory to the operating system. V8 frees unreachable buffers only after another 64 MB have been allocated,
 * and glibc retains freed memory. Without this module, a lightly loaded process would grow as large as a saturated one,
 * and never shrink.
 *
 * A busy process releases only buffers. Those of a write live in caches and until the store has committed them, which
 * is long enough for some to reach the old generation.
 *
 * A full collection delays requests, so it must be rare. Most growth is garbage in the young generation, which V8
 * leaves there until that is full. Collecting it early takes a millisecond, and also lets V8 shrink it. Other
 * growth is memory that is already free, such as the compiler's working memory. Trimming the C heap returns that.
 */
import { performance } from "node:perf_hooks";
import type { Clock } from "../../ports/index.ts";
import { type CollectionListener, watchCollections } from "./garbage-collections.ts";
import type { NodeMemory } from "./node-memory.ts";

const mebibyte = 1024 * 1024;
const intervalMs = 1_000;
/**
 * Minimum growth of memory use, in bytes, since memory was last released, before another full collection runs. In a
 * busy process, only buffers count.
 */
const growthBytesMin = 8 * mebibyte;
/** A busy process's buffers must also have grown by this multiple of those in its caches. */
const cacheMultipleMin = 1.25;
/** Approximate size of the live buffers of a busy process that belong to recent requests, and not to caches. */
const requestBufferBytes = 10 * mebibyte;
/** The time in which a busy new process runs no full collection, because V8's threads are compiling its code. */
const warmUpMs = 3_000;
/**
 * Minimum growth of memory use, since the C heap was last trimmed, before it is trimmed again. It is a share of the
 * memory use, because trimming a larger heap takes longer.
 */
const trimGrowthShareMin = 1 / 64;
/** The content of the young generation, in bytes, from which it is collected early. */
const youngBytesMax = 2 * mebibyte;
/**
 * The time after a busy interval during which the young generation is left alone. V8 enlarges it again only slowly, so
 * shrinking it in every lull of a heavy load costs a seventh of the throughput.
 */
const lullMs = 30_000;
/**
 * Maximum event loop utilization at which the process counts as idle. An idle process may collect garbage again without
 * waiting for `pauseMsPerMebibyte`.
 */
const idleShareMax = 0.05;
/**
 * CPU usage, as a share of one core, at which the process counts as busy. Three saturated members that share two cores
 * each get less than half of one.
 */
const busyShareMin = 0.25;
/**
 * Minimum pause between garbage collections under load, per MiB of memory. A collection takes less than 0.5 ms per MiB,
 * so collecting takes at most 1 % of the time, or 10 % of a busy process's. There the pause also follows V8's own
 * collections, which large values make frequent enough.
 */
const pauseMsPerMebibyte = { light: 50, busy: 5 } as const;

/** The clock, memory and load that `releaseMemoryByLoad` watches. */
export interface MemoryReleaseParts {
  readonly clock: Clock;
  readonly memory: Pick<NodeMemory, "measure" | "collectIncrementally"> &
    Partial<Pick<NodeMemory, "limitYoung" | "trim">>;
  /**
   * Returns the total time for which the event loop has been active. By default, this process's event loop is measured.
   */
  readonly activeMs?: () => number;
  /** Returns the CPU time of all threads so far. Default: that of this process. */
  readonly cpuMs?: () => number;
  /** Subscribes to garbage collections. Default: those of this thread. */
  readonly onCollections?: (listener: CollectionListener) => void;
}

/** Collects garbage and trims the C heap whenever the process has grown, until the process exits. */
export function releaseMemoryByLoad({
  clock,
  memory,
  activeMs = ownActiveMs,
  cpuMs = ownCpuMs,
  onCollections = watchCollections,
}: MemoryReleaseParts): void {
  let { anonymousBytes: lowBytes, bufferBytes: lowBufferBytes } = memory.measure();
  const startBufferBytes = lowBufferBytes;
  const warmMs = clock.nowMs() + warmUpMs;
  let trimmedBytes = lowBytes;
  let collectedMs = 0;
  let pauseEndMs = 0;
  let lullEndMs = 0;
  let isBusy = false;
  let isReleasing = false;

  const trim = (): void => {
    memory.trim?.();
    trimmedBytes = memory.measure().anonymousBytes;
  };

  const release = async (): Promise<void> => {
    isReleasing = true;
    await memory.collectIncrementally();
    isReleasing = false;

    ({ anonymousBytes: lowBytes, bufferBytes: lowBufferBytes } = memory.measure());
    trimmedBytes = lowBytes;
    pauseEndMs = clock.nowMs() + (pauseMsPerMebibyte.light * lowBytes) / mebibyte;
  };

  const checkBuffers = (): void => {
    const { anonymousBytes, bufferBytes } = memory.measure();
    lowBufferBytes = Math.min(lowBufferBytes, bufferBytes);

    const allowedMs = Math.max(warmMs, collectedMs + (pauseMsPerMebibyte.busy * anonymousBytes) / mebibyte);
    const dueBytes = lowBufferBytes + bufferGrowthBytesMin(lowBufferBytes - startBufferBytes);
    if (clock.nowMs() >= allowedMs && bufferBytes >= dueBytes) void release();
  };

  const checkAll = (isIdle: boolean): void => {
    if (clock.nowMs() >= lullEndMs) memory.limitYoung?.(youngBytesMax);
    if (!isIdle && clock.nowMs() < pauseEndMs) return;

    const { anonymousBytes } = memory.measure();
    lowBytes = Math.min(lowBytes, anonymousBytes);
    if (anonymousBytes - lowBytes >= growthBytesMin) return void release();

    trimmedBytes = Math.min(trimmedBytes, anonymousBytes);
    if (anonymousBytes - trimmedBytes >= trimGrowthShareMin * trimmedBytes) trim();
  };

  watchLoad({ clock, activeMs, cpuMs }, (load) => {
    isBusy = load.isBusy;
    if (isBusy) lullEndMs = clock.nowMs() + lullMs;
    else if (!isReleasing) checkAll(load.isIdle);
  });
  onCollections((generation) => {
    if (generation === "all") collectedMs = clock.nowMs();
    else if (isBusy && !isReleasing) checkBuffers();
  });
}

/** Calls `listener` after every interval, with the load of that interval. */
function watchLoad(
  parts: Required<Pick<MemoryReleaseParts, "clock" | "activeMs" | "cpuMs">>,
  listener: (load: { isBusy: boolean; isIdle: boolean }) => void,
): void {
  const activeBeforeMs = parts.activeMs();
  const cpuBeforeMs = parts.cpuMs();

  parts.clock.setTimer(intervalMs, () => {
    listener({
      isBusy: parts.cpuMs() - cpuBeforeMs >= busyShareMin * intervalMs,
      isIdle: parts.activeMs() - activeBeforeMs <= idleShareMax * intervalMs,
    });
    watchLoad(parts, listener);
  });
}

/** Returns the growth of buffers at which a busy process collects, if its load keeps `liveBytes` of them alive. */
function bufferGrowthBytesMin(liveBytes: number): number {
  return Math.max(growthBytesMin, cacheMultipleMin * (liveBytes - requestBufferBytes));
}

function ownActiveMs(): number {
  return performance.eventLoopUtilization().active;
}

function ownCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
