/**
 * Runs `--io-threads auto`: samples the load every second, starts and retires threads, and moves clients off busy or
 * retiring threads.
 */
import { performance } from "node:perf_hooks";
import type { Clock, Logger, Timer } from "../../../ports/index.ts";
import { freeDescriptors } from "../../os/spare-descriptors.ts";
import type { IoThreads } from "../io-threads.ts";
import type { IoThread } from "../main-side/io-thread.ts";
import type { ClientConnection, ClientTraffic, TrafficSample } from "./client-traffic.ts";
import { decideThreadCount, isMainOverloaded, type LoadSample, samplesTo } from "./decide-thread-count.ts";

const sampleMs = 1000;
/** Time for which no new I/O thread is started after one has crashed or failed to start, or descriptors were short. */
const backoffMs = 60_000;
/** Maximum number of clients that are moved per sample. It bounds the TLS handshakes that their reconnections cause. */
const movesPerSampleMax = 64;
/**
 * Minimum number of free file descriptors required to start threads or move clients. It covers eight event loops, the
 * new connections of moved clients, and the member's files.
 */
const freeDescriptorsMin = 192;

/** The dependencies of a `ThreadScaler`: the threads to scale, and the sources of load measurements. */
export interface ThreadScalerParts {
  readonly threads: IoThreads;
  readonly countMax: number;
  readonly traffic: ClientTraffic;
  readonly clock: Pick<Clock, "nowMs" | "setTimer">;
  readonly log: Logger;
  /** Returns the number of client connections that the connection limit still admits. */
  freeConnections(): number;
  /**
   * Returns the total time for which long reads were throttled. This time counts as load, because I/O threads would
   * reduce it.
   */
  throttledMs(): number;
  /** Returns the total time for which the main thread has been active. Default: that of this thread's event loop. */
  readonly mainActiveMs?: () => number;
  /** Returns the number of free file descriptors. Default: those of this process. */
  readonly freeDescriptors?: () => number;
}

/** The clock reading and the cumulative active times of the main thread and each I/O thread, at the end of a sample. */
interface Times {
  readonly nowMs: number;
  readonly mainMs: number;
  readonly threadMs: ReadonlyMap<IoThread, number>;
}

/** Adjusts the number of threads to the load, from its construction until `stop`. */
export class ThreadScaler {
  readonly #parts: ThreadScalerParts;
  #timer: Timer;
  #times: Times;
  /** The latest samples since the number of threads changed. */
  #samples: LoadSample[] = [];
  /** The number of threads that should be active. If there are fewer, one has failed. */
  #count = 0;
  #backoffEndMs = Number.NEGATIVE_INFINITY;
  #isStarting = false;
  /**
   * The threads that were active before more were last started. Cleared after one attempt to move some of their
   * clients.
   */
  #overloaded: readonly IoThread[] = [];

  constructor(parts: ThreadScalerParts) {
    this.#parts = parts;
    this.#times = this.#readTimes();
    this.#timer = parts.clock.setTimer(sampleMs, this.#tick);
  }

  stop(): void {
    this.#timer.cancel();
  }

  readonly #tick = (): void => {
    this.#timer = this.#parts.clock.setTimer(sampleMs, this.#tick);

    const traffic = this.#parts.traffic.takeSample();
    const sample = this.#sampleLoad(traffic);
    this.#samples.push(sample);
    if (this.#samples.length > samplesTo.shrink) this.#samples.shift();

    this.#noticeFailures();
    this.#resize();

    // Move clients only when all threads are ready, because a thread that is still starting gets no new connections.
    if (this.#areThreadsReady()) this.#moveClients(sample, traffic.busiest);
  };

  #readTimes(): Times {
    const { clock, threads, throttledMs, mainActiveMs = () => performance.eventLoopUtilization().active } = this.#parts;
    const threadMs = new Map(threads.active.map((thread) => [thread, thread.activeMs]));
    return { nowMs: clock.nowMs(), mainMs: mainActiveMs() + throttledMs(), threadMs };
  }

  #sampleLoad({ messageCount, sizeBytes }: TrafficSample): LoadSample {
    const before = this.#times;
    const now = this.#readTimes();
    this.#times = now;

    // A thread's active time counts only if the thread has existed for the whole sampling interval.
    let threadsMs = 0;
    for (const [thread, activeMs] of now.threadMs) threadsMs += activeMs - (before.threadMs.get(thread) ?? activeMs);

    const elapsedMs = now.nowMs - before.nowMs;
    return {
      mainShare: Math.min(1, (now.mainMs - before.mainMs) / elapsedMs),
      threadsShare: threadsMs / elapsedMs,
      messagesPerSecond: (1000 * messageCount) / elapsedMs,
      bytesPerSecond: (1000 * sizeBytes) / elapsedMs,
    };
  }

  /**
   * Starts the backoff if a thread has failed, so that a persistent fault does not crash a new thread every few
   * seconds.
   */
  #noticeFailures(): void {
    const count = this.#parts.threads.active.length;
    if (count === this.#count) return;

    this.#count = count;
    this.#backOff();
  }

  #backOff(): void {
    this.#backoffEndMs = this.#parts.clock.nowMs() + backoffMs;
  }

  #resize(): void {
    const { threads, countMax, clock, log } = this.#parts;
    const count = decideThreadCount({ samples: this.#samples, count: this.#count, countMax });
    if (count === this.#count) return;

    const isGrowing = count > this.#count;
    if (isGrowing && clock.nowMs() < this.#backoffEndMs) return;
    if (isGrowing && !this.#hasDescriptors()) {
      log.warn("not starting I/O threads: too few file descriptors are free; look for a leak, or raise ulimit -n");
      return this.#backOff();
    }

    log.info(isGrowing ? "starting I/O threads" : "retiring I/O threads", { count, "previous-count": this.#count });
    this.#overloaded = isGrowing ? threads.active : [];
    this.#isStarting = isGrowing;
    this.#count = count;
    this.#samples = [];
    threads.resize(count);
  }

  /** Returns whether all active threads have loaded their program, and logs when that becomes true. */
  #areThreadsReady(): boolean {
    const { threads, log } = this.#parts;
    const { active } = threads;
    if (!active.every((thread) => thread.hasStarted)) return false;

    if (this.#isStarting && active.length > 0) log.info("I/O threads are ready", { count: active.length });
    this.#isStarting = false;
    return true;
  }

  #moveClients(sample: LoadSample, busiest: readonly ClientConnection[]): void {
    const { traffic, log, freeConnections } = this.#parts;
    const candidates = this.#clientsToMove(sample, busiest).filter((one) => traffic.canMove(one));
    this.#overloaded = [];
    if (candidates.length === 0 || !this.#hasDescriptors()) return;

    // A moved client may keep its old connection open, so use at most half of the free connection slots and leave the
    // rest to new clients.
    const moved = candidates.slice(0, Math.min(movesPerSampleMax, Math.floor(freeConnections() / 2)));
    for (const connection of moved) traffic.move(connection);
    if (moved.length > 0) log.info("asked clients to reconnect, to move them between threads", { count: moved.length });
  }

  /** Returns the connections that should be moved to another thread, the most urgent first. */
  #clientsToMove(sample: LoadSample, busiest: readonly ClientConnection[]): ClientConnection[] {
    const { threads, traffic } = this.#parts;
    const busiestOf = (thread: IoThread | undefined) => busiest.filter((one) => one.thread === thread);

    const fromMain = threads.active.length > 0 && isMainOverloaded(sample) ? busiestOf(undefined) : [];
    // Move every second client of an overloaded thread, starting with the second, so that a thread with only one client
    // keeps it.
    const fromOverloaded = this.#overloaded.flatMap((thread) => busiestOf(thread).filter((_, rank) => rank % 2 === 1));
    const fromRetiring = threads.retiring.flatMap((thread) => traffic.connectionsOf(thread));
    return [...fromMain, ...fromOverloaded, ...fromRetiring];
  }

  #hasDescriptors(): boolean {
    return (this.#parts.freeDescriptors ?? freeDescriptors)() >= freeDescriptorsMin;
  }
}
