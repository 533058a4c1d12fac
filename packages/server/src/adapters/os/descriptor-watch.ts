/**
 * Tells in the log, in etcd's words, when the process has nearly all the file descriptors that it may have: beyond the limit it takes no
 * connections, and could not open the next file of its log.
 */
import { readdirSync } from "node:fs";
import type { Clock, Logger } from "../../ports/index.ts";
import { descriptorLimit } from "../net/connection-limit.ts";

const lookMs = 60_000;
/** Share of the limit that is worth a warning. */
const shareMax = 0.8;

/** Collaborators of the watch, and what it looks at: by default this process. */
export interface DescriptorWatch {
  readonly clock: Pick<Clock, "setTimer">;
  readonly log: Pick<Logger, "warn">;
  readonly used?: () => number;
  readonly limit?: () => number;
}

/** Looks now and every minute; warns once each time that the share of used descriptors comes to 80 %. */
export function watchDescriptors(watch: DescriptorWatch): void {
  const { clock, log, used = usedDescriptors, limit = descriptorLimit } = watch;
  let isTold = false;
  const look = (): void => {
    const now = { used: used(), limit: limit() };
    const isNear = now.used >= now.limit * shareMax;
    if (isNear && !isTold) log.warn("80% of file descriptors are used", now);
    isTold = isNear;
    clock.setTimer(lookMs, look);
  };
  look();
}

/** Returns how many descriptors this process has open; 0 where the system does not tell. */
export function usedDescriptors(): number {
  try {
    return readdirSync("/proc/self/fd").length;
  } catch {
    return 0;
  }
}
