/** The gRPC server of an I/O thread. It passes each call and HTTP/2 exchange to the main thread, and bounds what its streams buffer. */
import {
  type ByteListener,
  type ByteStream,
  GrpcCode,
  GrpcServer,
  type HandledCall,
  type HttpExchange,
  type Metadata,
  type PeerInfo,
  type ServerCall,
  type StreamCall,
  silentObserver,
  type UnaryCall,
  UploadPool,
} from "@etcd-ts/wire";
import { gzipCodec } from "@etcd-ts/wire/node";
import type { Clock } from "../../../ports/index.ts";
import { collectGarbage } from "../../os/node-memory.ts";
import { type Channel, SendWindow } from "../channel/channel.ts";
import type { ThreadRecord } from "../channel/ring.ts";
import {
  connectionKinds,
  encodeJson,
  requestKinds,
  responseKinds,
  sharedWords,
  type ThreadSettings,
  threadKinds,
} from "../protocol.ts";
import { type Forwarded, ForwardedExchange, ForwardedStream, ForwardedUnary } from "./forwarded-calls.ts";
import { ThreadReads } from "./thread-kvs.ts";

/** A connection is not read while the main thread has this much of it to take, so that it cannot delay the others for long. */
const connectionWindowBytes = 512 * 1024;
/** The weight of a request in that window, beside its size. */
const requestBytes = 1024;
/** Traffic is reported and buffers are counted after this time, or sooner after this much output. */
const checkAfter = { ms: 50, bytes: 8 * 1024 * 1024 } as const;
const int32Max = 2 ** 31 - 1;

/** An HTTP/2 connection, which stops reading while the main thread is behind. */
export class ForwardingConnection implements ByteStream {
  readonly id: number;
  readonly peer: PeerInfo;
  /** The metadata that the main thread has for it. */
  metadata: Metadata | undefined;
  readonly #stream: ByteStream;
  readonly #window: SendWindow;
  readonly #onClosed: () => void;
  #isPaused = false;
  #isAhead = false;

  constructor(channel: Channel, id: number, { stream, onClosed }: { stream: ByteStream; onClosed(): void }) {
    this.id = id;
    this.peer = stream.peer;
    this.#stream = stream;
    this.#onClosed = onClosed;
    this.#window = new SendWindow(channel, { kind: connectionKinds.confirm, id }, connectionWindowBytes);
  }

  get bufferedBytes(): number {
    return this.#stream.bufferedBytes ?? 1;
  }

  /** Counts a request or message that was sent to the main thread. */
  spend(sizeBytes: number): void {
    if (this.#window.spend(requestBytes + sizeBytes)) return;
    this.#isAhead = true;
    this.#stream.pause();
  }

  onConfirmed(): void {
    if (!this.#window.onConfirmed() || !this.#isAhead) return;
    this.#isAhead = false;
    if (!this.#isPaused) this.#stream.resume();
  }

  write(bytes: Uint8Array): boolean {
    return this.#stream.write(bytes);
  }

  end(): void {
    this.#stream.end();
  }

  destroy(): void {
    this.#stream.destroy();
  }

  pause(): void {
    this.#isPaused = true;
    this.#stream.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (!this.#isAhead) this.#stream.resume();
  }

  attach(listener: ByteListener): void {
    this.#stream.attach({
      onBytes: (chunk) => listener.onBytes(chunk),
      onDrain: () => listener.onDrain(),
      onEnd: () => listener.onEnd(),
      onClose: (error) => {
        listener.onClose(error);
        this.#onClosed();
      },
    });
  }
}

/** Serves the HTTP/2 connections of one I/O thread. */
export class ThreadServer {
  readonly #channel: Channel;
  readonly #clock: Clock;
  readonly #settings: ThreadSettings;
  readonly #grpc: GrpcServer;
  readonly #reads: ThreadReads;
  readonly #connections = new WeakMap<PeerInfo, ForwardingConnection>();
  readonly #byId = new Map<number, Forwarded>();
  readonly #byCall = new Map<object, Forwarded>();
  readonly #inPieces = new Set<ForwardedUnary>();
  #lastId = 0;
  #unreported = { receivedBytes: 0, sentBytes: 0 };
  #uncheckedBytes = 0;
  #uncollectedBytes = 0;
  #isCheckDue = false;

  constructor(channel: Channel, { clock, settings }: { clock: Clock; settings: ThreadSettings }) {
    const { routes, limits, budgets, shared } = settings;
    this.#channel = channel;
    this.#clock = clock;
    this.#settings = settings;
    const hasRoom = () => Atomics.load(shared, sharedWords.refusesUploads) === 0;
    const threadCount = shared.length - sharedWords.held;
    this.#reads = new ThreadReads(channel, { clock, responseBytes: budgets.responseBytes / threadCount });
    const bytesMax = budgets.uploadBytes / threadCount;
    const observer = {
      ...silentObserver,
      onCallHandled: (path: string, code: number, call: HandledCall) => this.#onHandled(path, code, call),
      onTraffic: (receivedBytes: number, sentBytes: number) => {
        this.#unreported.receivedBytes += receivedBytes;
        this.#unreported.sentBytes += sentBytes;
        this.#uncollectedBytes += receivedBytes + sentBytes;
        this.#checkLater();
      },
    };
    const uploadPool = Number.isFinite(bytesMax) ? new UploadPool({ clock, bytesMax, hasRoom }) : undefined;
    this.#grpc = new GrpcServer({ clock, limits, observer, uploadPool, codecs: [gzipCodec] });
    for (const [route, { path, kind }] of routes.entries()) {
      if (kind === "unary") this.#grpc.unary(path, (call) => this.#onUnary(route, call));
      else this.#grpc.stream(path, (call) => this.#onStream(route, call));
    }
  }

  /** Serves a connection. Without `bodySizeMax`, it serves only gRPC. */
  accept(connection: ForwardingConnection, bodySizeMax: number | undefined): void {
    this.#connections.set(connection.peer, connection);
    const serve = (exchange: HttpExchange) => this.#onExchange(exchange);
    this.#grpc.accept(connection, bodySizeMax === undefined ? undefined : { bodySizeMax, serve });
  }

  /** Handles a record from the main thread that is not about a connection. */
  onRecord(record: ThreadRecord): void {
    const { kind, id, args } = record;
    if (kind === threadKinds.collect) return collectGarbage();
    if (kind === threadKinds.drain)
      return void this.#grpc.drain(args[0]!).then(() => this.#channel.send(threadKinds.drained, 0));
    const forwarded = this.#byId.get(id);
    if (forwarded === undefined) return;
    if (kind === responseKinds.beginPieces && forwarded instanceof ForwardedUnary) this.#inPieces.add(forwarded);
    forwarded.onRecord(record);
    if (forwarded.isAnswered) this.#byId.delete(id);
    this.#uncheckedBytes += record.payload.length;
    if (this.#uncheckedBytes >= checkAfter.bytes) this.#check();
    else this.#checkLater();
    this.#collectIfDue();
  }

  /** Traffic leaves dead buffers, and V8 would let each thread gather more of them than a small memory limit has room for. */
  #collectIfDue(): void {
    const { budgets, shared } = this.#settings;
    if (this.#uncollectedBytes < budgets.connectionBytes / 4 / (shared.length - sharedWords.held)) return;
    this.#uncollectedBytes = 0;
    collectGarbage("young");
  }

  #onUnary(route: number, call: UnaryCall): void {
    this.#forward(call, new ForwardedUnary(this.#reads, this.#nextId(), call), { route, message: call.message });
  }

  #onStream(route: number, call: StreamCall): void {
    const id = this.#nextId();
    const connection = this.#forward(call, new ForwardedStream(this.#channel, id, call), { route });
    call.onMessage((message) => {
      this.#channel.send(requestKinds.message, id, message);
      connection.spend(message.length);
    });
    call.onHalfClose(() => this.#channel.send(requestKinds.halfClose, id));
  }

  #forward(
    call: ServerCall,
    forwarded: Forwarded,
    { route, message }: { route: number; message?: Uint8Array },
  ): ForwardingConnection {
    const connection = this.#connectionOf(call);
    const leftMs = call.deadlineMs === undefined ? -1 : Math.max(0, Math.ceil(call.deadlineMs - this.#clock.nowMs()));
    this.#byId.set(forwarded.id, forwarded);
    this.#byCall.set(call, forwarded);
    this.#channel.send(requestKinds.call, forwarded.id, message, [connection.id, route, Math.min(leftMs, int32Max)]);
    connection.spend(message?.length ?? 0);
    return connection;
  }

  /** Returns the connection of a call, after sending the call's metadata unless the previous call had the same. */
  #connectionOf({ peer, metadata }: Pick<ServerCall, "peer" | "metadata">): ForwardingConnection {
    const connection = this.#connections.get(peer)!;
    const known = connection.metadata;
    connection.metadata = metadata;
    if (known === metadata || (known !== undefined && isSameMetadata(known, metadata))) return connection;
    const entries = encodeJson([...metadata.entries()]);
    this.#channel.send(connectionKinds.metadata, connection.id, entries);
    connection.spend(entries.length);
    return connection;
  }

  #onExchange(exchange: HttpExchange): void {
    const id = this.#nextId();
    const connection = this.#connections.get(exchange.peer)!;
    const head = encodeJson(exchange.head);
    const body = exchange.body === "too large" ? undefined : exchange.body;
    this.#byId.set(id, new ForwardedExchange(this.#channel, id, exchange));
    exchange.onCancel(
      () => this.#byId.delete(id) && this.#channel.send(requestKinds.cancel, id, undefined, [GrpcCode.cancelled]),
    );
    this.#channel.send(connectionKinds.httpHead, connection.id, head);
    this.#channel.send(requestKinds.exchange, id, body, [connection.id, Number(body === undefined)]);
    connection.spend(head.length + (body?.length ?? 0));
  }

  /** Called once for every call, however it ends. */
  #onHandled(path: string, code: number, call: HandledCall): void {
    const forwarded = this.#byCall.get(call);
    if (forwarded === undefined) {
      const connection = this.#connectionOf(call);
      const route = this.#settings.routes.findIndex((one) => one.path === path);
      this.#channel.send(requestKinds.rejected, 0, undefined, [connection.id, route, code]);
      return connection.spend(0);
    }
    this.#byCall.delete(call);
    this.#byId.delete(forwarded.id);
    if (forwarded instanceof ForwardedUnary) {
      this.#inPieces.delete(forwarded);
      forwarded.release();
    }
    if (!forwarded.isAnswered && code !== GrpcCode.ok)
      this.#channel.send(requestKinds.cancel, forwarded.id, undefined, [code]);
  }

  #nextId(): number {
    do this.#lastId = (this.#lastId + 1) & 0x3fff_ffff;
    while (this.#byId.has(this.#lastId));
    return this.#lastId;
  }

  #checkLater(): void {
    if (this.#isCheckDue) return;
    this.#isCheckDue = true;
    this.#clock.setTimer(checkAfter.ms, () => {
      this.#isCheckDue = false;
      this.#check();
    });
  }

  #check(): void {
    const shedCount = this.#shed();
    const { receivedBytes, sentBytes } = this.#unreported;
    this.#unreported = { receivedBytes: 0, sentBytes: 0 };
    this.#uncheckedBytes = 0;
    this.#channel.send(threadKinds.report, 0, undefined, [receivedBytes, sentBytes, shedCount]);
  }

  /** Applies the rule of `features/limits/memory-guard.ts`, and returns the number of streams reset. A thread may use what the others leave. */
  #shed(): number {
    const { budgets, shared, index } = this.#settings;
    if (!Number.isFinite(budgets.connectionBytes)) return 0;
    const own = sharedWords.held + index;
    let heldBytes = this.#grpc.heldBytes;
    let othersBytes = 0;
    for (const unary of this.#inPieces) heldBytes += unary.waitingBytes;
    Atomics.store(shared, own, Math.ceil(heldBytes / 1024));
    if (heldBytes > 0) this.#checkLater();
    for (let word = sharedWords.held; word < shared.length; word++)
      if (word !== own) othersBytes += 1024 * Atomics.load(shared, word);
    const shareOf = (totalBytes: number) =>
      Math.max(totalBytes - othersBytes, totalBytes / (shared.length - sharedWords.held));
    const isUnderPressure = Atomics.load(shared, sharedWords.isUnderPressure) === 1;
    const tightBytes = shareOf(budgets.connectionBytes / (isUnderPressure ? 4 : 1));
    if (heldBytes <= tightBytes) return 0;
    for (const unary of [...this.#inPieces]) unary.resume({ isForced: true });
    return this.#grpc.shed(shareOf(budgets.connectionBytes)) + this.#grpc.shed(tightBytes, { sparesUploads: true });
  }
}

function isSameMetadata(left: Metadata, right: Metadata): boolean {
  if (left.size !== right.size) return false;
  const others = right.entries();
  for (const [name, value] of left.entries()) {
    const [otherName, otherValue] = others.next().value!;
    if (name !== otherName || value !== otherValue) return false;
  }
  return true;
}
