/**
 * A pure function that decides how many I/O threads the recent load needs, for `--io-threads auto`. Threads start after
 * a few seconds of load, and retire after a minute of low load. The two thresholds are far apart, so that a steady load
 * never makes the number oscillate.
 */

/**
 * The load during about one second. Each `…Share` field is an event loop utilization: the fraction of that time, from 0
 * to 1, for which a loop was active.
 */
export interface LoadSample {
  readonly mainShare: number;
  /** The sum of the event loop utilizations of the active I/O threads. */
  readonly threadsShare: number;
  /** Number of gRPC responses and stream messages sent to clients per second. */
  readonly messagesPerSecond: number;
  /** Number of bytes per second on gRPC connections, sent and received together. */
  readonly bytesPerSecond: number;
}

/** The inputs of `decideThreadCount`: recent load samples, and the current and maximum number of threads. */
export interface ThreadLoad {
  /** The samples since the number of threads last changed, oldest first. */
  readonly samples: readonly LoadSample[];
  /** The number of active threads. */
  readonly count: number;
  readonly countMax: number;
}

/** The number of consecutive samples of high load needed to start threads, and of low load needed to retire them. */
export const samplesTo = { grow: 3, shrink: 60 } as const;

/**
 * The number of threads to start first. A single thread would only become the bottleneck in place of the main thread.
 */
const firstCount = 2;
/** Event loop utilization at or above which a thread counts as overloaded. */
const busyShare = 0.7;
/**
 * Event loop utilization threshold for retiring threads. Under heavy traffic, they retire only if the rest would stay
 * below it.
 */
const relaxedShare = 0.35;
/**
 * Minimum rates that count as heavy traffic; reaching either one is enough. If a thread is busy with less traffic than
 * this, the cause is something that more threads would not fix.
 */
const trafficMin = { messagesPerSecond: 1000, bytesPerSecond: 4 * 1024 * 1024 } as const;

/**
 * Returns the number of threads that should be active. The number goes from 0 to 2 and back, and otherwise doubles or
 * halves. It never exceeds `countMax`.
 */
export function decideThreadCount({ samples, count, countMax }: ThreadLoad): number {
  const lastAll = (length: number, holds: (sample: LoadSample) => boolean) =>
    samples.length >= length && samples.slice(-length).every(holds);

  const more = Math.min(Math.max(2 * count, firstCount), countMax);
  if (lastAll(samplesTo.grow, (sample) => needsMore(sample, count))) return more;

  const fewer = count > firstCount ? Math.ceil(count / 2) : 0;
  if (lastAll(samplesTo.shrink, (sample) => fitsInto(sample, fewer))) return fewer;

  return count;
}

/** Returns whether the main thread is busy with clients, so that moving them to a thread would help. */
export function isMainOverloaded(sample: LoadSample): boolean {
  return hasHeavyTraffic(sample) && sample.mainShare >= busyShare;
}

/**
 * Returns whether more threads would help: traffic is heavy, and the I/O threads (or, without any, the main thread) are
 * overloaded.
 */
function needsMore(sample: LoadSample, count: number): boolean {
  if (count === 0) return isMainOverloaded(sample);

  return hasHeavyTraffic(sample) && sample.threadsShare >= busyShare * count;
}

/**
 * Returns whether `count` threads could easily handle the load. With a count of 0, the main thread would do their work
 * too.
 */
function fitsInto(sample: LoadSample, count: number): boolean {
  if (!hasHeavyTraffic(sample)) return true;

  return count === 0
    ? sample.mainShare + sample.threadsShare < relaxedShare
    : sample.threadsShare < relaxedShare * count;
}

function hasHeavyTraffic({ messagesPerSecond, bytesPerSecond }: LoadSample): boolean {
  return messagesPerSecond >= trafficMin.messagesPerSecond || bytesPerSecond >= trafficMin.bytesPerSecond;
}
