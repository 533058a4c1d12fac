/**
 * A well-behaved client that takes no part in what a suite does to a cluster, and must not be affected by it. It renews
 * a short lease on time, holds a lock on that lease, writes a counter, watches the counter on every member, and probes
 * the members' health.
 *
 * It runs in its own thread, so that the suite's load does not delay it. If the machine delays it anyway, a lease that
 * may have expired for that reason is counted, but is not a violation.
 */
import { once } from "node:events";
import { Worker } from "node:worker_threads";

/** Settings of a bystander; only `endpoints` is required. */
export interface BystanderOptions {
  /** `host:port` of every member, without TLS. */
  readonly endpoints: readonly string[];
  /** TTL of the lease, which is renewed four times per TTL. Default: 2 s, the least that etcd grants. */
  readonly ttlSeconds?: number;
  /** Prefix of the bystander's counter and lock keys. Default: `bystander/`. */
  readonly prefix?: string;
  /** An auth token with read and write permission for the prefix. */
  readonly token?: string;
  /**
   * Whether members may stop or be cut off. Then a member may be unavailable or unhealthy, and a watch that has to move
   * may find its revision compacted. Default: false, so that every failed request is a problem.
   */
  readonly expectsFaults?: boolean;
}

/** The problems and statistics that a bystander has recorded. */
export interface BystanderReport {
  /**
   * One line for each lost lease or lock, missed event, stalled watch and rejected request, up to 100. Empty if there
   * were none.
   */
  readonly problems: readonly string[];
  /** One line for each lost lease, lock or event that does not count as a violation. */
  readonly excused: readonly string[];
  /** Number of requests and probes that found a member unavailable, which `expectsFaults` allows. */
  readonly outageCount: number;
  /** Time in which the bystander's thread did not run. */
  readonly pausedMs: number;
  /**
   * Longest time from a renewal to its acknowledgement by any member, excluding the time for which the bystander was
   * paused.
   */
  readonly slowestRenewalMs: number;
  readonly renewalCount: number;
  readonly eventCount: number;
}

/** A message to the bystander's thread: the members' new endpoints, or the request for the report. */
export type BystanderCommand = readonly string[] | "stop";

/**
 * A handle to a running bystander, a client in a worker thread that must stay unaffected by a test. The client sends
 * about 4 writes per second, and 2 health probes per second to each member.
 */
export class Bystander {
  readonly #worker: Worker;
  readonly #failed: Promise<never>;

  private constructor(options: BystanderOptions) {
    this.#worker = new Worker(new URL("./bystander-thread.js", import.meta.url), { workerData: options });
    this.#failed = new Promise((_, reject) => this.#worker.once("error", reject));
    this.#failed.catch(() => {});
  }

  /**
   * Starts a bystander, and resolves once it holds its lock and has opened its watches. The cluster must be serving.
   */
  static async start(options: BystanderOptions): Promise<Bystander> {
    const bystander = new Bystander(options);
    await bystander.#nextMessage();
    return bystander;
  }

  /** Replaces the endpoints that the bystander uses. Call it after a member was added, or before one is removed. */
  follow(endpoints: readonly string[]): void {
    this.#worker.postMessage(endpoints satisfies BystanderCommand);
  }

  /**
   * Checks the lock, waits for the last events, revokes the lease, and returns the report. The cluster must be serving.
   */
  async stop(): Promise<BystanderReport> {
    this.#worker.postMessage("stop" satisfies BystanderCommand);
    try {
      return (await this.#nextMessage()) as BystanderReport;
    } finally {
      await this.#worker.terminate();
    }
  }

  async #nextMessage(): Promise<unknown> {
    const [message] = await Promise.race([once(this.#worker, "message"), this.#failed]);
    return message;
  }
}

/** Returns the figures of a report as one line of text. */
export function describeBystander(report: BystanderReport): string {
  const { problems, excused, slowestRenewalMs, renewalCount, eventCount } = report;
  const renewals = `${renewalCount} renewals, the slowest ${slowestRenewalMs.toFixed(0)} ms`;
  const tolerated =
    `${excused.length} excused, ${report.outageCount} requests failed in outages, ` +
    `paused for ${report.pausedMs.toFixed(0)} ms`;
  return `bystander: ${problems.length} problems, ${tolerated}, ${renewals}, ${eventCount} events`;
}
