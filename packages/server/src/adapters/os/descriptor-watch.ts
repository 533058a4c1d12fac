/**
 * Logs etcd's warning when the process nears its open file limit. At the limit it can neither accept connections nor
 * open the next WAL segment.
 */

import type { Clock, Logger } from "../../ports/index.ts";
import { system, usedDescriptors } from "../system/system.ts";

const lookMs = 60_000;
/** Fraction of the file descriptor limit at which a warning is logged. */
const shareMax = 0.8;

/** Dependencies of `watchDescriptors`. `used` and `limit` default to the values of this process. */
export interface DescriptorWatch {
  readonly clock: Clock;
  readonly log: Pick<Logger, "warn">;
  readonly used?: () => number;
  readonly limit?: () => number;
}

/** Checks descriptor usage now and every minute. Logs one warning each time the usage rises to 80 % of the limit. */
export function watchDescriptors(watch: DescriptorWatch): void {
  const { clock, log, used = usedDescriptors, limit = system.descriptorLimit } = watch;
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
