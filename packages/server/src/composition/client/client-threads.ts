/**
 * Connects the I/O threads to a server: a fixed number of them, or for `--io-threads auto` as many as the load needs.
 */
import type { WireObserver } from "@etcd-ts/wire";
import {
  ClientTraffic,
  type ConnectionLimit,
  IoThreads,
  type IoThreadsOptions,
  ioThreadLimit,
  loadThreadProgram,
  ThreadScaler,
  usableCores,
} from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { FairScheduler, MemoryGuard } from "../../features/limits/index.ts";
import type { Clock, Logger, Metrics } from "../../ports/index.ts";
import { threadMemoryOf } from "./wire-limits.ts";

/**
 * The value of `--io-threads`, and the memory guard, scheduler and connection limit that the threads share with the
 * member.
 */
export interface ClientThreadsParts {
  readonly wanted: ServerConfig["ioThreads"];
  readonly memory: MemoryGuard;
  readonly scheduler: FairScheduler;
  readonly limit: ConnectionLimit;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
}

/** The I/O threads of one server. Call its methods in the order in which they are declared. */
export class ClientThreads {
  readonly #parts: ClientThreadsParts;
  readonly #countMax: number;
  /** Measures client traffic for `--io-threads auto`; undefined if the number of threads is fixed. */
  readonly #traffic: ClientTraffic | undefined;
  #threads: IoThreads | undefined;
  #scaler: ThreadScaler | undefined;

  constructor(parts: ClientThreadsParts) {
    const { wanted, memory, clock, log, metrics } = parts;
    this.#parts = parts;

    const memoryBytes = memory.state.limitBytes ?? Number.POSITIVE_INFINITY;
    this.#countMax = ioThreadLimit(wanted, { memoryBytes, log });
    this.#traffic = wanted === "auto" && this.#countMax > 0 ? new ClientTraffic(clock) : undefined;

    const help = "The number of I/O threads that are running.";
    metrics.gaugeOf({ name: "etcd_ts_io_threads", help }, () => this.#threads?.count ?? 0);
  }

  /** Returns the observer that the gRPC server must use, so that its traffic is measured. */
  around(observer: WireObserver): WireObserver {
    return this.#traffic?.around(observer) ?? observer;
  }

  /**
   * If the number of I/O threads is fixed, starts them, so that they initialize while the member waits for a leader.
   * For `auto`, starts to monitor the client traffic.
   */
  start(server: Pick<IoThreadsOptions, "grpc" | "limits" | "observer">): void {
    const { memory, scheduler, limit, clock, log } = this.#parts;
    const countMax = this.#countMax;
    const traffic = this.#traffic;
    if (countMax === 0) return;

    const start = loadOrReport(log);
    if (start === undefined) return;

    scheduler.countThreads(usableCores());
    const threads = new IoThreads({ ...server, countMax, start, traffic, memory: threadMemoryOf(memory), clock, log });
    this.#threads = threads;

    if (traffic === undefined) {
      log.info("starting I/O threads", { count: countMax });
      threads.resize(countMax);
      return;
    }

    log.info("I/O threads will start under load", { "max-count": countMax });
    const freeConnections = () => limit.freeCount;
    const throttledMs = () => scheduler.throttledMs;
    this.#scaler = new ThreadScaler({ threads, countMax, traffic, clock, log, freeConnections, throttledMs });
  }

  /**
   * Resolves with the `IoThreads` once the threads that are starting are ready, or with undefined if I/O threads are
   * not used.
   */
  async started(): Promise<IoThreads | undefined> {
    await this.#threads?.started();
    return this.#threads;
  }

  /** Stops scaling. Call it before the listeners close, so that no client is asked to reconnect to them. */
  stopScaling(): void {
    this.#scaler?.stop();
  }

  /** Shuts the threads' connections down gracefully. */
  async drain(graceMs: number): Promise<void> {
    await this.#threads?.drain(graceMs);
  }

  close(): void {
    this.#threads?.close();
  }
}

/**
 * Loads the I/O threads' program. On failure, logs an error and returns undefined, because a member also works without
 * threads.
 */
function loadOrReport(log: Logger): IoThreadsOptions["start"] | undefined {
  try {
    return loadThreadProgram();
  } catch (error) {
    log.error("running without I/O threads: failed to read their program; reinstall etcd-ts", { error });
    return undefined;
  }
}
