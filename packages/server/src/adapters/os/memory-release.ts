/**
 * Returns memory to the operating system after a burst of load. V8 frees dead buffers only when 64 MB more have been allocated, and glibc
 * keeps what was freed, so an idle process would otherwise stay at its peak.
 */
import { performance } from "node:perf_hooks";
import type { Clock } from "../../ports/index.ts";
import type { NodeMemory } from "./node-memory.ts";

const intervalMs = 500;
/** Share of an interval that the event loop may be active in an idle process. */
const idleShareMax = 0.05;
/** Less growth since the last release is not worth a collection. */
const growthBytesMin = 32 * 1024 * 1024;

/** The clock, memory and load that `releaseMemoryWhenIdle` watches. */
export interface IdleReleaseParts {
  readonly clock: Clock;
  readonly memory: Pick<NodeMemory, "measure" | "collectIncrementally">;
  /** Returns the time that the event loop has been active so far. Default: that of this process. */
  readonly activeMs?: () => number;
}

const ownActiveMs = (): number => performance.eventLoopUtilization().active;

/** Collects garbage and trims the C heap whenever the process has grown and is idle, until the process exits. */
export function releaseMemoryWhenIdle({ clock, memory, activeMs = ownActiveMs }: IdleReleaseParts): void {
  let lowBytes = memory.measure().anonymousBytes;
  const checkLater = (): void => {
    const activeBeforeMs = activeMs();
    clock.setTimer(intervalMs, () => {
      if (activeMs() - activeBeforeMs > idleShareMax * intervalMs) return checkLater();
      const { anonymousBytes } = memory.measure();
      lowBytes = Math.min(lowBytes, anonymousBytes);
      if (anonymousBytes - lowBytes < growthBytesMin) return checkLater();
      void memory.collectIncrementally().then(() => {
        lowBytes = memory.measure().anonymousBytes;
        checkLater();
      });
    });
  };
  checkLater();
}
