/** One I/O thread, as the main thread sees it: its connections, and the calls that come from them. */
import type { Socket } from "node:net";
import {
  GrpcCode,
  type HttpHead,
  type HttpService,
  Metadata,
  type PeerInfo,
  type Route,
  type WireObserver,
} from "@etcd-ts/wire";
import type { Clock, Logger } from "../../../ports/index.ts";
import type { TlsContext } from "../../tls/tls-context.ts";
import { Channel } from "../channel/channel.ts";
import { Ring, type ThreadRecord } from "../channel/ring.ts";
import {
  connectionKinds,
  decodeJson,
  metadataOf,
  type Opening,
  requestKinds,
  type ThreadCommand,
  type ThreadMessage,
  type ThreadSettings,
  threadKinds,
} from "../protocol.ts";
import type { ThreadData } from "../thread-side/thread-sockets.ts";
import { RelayedSocket } from "./relayed-socket.ts";
import {
  type CallHead,
  RemoteExchange,
  type RemoteRequest,
  RemoteStreamCall,
  RemoteUnaryCall,
  type RequestOwner,
} from "./remote-calls.ts";

const mebibyte = 1024 * 1024;

/** The handlers of a listener for everything but gRPC calls. */
export interface HttpTargets {
  readonly onHttp1: (socket: Socket) => void;
  /** Undefined if HTTP/2 connections serve only gRPC. */
  readonly http2?: HttpService | undefined;
}

/** A listener whose connections the threads serve. */
export interface ThreadedListener {
  readonly tls: { current(): TlsContext } | undefined;
  readonly targets: HttpTargets;
  /** Handlers for plaintext connections on a TLS address. If omitted, such connections are rejected. */
  readonly plainTargets?: HttpTargets | undefined;
}

/** The part of a `Worker` that is used. */
export interface ThreadHandle {
  postMessage(command: ThreadCommand, transfer?: never[]): void;
  on(event: "message", listener: (message: ThreadMessage) => void): unknown;
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "exit", listener: () => void): unknown;
  terminate(): unknown;
}

/** The server behind a thread: its handlers, and callbacks for the thread's events. */
export interface ThreadHost {
  readonly routes: readonly (Route & { readonly path: string })[];
  readonly observer: WireObserver;
  readonly clock: Clock;
  readonly log: Logger;
  start(data: ThreadData): ThreadHandle;
  /** Called after each record from the thread has been handled. */
  onRecord(): void;
  onShed(streamCount: number): void;
  onEnded(thread: IoThread): void;
}

/** A listener, and the certificates that the thread has for it. */
interface KnownListener {
  readonly id: number;
  readonly listener: ThreadedListener;
  context: TlsContext | undefined;
  isClosed: boolean;
}

/** A connection from its transfer to its end. The optional fields are set by its records. */
interface Connection {
  readonly known: KnownListener;
  readonly onClosed: () => void;
  metadata: Metadata;
  peer?: PeerInfo;
  http2?: HttpService | undefined;
  httpHead?: HttpHead | undefined;
  socket?: RelayedSocket;
}

/** Starts a thread, and serves its requests until it ends. */
export class IoThread implements RequestOwner {
  readonly channel: Channel;
  readonly observer: WireObserver;
  readonly requests = new Map<number, RemoteRequest>();
  #onStarted = () => {};
  /** Resolves once the thread serves without delay, or has ended. */
  readonly started = new Promise<void>((resolve) => {
    this.#onStarted = resolve;
  });
  readonly #host: ThreadHost;
  readonly #handle: ThreadHandle;
  readonly #listeners = new Map<ThreadedListener, KnownListener>();
  readonly #connections = new Map<number, Connection>();
  #lastId = 0;
  #hasEnded = false;
  #onDrained: (() => void) | undefined;

  constructor(host: ThreadHost, settings: ThreadSettings) {
    const requests = Ring.allocate(mebibyte);
    const responses = Ring.allocate(4 * mebibyte);
    const handle = host.start({ memory: { incoming: responses, outgoing: requests }, settings });
    this.#host = host;
    this.#handle = handle;
    this.observer = host.observer;
    const listener = {
      notify: () => handle.postMessage(0),
      onRecord: (record: ThreadRecord) => this.#onRecord(record),
    };
    this.channel = new Channel({ incoming: requests, outgoing: responses }, listener);
    handle.on("message", (line) =>
      line === 0 ? this.channel.poll() : host.log[line.level](line.message, line.fields),
    );
    let reason = "it exited";
    handle.on("error", (error: Error) => {
      reason = error.stack ?? error.message;
    });
    handle.on("exit", () => {
      if (!this.#hasEnded) host.log.error("an I/O thread has ended; closing its connections", { error: reason });
      this.close();
    });
  }

  /** The number of connections that the thread has, open or in their handshake. */
  get load(): number {
    return this.#connections.size;
  }

  /** Transfers a socket, as `IoThreads.accept` does. */
  accept(listener: ThreadedListener, socket: Socket, onClosed: () => void): boolean {
    const known = this.#announce(listener);
    do this.#lastId = (this.#lastId + 1) & 0x3fff_ffff;
    while (this.#connections.has(this.#lastId));
    try {
      this.#handle.postMessage({ listener: known.id, id: this.#lastId, socket }, [socket as never]);
    } catch {
      // The transfer needs a second descriptor for a moment, and Windows does not support it.
      return false;
    }
    this.#connections.set(this.#lastId, { known, onClosed, metadata: Metadata.empty });
    return true;
  }

  closeListener(listener: ThreadedListener): void {
    const known = this.#listeners.get(listener);
    if (known === undefined) return;
    known.isClosed = true;
    this.#handle.postMessage({ listener: known.id, closes: true });
  }

  /** Shuts the HTTP/2 connections down as `GrpcServer.drain` does. Resolves in time even if the thread hangs. */
  drain(timeoutMs: number): Promise<void> {
    this.channel.send(threadKinds.drain, 0, undefined, [timeoutMs]);
    return new Promise((resolve) => {
      const timer = this.#host.clock.setTimer(timeoutMs + 100, resolve);
      this.#onDrained = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  /** Sends the listener's current certificates, unless the thread has them. Only the main thread reads their files, so all agree. */
  #announce(listener: ThreadedListener): KnownListener {
    const context = listener.tls?.current();
    let known = this.#listeners.get(listener);
    if (known !== undefined && known.context === context) return known;
    known ??= { id: this.#listeners.size, listener, context, isClosed: false };
    known.context = context;
    this.#listeners.set(listener, known);
    const allowsPlain = listener.plainTargets !== undefined;
    const bodySizeMax = listener.targets.http2?.bodySizeMax;
    this.#handle.postMessage({ listener: known.id, settings: { tls: context?.snapshot, allowsPlain, bodySizeMax } });
    return known;
  }

  #onRecord(record: ThreadRecord): void {
    const { kind, id, args } = record;
    if (this.#hasEnded) return;
    if (kind < requestKinds.call) this.#onConnectionRecord(record);
    else if (kind === requestKinds.call) this.#onCall(record);
    else if (kind === requestKinds.exchange) this.#onExchange(record);
    else if (kind === requestKinds.rejected) this.#onRejected(args);
    else if (kind === threadKinds.started) this.#onStarted();
    else if (kind === threadKinds.drained) this.#onDrained?.();
    else if (kind === threadKinds.report) {
      this.observer.onTraffic(args[0]!, args[1]!);
      if (args[2]! > 0) this.#host.onShed(args[2]!);
    } else this.requests.get(id)?.onRecord(record);
    this.#host.onRecord();
  }

  #onConnectionRecord(record: ThreadRecord): void {
    const { kind, id, payload } = record;
    const connection = this.#connections.get(id);
    if (connection === undefined) return;
    if (kind === connectionKinds.open) this.#onOpen(id, connection, decodeJson(payload));
    else if (kind === connectionKinds.close) this.#onClosed(id);
    else if (connection.socket !== undefined) connection.socket.onRecord(record);
    else if (kind === connectionKinds.metadata) connection.metadata = metadataOf(decodeJson(payload));
    else if (kind === connectionKinds.confirm) this.channel.send(connectionKinds.confirmed, id);
    else if (kind === connectionKinds.httpHead) connection.httpHead = decodeJson(payload);
  }

  #onOpen(id: number, connection: Connection, { protocol, isPlain, peer }: Opening): void {
    const { listener, isClosed } = connection.known;
    const targets = isPlain ? listener.plainTargets! : listener.targets;
    connection.peer = peer;
    connection.http2 = targets.http2;
    if (protocol === "http1") connection.socket = new RelayedSocket(this.channel, id, peer);
    if (isClosed) this.channel.send(connectionKinds.close, id);
    else if (connection.socket !== undefined) targets.onHttp1(connection.socket as unknown as Socket);
  }

  #onClosed(id: number): void {
    const { socket, onClosed } = this.#connections.get(id)!;
    this.#connections.delete(id);
    onClosed();
    socket?.destroy();
  }

  #headOf([connectionId, routeIndex, timeoutMs = -1]: readonly number[]): CallHead {
    const { metadata, peer } = this.#connections.get(connectionId!)!;
    const { path } = this.#host.routes[routeIndex!]!;
    const startedMs = this.#host.clock.nowMs();
    this.observer.onCallStarted(path, metadata);
    return {
      path,
      metadata,
      peer: peer!,
      startedMs,
      deadlineMs: timeoutMs < 0 ? undefined : Math.ceil(startedMs + timeoutMs),
    };
  }

  #onCall(record: ThreadRecord): void {
    const route = this.#host.routes[record.args[1]!]!;
    const head = this.#headOf(record.args);
    if (route.kind === "stream") return route.handler(new RemoteStreamCall(this, record.id, head));
    this.observer.onMessageReceived(head.path);
    route.handler(new RemoteUnaryCall(this, record, head));
  }

  #onRejected(args: readonly number[]): void {
    const head = this.#headOf(args.slice(0, 2));
    this.observer.onCallHandled(head.path, args[2]!, { ...head, message: new Uint8Array(0), answerBytes: 0 });
  }

  #onExchange(record: ThreadRecord): void {
    const connection = this.#connections.get(record.args[0]!)!;
    const { httpHead, peer, http2 } = connection;
    connection.httpHead = undefined;
    const exchange = new RemoteExchange(this, record, { head: httpHead!, peer: peer! });
    if (http2 === undefined) exchange.refuse();
    else http2.serve(exchange);
  }

  /** Ends the thread, and with it its connections and calls. Idempotent. */
  close(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#handle.terminate();
    this.#host.onEnded(this);
    for (const request of this.requests.values()) request.cancel(GrpcCode.cancelled);
    for (const id of this.#connections.keys()) this.#onClosed(id);
    this.#onStarted();
    this.#onDrained?.();
  }
}
