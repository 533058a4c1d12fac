/** One I/O thread, as the main thread sees it: its life cycle, its listeners and its connections. */
import type { Socket } from "node:net";
import { type HttpService, Metadata } from "@etcd-ts/wire";
import { assert } from "../../../lib/assert.ts";
import type { Logger, Timer } from "../../../ports/index.ts";
import { setThreadHeapUse } from "../../os/heap-use.ts";
import { crlPollMs, type TlsContext } from "../../tls/tls-context.ts";
import { Ring } from "../channel/ring.ts";
import { type MainChannel, metadataOf, nextFreeId, type Opening, openMainChannel, type ToMain } from "../protocol.ts";
import type { ClientTraffic } from "../scaling/client-traffic.ts";
import { notification, type ThreadData, type ThreadMessage, type ThreadSettings } from "../thread-messages.ts";
import { RelayedSocket } from "./relayed-socket.ts";
import { type Http2State, RemoteRequests, type RequestHandlers } from "./remote-requests.ts";
import type { ThreadHandle } from "./thread-program.ts";

const requestRingBytes = 1024 * 1024;
const responseRingBytes = 4 * 1024 * 1024;
/** The extra time that `drain` waits for the thread's response, beyond its timeout. */
const drainSlackMs = 100;

/** The handlers of a listener for everything but gRPC calls. */
export interface HttpTargets {
  readonly onHttp1: (socket: Socket) => void;
  /** The handler of HTTP/2 requests other than gRPC. Undefined if HTTP/2 connections serve only gRPC. */
  readonly http2?: HttpService | undefined;
}

/** A listener whose connections the threads serve. */
export interface ThreadedListener {
  readonly tls: { current(): TlsContext } | undefined;
  readonly targets: HttpTargets;
  /** Handlers for plaintext connections on a TLS address. If omitted, such connections are rejected. */
  readonly plainTargets?: HttpTargets | undefined;
}

/** The server that an I/O thread works for: its request handlers, and callbacks for the thread's events. */
export interface ThreadHost extends RequestHandlers {
  readonly log: Logger;
  /** Tracks the connections that can be moved between threads. Undefined if connections are never moved. */
  readonly traffic: ClientTraffic | undefined;
  start(data: ThreadData): ThreadHandle;
  /** Called after each record from the thread has been handled. */
  onRecord(): void;
  onShed(streamCount: number): void;
  onEnded(thread: IoThread): void;
}

/** A listener that was announced to the thread, and the TLS context that was last sent for it. */
interface KnownListener {
  readonly id: number;
  readonly listener: ThreadedListener;
  context: TlsContext | undefined;
  isClosed: boolean;
}

/**
 * The state of a connection, from its transfer to the I/O thread until it closes. After the handshake, either `http1`
 * or `http2` is set.
 */
interface Connection {
  readonly known: KnownListener;
  readonly onClosed: () => void;
  http1?: RelayedSocket;
  http2?: Http2State;
}

/** Starts a thread, and serves its requests until it ends. */
export class IoThread {
  readonly slot: number;
  /** Resolves once the thread has loaded its program, or has ended. */
  readonly started: Promise<void>;
  readonly #host: ThreadHost;
  readonly #handle: ThreadHandle;
  readonly #channel: MainChannel;
  readonly #requests: RemoteRequests;
  readonly #listeners = new Map<ThreadedListener, KnownListener>();
  readonly #connections = new Map<number, Connection>();
  #crlTimer: Timer | undefined;
  #lastId = 0;
  #hasStarted = false;
  #isRetiring = false;
  #hasEnded = false;
  #onStarted = () => {};
  #onDrained = () => {};

  /** Throws if the thread cannot be created. */
  constructor(host: ThreadHost, settings: ThreadSettings) {
    this.slot = settings.slot;
    this.#host = host;
    this.started = new Promise((resolve) => {
      this.#onStarted = resolve;
    });

    const requests = Ring.allocate(requestRingBytes);
    const responses = Ring.allocate(responseRingBytes);
    const handle = host.start({ memory: { incoming: responses, outgoing: requests }, settings });
    this.#handle = handle;
    this.#channel = openMainChannel(
      { incoming: requests, outgoing: responses },
      { notify: () => handle.postMessage(notification), onRecord: (record) => this.#onRecord(record) },
    );
    this.#requests = new RemoteRequests(this.#channel, host);

    let reason = "it exited";
    handle.on("message", (message) => this.#onMessage(message));
    handle.on("error", (error: Error) => {
      reason = error.stack ?? error.message;
    });
    handle.on("exit", () => {
      if (!this.#hasEnded) host.log.error("an I/O thread has ended; closing its connections", { error: reason });
      this.close();
    });
  }

  /**
   * Whether the thread has loaded its program. It gets no sockets before that, because they would be lost if loading
   * failed.
   */
  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  get isRetiring(): boolean {
    return this.#isRetiring;
  }

  /** The number of connections that the thread has, open or in their handshake. */
  get connectionCount(): number {
    return this.#connections.size;
  }

  /** The time for which the thread's event loop has been active since it started. */
  get activeMs(): number {
    return this.#handle.performance?.eventLoopUtilization().active ?? 0;
  }

  /** Transfers a socket, as `IoThreads.accept` does. */
  accept(listener: ThreadedListener, { socket, onClosed }: { socket: Socket; onClosed(): void }): boolean {
    const known = this.#announce(listener);
    const id = nextFreeId(this.#lastId, this.#connections);
    this.#lastId = id;

    try {
      this.#handle.postMessage({ kind: "accept", listenerId: known.id, id, socket }, [socket as never]);
    } catch (error) {
      // Windows cannot transfer sockets. Elsewhere, Node fails only after it has destroyed the socket.
      if (socket.destroyed) this.#host.log.warn("lost a client connection in its transfer to an I/O thread", { error });
      return false;
    }

    this.#connections.set(id, { known, onClosed });
    return true;
  }

  closeListener(listener: ThreadedListener): void {
    const known = this.#listeners.get(listener);
    if (known === undefined) return;

    known.isClosed = true;
    this.#handle.postMessage({ kind: "closeListener", listenerId: known.id });
  }

  collectGarbage(): void {
    this.#channel.send({ scope: "thread", kind: "collectGarbage", id: 0 });
  }

  /**
   * Makes the thread end when its last connection closes. Until then it keeps serving its connections, and `reinstate`
   * can undo this.
   */
  retire(): void {
    this.#isRetiring = true;
    if (this.#connections.size === 0) this.close();
    else this.collectGarbage();
  }

  reinstate(): void {
    this.#isRetiring = false;
  }

  /**
   * Shuts the HTTP/2 connections down as `GrpcServer.drain` does. Resolves shortly after `timeoutMs` even if the thread
   * hangs.
   */
  drain(timeoutMs: number): Promise<void> {
    this.#channel.send({ scope: "thread", kind: "drain", id: 0, timeoutMs });

    return new Promise((resolve) => {
      const timer = this.#host.clock.setTimer(timeoutMs + drainSlackMs, resolve);
      this.#onDrained = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  /** Terminates the thread, which closes its connections and cancels its calls. Idempotent. */
  close(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#crlTimer?.cancel();

    this.#handle.terminate();
    setThreadHeapUse(this, undefined);
    this.#host.onEnded(this);

    this.#requests.cancelAll();
    for (const [id, connection] of this.#connections) this.#onClosed(id, connection);
    this.#onStarted();
    this.#onDrained();
  }

  /**
   * Sends the listener's settings and current certificates to the thread, unless it already has them. Only the main
   * thread reads the certificate files, so all threads use the same certificates.
   */
  #announce(listener: ThreadedListener): KnownListener {
    const context = listener.tls?.current();
    const earlier = this.#listeners.get(listener);
    if (earlier !== undefined && earlier.context === context) return earlier;

    const known = earlier ?? { id: this.#listeners.size, listener, context, isClosed: false };
    known.context = context;
    this.#listeners.set(listener, known);
    if (context?.snapshot.hasCrlFile === true) this.#followCrl();

    const settings = {
      tls: context?.snapshot,
      allowsPlain: listener.plainTargets !== undefined,
      bodySizeMax: listener.targets.http2?.bodySizeMax,
    };
    this.#handle.postMessage({ kind: "setListener", listenerId: known.id, settings });
    return known;
  }

  /** Keeps announcing the listeners, so that the thread learns of a revocation without a new connection. */
  #followCrl(): void {
    this.#crlTimer ??= this.#host.clock.setTimer(crlPollMs, () => {
      this.#crlTimer = undefined;
      this.#followCrl();
      for (const { listener, isClosed } of this.#listeners.values()) if (!isClosed) this.#announce(listener);
    });
  }

  #onMessage(message: ThreadMessage): void {
    if (message === notification) return this.#channel.poll();

    switch (message.kind) {
      case "log":
        return this.#host.log[message.level](message.message, message.fields);
      case "heap":
        return setThreadHeapUse(this, this.#hasEnded ? undefined : message.use);
    }
  }

  #onRecord(record: ToMain): void {
    if (this.#hasEnded) return;

    this.#dispatch(record);
    this.#host.onRecord();
  }

  #dispatch(record: ToMain): void {
    switch (record.scope) {
      case "connection":
        return this.#onConnectionRecord(record);
      case "http1":
        return this.#connections.get(record.id)?.http1?.onRecord(record);
      case "http2":
        return this.#onHttp2Record(record);
      case "arrival": {
        const connection = this.#connections.get(record.connectionId)?.http2;
        assert(connection !== undefined, "a request came from a connection that is not open");
        return this.#requests.onArrival(record, connection);
      }
      case "request":
      case "stream":
      case "kvs":
        return this.#requests.onRecord(record);
      case "thread":
        return this.#onThreadRecord(record);
    }
  }

  #onThreadRecord(record: ToMain<"thread">): void {
    switch (record.kind) {
      case "started":
        this.#hasStarted = true;
        return this.#onStarted();
      case "report":
        this.#host.observer.onTraffic(record.receivedBytes, record.sentBytes);
        if (record.shedCount > 0) this.#host.onShed(record.shedCount);
        return;
      case "drained":
        return this.#onDrained();
    }
  }

  #onConnectionRecord(record: ToMain<"connection">): void {
    const connection = this.#connections.get(record.id);
    if (connection === undefined) return;

    switch (record.kind) {
      case "open":
        return this.#onOpen(record, connection);
      case "closed":
        this.#onClosed(record.id, connection);
        if (this.#isRetiring && this.#connections.size === 0) this.close();
        return;
    }
  }

  #onHttp2Record(record: ToMain<"http2">): void {
    const connection = this.#connections.get(record.id)?.http2;
    if (connection === undefined) return;

    switch (record.kind) {
      case "metadata":
        connection.metadata = metadataOf(record.entries);
        return;
      case "head":
        connection.nextHead = record.head;
        return;
      case "confirm":
        this.#channel.send({ scope: "http2", kind: "confirmed", id: record.id });
        return;
    }
  }

  #onOpen({ id, protocol, isPlain, peer, expiresMs }: Opening & { id: number }, connection: Connection): void {
    const { listener, isClosed } = connection.known;
    const targets = isPlain ? listener.plainTargets : listener.targets;
    assert(targets !== undefined, "a thread accepted plaintext on a listener that requires TLS");

    if (protocol === "http1") {
      connection.http1 = new RelayedSocket(this.#channel, { id, peer });
      if (!isClosed) targets.onHttp1(connection.http1 as unknown as Socket);
    } else {
      connection.http2 = { peer, http: targets.http2, metadata: Metadata.empty, nextHead: undefined };
      const goAway = () => void this.#channel.send({ scope: "http2", kind: "goAway", id });
      this.#host.traffic?.add({ peer, expiresMs, tls: listener.tls, thread: this, goAway });
    }

    // Close a connection whose handshake completed after its listener was closed.
    if (isClosed) this.#channel.send({ scope: protocol, kind: "close", id });
  }

  #onClosed(id: number, { http1, http2, onClosed }: Connection): void {
    this.#connections.delete(id);
    onClosed();
    http1?.destroy();
    if (http2 !== undefined) this.#host.traffic?.remove(http2.peer);
  }
}
