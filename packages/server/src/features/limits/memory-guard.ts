/**
 * Keeps the process under `--memory-limit`, in two ways.
 *
 * Budgets give each kind of buffer a fixed share of the limit (`memoryBudgets`). The owner of a buffer enforces its
 * budget, except for connections: the guard resets streams of those that hold the most.
 *
 * Measurement catches all other memory use. The guard owns the one timer for it, and does what `decideMemory` says. As
 * memory fills up, it delays large requests (`high`), and finally all requests that need more memory (`critical`). If
 * the pressure persists, waiting is of no use, and they are rejected. Requests that free memory or keep the cluster
 * alive are never delayed or rejected.
 */

import { etcdError } from "@etcd-ts/proto";
import type { Delay, MemoryBudgets } from "../../member/index.ts";
import { memoryBudgets } from "../../member/index.ts";
import type { Clock, Counter, Logger, MemoryUse, Metrics, ProcessMemory, Timer } from "../../ports/index.ts";
import { LoadMeter } from "./load-meter.ts";
import {
  decideMemory,
  growthBytesPerMs,
  intervalMs,
  type MemoryAction,
  type MemoryPressure,
  memoryPressures,
  shares,
} from "./memory-policy.ts";
import { type Obstacle, WaitQueue } from "./wait-queue.ts";

/** The time after which memory pressure counts as persistent, and requests are rejected instead of delayed. */
const persistentMs = 10_000;
/** The interval at which a waiting request is tried again. */
const retryMs = 5;
const warningIntervalMs = 10_000;

/**
 * The kinds of request that memory pressure can reject. They are also the label values of the metric that counts
 * rejections.
 */
export type ShedKind = "read" | "watch" | "write" | "stream";

/** A set of client connections whose buffered data can be dropped to free memory. */
export interface BufferingConnections {
  /**
   * If the connections buffer more than `bytesMax`, resets streams until they buffer clearly less. Returns the number
   * of streams reset.
   */
  shed(bytesMax: number, options?: { readonly sparesUploads?: boolean }): number;
}

/** Dependencies of `MemoryGuard`. Without `memory` there is no limit, and the guard does nothing. */
export interface MemoryGuardParts {
  readonly memory?: ProcessMemory | undefined;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
}

/** The history of a store, which takes memory until it is compacted. */
export interface CompactableHistory {
  /** Returns the revision up to which the history's memory has been given up; undefined while a compaction runs. */
  freedRevision(): number | undefined;
  /** Starts or hurries a compaction if the history does not fit beside the rest of `usedBytes`. */
  fit(use: { readonly usedBytes: number; readonly limitBytes: number }): void;
}

/** Measures the memory of the process, and decides which requests to delay or reject. */
export class MemoryGuard {
  readonly budgets: MemoryBudgets;
  /** The requests that wait for memory or for a rate limit. */
  readonly queue: WaitQueue;
  readonly #parts: MemoryGuardParts;
  readonly #history: CompactableHistory | undefined;
  readonly #connections: BufferingConnections[] = [];
  readonly #shed: Readonly<Record<ShedKind, Counter>>;
  #pressure: MemoryPressure = memoryPressures.none;
  #anonymousBytes = 0;
  /** Bytes that may have been allocated since the last check. */
  #uncheckedBytes = 0;
  /** The lowest figures since their memory was last freed. */
  #lowest: MemoryUse = { anonymousBytes: 0, mappedBytes: 0, bufferBytes: 0, heapShare: 0 };
  #startBufferBytes = 0;
  /** The end and duration of the last blocking collection. */
  #blocked = { endMs: Number.NEGATIVE_INFINITY, tookMs: 0 };
  /** The history's `freedRevision` at that time. */
  #collectedRevision: number | undefined;
  #load: LoadMeter | undefined;
  #checkMs = intervalMs;
  /** For small and for large requests, the last time at which memory pressure allowed them to start. */
  readonly #roomMs = { small: 0, large: 0 };
  #warnAtMs = 0;
  #isChecking = false;
  #timer: Timer | undefined;
  #unwatch: (() => void) | undefined;

  constructor(parts: MemoryGuardParts, history?: CompactableHistory) {
    const { memory, metrics } = parts;
    this.#parts = parts;
    this.#history = history;
    this.budgets = memoryBudgets(memory?.limitBytes);
    this.queue = new WaitQueue(parts.clock, this.budgets.waitingBytes);
    this.#roomMs.small = this.#roomMs.large = parts.clock.nowMs();
    const help = "Requests rejected and streams reset to stay under the memory limit.";
    const counter = (kind: ShedKind) =>
      metrics.counter({ name: "etcd_server_memory_shed_total", help, labels: { kind } });
    this.#shed = { read: counter("read"), watch: counter("watch"), write: counter("write"), stream: counter("stream") };
    const gauge = (name: string, text: string, read: () => number) =>
      metrics.gaugeOf({ name: `etcd_server_memory_${name}`, help: text }, read);
    gauge("limit_bytes", "The memory limit; 0 if there is none.", () => this.state.limitBytes ?? 0);
    gauge("used_bytes", "Anonymous memory, which counts against the memory limit.", () => this.#anonymousBytes);
    gauge("pressure", "0: none, 1: large requests wait or fail, 2: most requests do.", () => this.#pressure);
  }

  /** The memory limit and the result of the last check. */
  get state(): { limitBytes: number | undefined; usedBytes: number; pressure: MemoryPressure } {
    return { limitBytes: this.#parts.memory?.limitBytes, usedBytes: this.#anonymousBytes, pressure: this.#pressure };
  }

  /** Starts the memory checks: after each collection, and periodically, the more often the nearer the limit is. */
  start(): void {
    const { memory, clock } = this.#parts;
    if (memory === undefined) return;

    this.#lowest = memory.measure();
    this.#startBufferBytes = this.#lowest.bufferBytes;
    this.#load = memory.tuning && new LoadMeter(memory.tuning, clock);
    this.#unwatch = memory.tuning?.watch((generation) => {
      this.#load!.collected(generation);
      this.#check(memory);
    });
    this.#tick(memory);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#unwatch?.();
    this.queue.stop();
  }

  /** Registers connections whose buffers count against `budgets.connectionBytes`. */
  watch(connections: BufferingConnections): void {
    this.#connections.push(connections);
  }

  /** Counts streams that an I/O thread has reset to stay within `budgets.connectionBytes`. */
  streamsShed(count: number): void {
    this.#countShed("stream", count);
  }

  /**
   * Returns whether memory pressure is low enough to start a request. Large requests are held back at a lower pressure
   * than small ones.
   */
  hasRoomFor(size: "small" | "large"): boolean {
    return this.#pressure < (size === "large" ? memoryPressures.high : memoryPressures.critical);
  }

  /**
   * Returns the `Obstacle` for a request that cannot start because of memory pressure or an exhausted memory budget.
   */
  obstacle(kind: ShedKind, size: "small" | "large"): Obstacle {
    const refuse = () => {
      const { grpc, text } = etcdError("memoryLimit");
      this.#countShed(kind);
      return { code: grpc, message: text };
    };
    return { lastsMs: this.rejects(size) ? Number.POSITIVE_INFINITY : retryMs, refuse };
  }

  /**
   * Returns undefined if a read or a new watch may start now. Otherwise returns a `Delay` that ends when there is
   * memory for it.
   */
  delayOf(kind: "read" | "watch", size: "small" | "large"): Delay | undefined {
    if (this.hasRoomFor(size)) return undefined;
    const attempt = () => (this.hasRoomFor(size) ? undefined : this.obstacle(kind, size));
    return this.queue.request({ lane: `${size} reads`, sizeBytes: 0, attempt });
  }

  /**
   * Reports a burst of allocation, so that the next check need not wait for a timer. The check may reset client
   * streams.
   */
  allocated(bytes: number): void {
    const { memory } = this.#parts;
    this.#uncheckedBytes += bytes;
    if (memory !== undefined && this.#uncheckedBytes > shares.growth * memory.limitBytes) this.#check(memory);
  }

  /**
   * Reports `ms` milliseconds of work to `allocated`, assuming that the work allocated memory at the highest rate,
   * `growthBytesPerMs`.
   */
  worked(ms: number): void {
    this.allocated(ms * growthBytesPerMs);
  }

  /** Returns whether the pressure has lasted so long that requests of this size are rejected. */
  rejects(size: "small" | "large"): boolean {
    return !this.hasRoomFor(size) && this.#parts.clock.nowMs() - this.#roomMs[size] >= persistentMs;
  }

  /** Counts requests that were rejected for lack of memory, and logs a rate-limited warning. */
  #countShed(kind: ShedKind, count = 1): void {
    const { clock, log, memory } = this.#parts;
    this.#shed[kind].inc(count);
    if (clock.nowMs() < this.#warnAtMs) return;
    this.#warnAtMs = clock.nowMs() + warningIntervalMs;
    log.warn(
      "shedding load to stay under the memory limit; find the client with etcdctl top, or raise --memory-limit",
      {
        kind,
        "memory-limit-bytes": memory?.limitBytes,
        "memory-used-bytes": this.#anonymousBytes,
      },
    );
  }

  #tick(memory: ProcessMemory): void {
    this.#check(memory);
    // The memory that a compaction has freed still counts until it is collected, and must not cause another.
    if (!this.#hasCompacted) this.#history?.fit({ usedBytes: this.#anonymousBytes, limitBytes: memory.limitBytes });
    this.#timer = this.#parts.clock.setTimer(this.#checkMs, () => this.#tick(memory));
  }

  get #hasCompacted(): boolean {
    const revision = this.#history?.freedRevision();
    return revision !== undefined && revision !== this.#collectedRevision;
  }

  #check(memory: ProcessMemory): void {
    if (this.#isChecking) return;
    this.#isChecking = true;
    this.#uncheckedBytes = 0;
    for (const size of ["small", "large"] as const)
      if (this.hasRoomFor(size)) this.#roomMs[size] = this.#parts.clock.nowMs();

    const use = memory.measure();
    this.#shedConnections(use);
    this.#follow(memory, use, []);
    this.#isChecking = false;
  }

  /** Takes the actions that are due, and decides again after each. */
  #follow(memory: ProcessMemory, use: MemoryUse, taken: readonly MemoryAction[]): void {
    this.#lowest = lowestOf(this.#lowest, use);
    const plan = decideMemory({
      limitBytes: memory.limitBytes,
      use,
      lowest: this.#lowest,
      startBufferBytes: this.#startBufferBytes,
      sinceBlockedMs: this.#parts.clock.nowMs() - this.#blocked.endMs,
      blockedMs: this.#blocked.tookMs,
      hasCompacted: this.#hasCompacted,
      isCompacting: this.#history !== undefined && this.#history.freedRevision() === undefined,
      isRejecting: this.rejects("large"),
      load: this.#load?.measure(),
      taken,
    });

    if (plan.action !== undefined) {
      this.#take(plan.action, memory);
      return this.#follow(memory, memory.measure(), [...taken, plan.action]);
    }
    memory.tuning?.allowYoungGrowth(plan.mayGrowYoung);
    this.#anonymousBytes = use.anonymousBytes;
    this.#pressure = plan.pressure;
    this.#checkMs = plan.checkMs;
  }

  #shedConnections({ bufferBytes }: MemoryUse): void {
    const { connectionBytes } = this.budgets;
    const tightBytes = this.#pressure === memoryPressures.none ? connectionBytes : connectionBytes / 4;
    // Return early if possible, because `shed` counts the buffers in a pass over all streams.
    if (bufferBytes <= tightBytes) return;
    for (const connections of this.#connections) {
      let count = connections.shed(connectionBytes);
      // Under memory pressure, shed down to the tighter limit too, but spare uploads: flow control has only paused them
      // until the pressure ends.
      if (tightBytes < connectionBytes) count += connections.shed(tightBytes, { sparesUploads: true });
      if (count > 0) this.#countShed("stream", count);
    }
  }

  #take(action: MemoryAction, memory: ProcessMemory): void {
    const { clock } = this.#parts;
    const startedMs = clock.nowMs();
    const forgetLowest = () => {
      this.#lowest = { ...memory.measure(), mappedBytes: this.#lowest.mappedBytes };
    };

    switch (action) {
      case "collectYoung":
        return memory.collectYoung?.();
      case "scavenge":
        return memory.tuning!.scavenge();
      case "releaseMappedPages":
        memory.releaseMappedPages();
        this.#lowest = { ...this.#lowest, mappedBytes: memory.measure().mappedBytes };
        return;
      case "collect":
        memory.collect();
        this.#blocked = { endMs: clock.nowMs(), tookMs: clock.nowMs() - startedMs };
        this.#collectedRevision = this.#history?.freedRevision();
        return forgetLowest();
      case "collectInBackground":
        this.#load!.isCollecting = true;
        void memory.tuning!.collectInBackground().then(() => {
          this.#load!.isCollecting = false;
          forgetLowest();
        });
    }
  }
}

function lowestOf(a: MemoryUse, b: MemoryUse): MemoryUse {
  return {
    anonymousBytes: Math.min(a.anonymousBytes, b.anonymousBytes),
    mappedBytes: Math.min(a.mappedBytes, b.mappedBytes),
    bufferBytes: Math.min(a.bufferBytes, b.bufferBytes),
    heapShare: Math.min(a.heapShare, b.heapShare),
  };
}
