/**
 * The pure decision of `--io-threads auto`: how many threads the recent load needs. Threads start after a few seconds of load and retire
 * after a minute without it, and the thresholds are far apart, so that a steady load never makes the number oscillate.
 */

/** The load during about one second. A share is the part of that time for which an event loop was active, from 0 to 1. */
export interface LoadSample {
  readonly mainShare: number;
  /** The sum of the shares of the active I/O threads. */
  readonly threadsShare: number;
  /** gRPC responses and stream messages that were sent to clients. */
  readonly messagesPerSecond: number;
  /** Bytes of gRPC connections, in both directions. */
  readonly bytesPerSecond: number;
}

/** The inputs of the decision. */
export interface ThreadLoad {
  /** The samples since the number of threads last changed, oldest first. */
  readonly samples: readonly LoadSample[];
  /** The number of active threads. */
  readonly count: number;
  readonly countMax: number;
}

/** The number of consecutive samples of high load needed to start threads, and of low load needed to retire them. */
export const samplesTo = { grow: 3, shrink: 60 } as const;

/** The number of threads to start first. A single thread would only become the bottleneck in place of the main thread. */
const firstCount = 2;
/** Event loop utilization from which a thread counts as overloaded. */
const busyShare = 0.7;
/** Event loop utilization that the remaining threads must stay below for other threads to be retired. */
const relaxedShare = 0.35;
/** Minimum rates that count as heavy traffic; one of them must be reached. Load with less traffic has causes that threads do not fix. */
const trafficMin = { messagesPerSecond: 1000, bytesPerSecond: 4 * 1024 * 1024 } as const;

/** Returns the number of threads that should be active. It doubles or halves, and is never 1 unless `countMax` is. */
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

/** Returns whether more threads would help: traffic is heavy, and the I/O threads (or, without any, the main thread) are overloaded. */
function needsMore(sample: LoadSample, count: number): boolean {
  if (count === 0) return isMainOverloaded(sample);

  return hasHeavyTraffic(sample) && sample.threadsShare >= busyShare * count;
}

/** Returns whether `count` threads could easily handle the load. With a count of 0, the main thread would do their work too. */
function fitsInto(sample: LoadSample, count: number): boolean {
  if (!hasHeavyTraffic(sample)) return true;

  return count === 0
    ? sample.mainShare + sample.threadsShare < relaxedShare
    : sample.threadsShare < relaxedShare * count;
}

function hasHeavyTraffic({ messagesPerSecond, bytesPerSecond }: LoadSample): boolean {
  return messagesPerSecond >= trafficMin.messagesPerSecond || bytesPerSecond >= trafficMin.bytesPerSecond;
}
