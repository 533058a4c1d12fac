/**
 * The I/O threads of a server: see README.md. The main thread accepts each client connection and transfers its socket
 * to the thread that has the fewest connections. If a thread ends, its connections close, and new ones go to the other
 * threads. If no thread is running, the main thread serves the connections itself.
 */
import type { Socket } from "node:net";
import type { GrpcServer, PeerInfo, WireLimits, WireObserver } from "@etcd-ts/wire";
import { assert } from "../../lib/assert.ts";
import type { Clock, Logger } from "../../ports/index.ts";
import { hasSpareDescriptors } from "../os/spare-descriptors.ts";
import { IoThread, type ThreadedListener, type ThreadHost } from "./main-side/io-thread.ts";
import type { StartThread } from "./main-side/thread-program.ts";
import type { ClientTraffic } from "./scaling/client-traffic.ts";
import { connectionExpiryMs } from "./scaling/connection-expiry.ts";
import { SharedState } from "./shared-state.ts";
import type { ThreadSettings } from "./thread-messages.ts";

/**
 * Interval at which the memory state is republished to the I/O threads under memory pressure, so that they notice
 * quickly when the pressure ends.
 */
const publishMs = 5;
/** The interval at which the threads collect garbage under memory pressure. */
const collectMs = 1000;

/** The parts of the member's memory limit that apply to connections. */
export interface ThreadMemory {
  readonly budgets: ThreadSettings["budgets"];
  isUnderPressure(): boolean;
  takesUploads(): boolean;
  /** Called when a thread has reset streams to stay within its budget. */
  onShed(streamCount: number): void;
}

/**
 * Options of `IoThreads`, which describe the server whose connections the threads take over. All gRPC methods of that
 * server must already be registered.
 */
export interface IoThreadsOptions {
  /** Maximum number of I/O threads that may run at the same time. */
  readonly countMax: number;
  readonly start: StartThread;
  readonly grpc: GrpcServer;
  readonly limits: Partial<WireLimits>;
  readonly observer: WireObserver;
  readonly memory: ThreadMemory;
  /**
   * Tracks the HTTP/2 connections, so that clients can be moved between threads. Omit it if clients are never moved.
   */
  readonly traffic?: ClientTraffic | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The pool of I/O threads of one server. `resize` starts the threads, and `close` ends them. */
export class IoThreads {
  readonly #options: IoThreadsOptions;
  readonly #host: ThreadHost;
  readonly #settings: Omit<ThreadSettings, "slot">;
  readonly #shared: SharedState;
  /** The threads, in the order in which they started. */
  readonly #threads = new Set<IoThread>();
  #willPublish = false;
  #collectedMs = Number.NEGATIVE_INFINITY;

  constructor(options: IoThreadsOptions) {
    const { countMax, start, grpc, limits, observer, memory, traffic, clock, log } = options;
    this.#options = options;
    this.#shared = SharedState.allocate(countMax);

    const routes = Array.from(grpc.routes, ([path, route]) => ({ ...route, path }));
    this.#host = {
      routes,
      observer,
      traffic,
      clock,
      log,
      start,
      onRecord: () => this.#publishSoon(),
      onShed: memory.onShed,
      onEnded: (thread) => this.#onEnded(thread),
    };

    // The settings are copied to another thread, so they must not contain functions.
    const { uploadBytes, connectionBytes, responseBytes } = memory.budgets;
    this.#settings = {
      routes: routes.map(({ path, kind }) => ({ path, kind })),
      limits,
      budgets: { uploadBytes, connectionBytes, responseBytes },
      shared: this.#shared.memory,
    };
  }

  /** The number of threads that are running, including those that are retiring. */
  get count(): number {
    return this.#threads.size;
  }

  /** The threads that take new connections, or will once they have started. */
  get active(): IoThread[] {
    return [...this.#threads].filter((thread) => !thread.isRetiring);
  }

  /** The threads that will end after their last connection. */
  get retiring(): IoThread[] {
    return [...this.#threads].filter((thread) => thread.isRetiring);
  }

  /**
   * Starts or retires threads until `count` are active. Logs an error and leaves fewer if a thread cannot be created.
   */
  resize(count: number): void {
    assert(count <= this.#options.countMax, "more I/O threads were requested than have a slot");

    for (const thread of this.active.slice(count)) thread.retire();

    for (const thread of this.retiring) {
      if (this.active.length < count) thread.reinstate();
    }

    try {
      for (let missing = count - this.active.length; missing > 0; missing--) this.#startThread();
    } catch (error) {
      this.#options.log.error("failed to start an I/O thread", { error });
    }
  }

  /** Resolves once every thread has loaded its program or ended. */
  async started(): Promise<void> {
    await Promise.all(Array.from(this.#threads, (thread) => thread.started));
  }

  /**
   * Transfers a TCP socket that has not been read from to the I/O thread with the fewest connections, and calls
   * `onClosed` when the connection has closed. Returns false if no thread can take the socket.
   */
  accept(listener: ThreadedListener, connection: { socket: Socket; onClosed(): void }): boolean {
    let least: IoThread | undefined;
    for (const thread of this.#threads) {
      if (!thread.hasStarted || thread.isRetiring) continue;
      if (least === undefined || thread.connectionCount < least.connectionCount) least = thread;
    }

    // Node duplicates the descriptor for the transfer. If that fails, Node leaks the socket, so first check for spare
    // descriptors.
    return least !== undefined && hasSpareDescriptors() && least.accept(listener, connection);
  }

  /** Registers an HTTP/2 connection that the main thread serves, so that its client can later be moved to a thread. */
  addUnthreaded(listener: ThreadedListener, { socket, peer }: { socket: Socket; peer: PeerInfo }): void {
    const { traffic, grpc } = this.#options;
    if (traffic === undefined || socket.destroyed) return;

    const goAway = () => grpc.drainConnection(peer);
    traffic.add({ peer, expiresMs: connectionExpiryMs(socket), tls: listener.tls, thread: undefined, goAway });
    socket.once("close", () => traffic.remove(peer));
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

  #startThread(): void {
    const usedSlots = new Set(Array.from(this.#threads, (thread) => thread.slot));
    let slot = 0;
    while (usedSlots.has(slot)) slot++;

    this.#threads.add(new IoThread(this.#host, { ...this.#settings, slot }));
    this.#shared.setThreadCount(this.#threads.size);
  }

  #onEnded(thread: IoThread): void {
    this.#threads.delete(thread);
    this.#shared.setThreadCount(this.#threads.size);
    this.#shared.setHeldBytes(thread.slot, 0);
  }

  #publishSoon(): void {
    if (this.#willPublish) return;

    this.#willPublish = true;
    this.#options.clock.endOfTurn(this.#publish);
  }

  /**
   * Writes the memory pressure flags to `SharedState`. Runs after each event loop turn with requests, and periodically
   * under pressure.
   */
  readonly #publish = (): void => {
    const { memory, clock } = this.#options;
    const refusesUploads = !memory.takesUploads();
    const isUnderPressure = memory.isUnderPressure();
    this.#shared.setMemory({ refusesUploads, isUnderPressure });

    if (isUnderPressure && clock.nowMs() >= this.#collectedMs + collectMs) {
      this.#collectedMs = clock.nowMs();
      for (const thread of this.#threads) thread.collectGarbage();
    }

    this.#willPublish = this.count > 0 && (refusesUploads || isUnderPressure);
    if (this.#willPublish) clock.setTimer(publishMs, this.#publish);
  };
}
