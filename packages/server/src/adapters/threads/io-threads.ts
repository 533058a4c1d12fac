/**
 * The I/O threads of a server (ADR 0031). The main thread accepts each client connection and transfers its socket to the thread that
 * has the fewest. If a thread ends, its connections close and the others take its share; without any, the main thread serves.
 */
import { Socket } from "node:net";
import { availableParallelism } from "node:os";
import { MessageChannel, Worker } from "node:worker_threads";
import type { GrpcServer, WireLimits, WireObserver } from "@etcd-ts/wire";
import type { Clock, Logger } from "../../ports/index.ts";
import { descriptorLimit } from "../net/connection-limit.ts";
import { containerCores } from "../os/container-limits.ts";
import { IoThread, type ThreadedListener, type ThreadHandle } from "./main-side/io-thread.ts";
import { sharedWords, type ThreadSettings, threadKinds } from "./protocol.ts";
import type { ThreadData } from "./thread-side/thread-sockets.ts";

/** With less than this, `auto` starts no threads. Their event loops take file descriptors from the reserve for files. */
const autoFrom = { cores: 4, memoryBytes: 1024 ** 3, descriptors: 1024 } as const;
const autoCountMax = 8;
/** `auto` starts one thread for this much of the memory limit, of which the thread uses about a tenth. */
const limitBytesEach = 512 * 1024 ** 2;
/** The interval at which the threads learn that memory is no longer short. */
const publishMs = 5;
/** The interval at which the threads collect garbage while memory is short. */
const collectMs = 1000;

/** The member's memory limit, as far as it concerns connections. */
export interface ThreadMemory {
  readonly budgets: ThreadSettings["budgets"];
  isUnderPressure(): boolean;
  takesUploads(): boolean;
  /** Called when a thread has reset streams to stay within its budget. */
  onShed(streamCount: number): void;
}

/** The server whose connections the threads take over. Its methods must all be registered. */
export interface IoThreadsOptions {
  readonly count: number;
  readonly grpc: GrpcServer;
  readonly limits: Partial<WireLimits>;
  readonly observer: WireObserver;
  readonly memory: ThreadMemory;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Returns the number of threads for a value of `--io-threads` in this process, and logs why if Node allows none. */
export function ioThreadCount(
  wanted: number | "auto",
  {
    memoryBytes,
    log,
    cores = usableCores(),
    descriptors = descriptorLimit(),
  }: { memoryBytes: number; log: Logger; cores?: number; descriptors?: number },
): number {
  // Half of the cores are left to the main thread, the store and V8.
  const fitting =
    cores < autoFrom.cores || memoryBytes < autoFrom.memoryBytes || descriptors < autoFrom.descriptors
      ? 0
      : Math.min(cores / 2, memoryBytes / limitBytesEach);
  const count = wanted === "auto" ? Math.floor(Math.min(fitting, autoCountMax)) : wanted;
  if (count === 0 || canTransferSockets()) return count;
  const message = "running without I/O threads: this release of Node cannot transfer sockets";
  log[wanted === "auto" ? "info" : "warn"](message, { "io-threads": wanted, runtime: process.version });
  return 0;
}

/** Returns the cores that this process may use, within its CPU affinity and its cgroup's quota. */
export function usableCores(): number {
  return Math.min(availableParallelism(), containerCores());
}

/** Returns whether Node can transfer sockets to threads: it then objects only to the state of an unconnected one. */
export function canTransferSockets(): boolean {
  const socket = new Socket();
  const { port1 } = new MessageChannel();
  try {
    port1.postMessage(socket, [socket as never]);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ERR_WORKER_HANDLE_NOT_TRANSFERABLE";
  } finally {
    port1.close();
  }
}

/** The threads of one server; `close` ends them. */
export class IoThreads {
  readonly #options: IoThreadsOptions;
  readonly #threads = new Set<IoThread>();
  readonly #shared: Int32Array;
  #willPublish = false;
  #collectedMs = Number.NEGATIVE_INFINITY;

  /** Starts the threads. Tests pass their own `start`. */
  constructor(options: IoThreadsOptions, start: (data: ThreadData) => ThreadHandle = startWorker) {
    const { count, grpc, limits, observer, memory, clock, log } = options;
    this.#options = options;
    this.#shared = new Int32Array(new SharedArrayBuffer(4 * (sharedWords.held + count)));
    const routes = Array.from(grpc.routes, ([path, route]) => ({ ...route, path }));
    const { uploadBytes, connectionBytes, responseBytes } = memory.budgets;
    const settings = {
      routes: routes.map(({ path, kind }) => ({ path, kind })),
      limits,
      budgets: { uploadBytes, connectionBytes, responseBytes },
    };
    for (let index = 0; index < count; index++) {
      const onEnded = (thread: IoThread) => {
        this.#threads.delete(thread);
        Atomics.store(this.#shared, sharedWords.held + index, 0);
      };
      const host = {
        routes,
        observer,
        clock,
        log,
        start,
        onEnded,
        onShed: memory.onShed,
        onRecord: () => this.#publishSoon(),
      };
      this.#threads.add(new IoThread(host, { ...settings, shared: this.#shared, index }));
    }
  }

  /** The number of threads that are running. */
  get count(): number {
    return this.#threads.size;
  }

  /** Resolves once every thread has loaded its program or ended. A connection that comes earlier waits for that. */
  async started(): Promise<void> {
    await Promise.all(Array.from(this.#threads, (thread) => thread.started));
  }

  /**
   * Transfers a TCP socket that has not begun to read, and calls `onClosed` when its connection has closed. Returns false if no
   * thread can take it.
   */
  accept(listener: ThreadedListener, socket: Socket, onClosed: () => void): boolean {
    let least: IoThread | undefined;
    for (const thread of this.#threads) if (least === undefined || thread.load < least.load) least = thread;
    return least?.accept(listener, socket, onClosed) ?? false;
  }

  /** Closes the connections of a listener that have not completed their handshake. */
  closeListener(listener: ThreadedListener): void {
    for (const thread of this.#threads) thread.closeListener(listener);
  }

  /** Shuts the HTTP/2 connections down gracefully, as `GrpcServer.drain` does. */
  async drain(timeoutMs: number): Promise<void> {
    await Promise.all(Array.from(this.#threads, (thread) => thread.drain(timeoutMs)));
  }

  /** Ends the threads, and closes their connections at once. */
  close(): void {
    for (const thread of this.#threads) thread.close();
  }

  #publishSoon(): void {
    if (this.#willPublish) return;
    this.#willPublish = true;
    this.#options.clock.endOfTurn(this.#publish);
  }

  /** Tells the threads the state of the memory: after each turn with requests, and at intervals while it is short. */
  readonly #publish = (): void => {
    const { memory, clock } = this.#options;
    const refusesUploads = !memory.takesUploads();
    const isUnderPressure = memory.isUnderPressure();
    Atomics.store(this.#shared, sharedWords.refusesUploads, Number(refusesUploads));
    Atomics.store(this.#shared, sharedWords.isUnderPressure, Number(isUnderPressure));
    if (isUnderPressure && clock.nowMs() >= this.#collectedMs + collectMs) {
      this.#collectedMs = clock.nowMs();
      for (const { channel } of this.#threads) channel.send(threadKinds.collect, 0);
    }
    this.#willPublish = this.count > 0 && (refusesUploads || isUnderPressure);
    if (this.#willPublish) clock.setTimer(publishMs, this.#publish);
  };
}

/** Starts a worker that runs `io-thread-main.ts`, from its bundle if this is one. */
export function startWorker(workerData: ThreadData): ThreadHandle {
  const program = new URL(import.meta.url.endsWith(".cjs") ? "io-thread.cjs" : "io-thread-main.js", import.meta.url);
  // A thread's objects live for one request, so a small young generation is enough.
  return new Worker(program, { workerData, execArgv: [], resourceLimits: { maxYoungGenerationSizeMb: 12 } });
}
