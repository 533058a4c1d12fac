/**
 * The gRPC server of an I/O thread. It forwards each gRPC call and plain HTTP/2 request to the main thread, and limits
 * how much its streams buffer.
 */
import {
  GrpcCode,
  GrpcServer,
  type HandledCall,
  type HttpExchange,
  type PeerInfo,
  type ServerCall,
  type StreamCall,
  silentObserver,
  type UnaryCall,
  UploadPool,
  type WireObserver,
} from "@etcd-ts/wire";
import { gzipCodec } from "@etcd-ts/wire/node";
import { assert } from "../../../lib/assert.ts";
import type { Clock } from "../../../ports/index.ts";
import { boundaryFor } from "../../http/streamed-requests.ts";
import { collectGarbage } from "../../os/node-memory.ts";
import { nextFreeId, noTimeout, type ThreadChannel, type ToThread } from "../protocol.ts";
import { SharedState } from "../shared-state.ts";
import type { ThreadSettings } from "../thread-messages.ts";
import { type Forwarded, ForwardedExchange, ForwardedStream, ForwardedUnary } from "./forwarded-calls.ts";
import type { ForwardingConnection } from "./forwarding-connection.ts";
import { ThreadReads } from "./thread-kvs.ts";

/**
 * Thresholds for running `#check`, which reports traffic and enforces the buffer budget. It runs after this delay or
 * this amount of output, whichever comes first.
 */
const checkAfter = { ms: 50, bytes: 8 * 1024 * 1024 } as const;
const int32Max = 2 ** 31 - 1;
const noBytes = new Uint8Array(0);

/** The records that are addressed to one gRPC call or plain HTTP request. */
type RequestRecord = ToThread<"request" | "unary" | "kvs" | "stream" | "exchange">;

/** Serves the HTTP/2 connections of one I/O thread. */
export class ThreadServer {
  readonly #channel: ThreadChannel;
  readonly #clock: Clock;
  readonly #settings: ThreadSettings;
  readonly #shared: SharedState;
  readonly #grpc: GrpcServer;
  readonly #reads: ThreadReads;
  readonly #connections = new WeakMap<PeerInfo, ForwardingConnection>();
  /** Map from ID to each request for which the main thread may still send records. */
  readonly #byId = new Map<number, Forwarded>();
  /** Map from each gRPC call that the server has not yet reported as handled to its `Forwarded` wrapper. */
  readonly #byCall = new Map<object, Forwarded>();
  /** The unary calls whose response is sent in pieces, which may be buffered outside the gRPC server. */
  readonly #inPieces = new Set<ForwardedUnary>();
  #lastId = 0;
  #unreported = { receivedBytes: 0, sentBytes: 0 };
  #uncheckedBytes = 0;
  #uncollectedBytes = 0;
  #isCheckScheduled = false;

  constructor(channel: ThreadChannel, { clock, settings }: { clock: Clock; settings: ThreadSettings }) {
    const { routes, limits, budgets } = settings;
    const shared = new SharedState(settings.shared);
    this.#channel = channel;
    this.#clock = clock;
    this.#settings = settings;
    this.#shared = shared;

    // A thread's shares of the response and upload budgets never change, so they must leave room for threads that start
    // later.
    this.#reads = new ThreadReads(channel, { clock, responseBytes: budgets.responseBytes / shared.slotCount });
    const bytesMax = budgets.uploadBytes / shared.slotCount;
    const hasRoom = () => !shared.refusesUploads;
    const uploadPool = Number.isFinite(bytesMax) ? new UploadPool({ clock, bytesMax, hasRoom }) : undefined;

    const observer: WireObserver = {
      ...silentObserver,
      onCallHandled: (path, code, call) => this.#onHandled(call, { path, code }),
      onTraffic: (receivedBytes, sentBytes) => this.#onTraffic(receivedBytes, sentBytes),
    };
    this.#grpc = new GrpcServer({ clock, limits, observer, uploadPool, codecs: [gzipCodec] });

    for (const [route, { path, kind }] of routes.entries()) {
      if (kind === "unary") this.#grpc.unary(path, (call) => this.#onUnary(route, call));
      else this.#grpc.stream(path, (call) => this.#onStream(route, call));
    }
  }

  /**
   * Serves an HTTP/2 connection. If `bodySizeMax` is undefined, the connection serves only gRPC and no plain HTTP
   * requests.
   */
  accept(connection: ForwardingConnection, bodySizeMax: number | undefined): void {
    this.#connections.set(connection.peer, connection);

    const serve = (exchange: HttpExchange) => this.#onExchange(exchange);
    this.#grpc.accept(connection, bodySizeMax === undefined ? undefined : { bodySizeMax, boundaryFor, serve });
  }

  /** Shuts down gracefully, and then notifies the main thread. */
  async drain(timeoutMs: number): Promise<void> {
    await this.#grpc.drain(timeoutMs);
    this.#channel.send({ scope: "thread", kind: "drained", id: 0 });
  }

  /** Asks a client to make its next calls on a new connection. */
  goAway(connection: ForwardingConnection): void {
    this.#grpc.drainConnection(connection.peer);
  }

  /** Applies a record from a handler. Ignores it if its request has been cancelled meanwhile. */
  onRecord(record: RequestRecord): void {
    const forwarded = this.#byId.get(record.id);
    if (forwarded === undefined) return;

    this.#deliver(record, forwarded);
    if (forwarded.isAnswered) this.#byId.delete(record.id);

    if ("payload" in record) this.#uncheckedBytes += record.payload.length;
    if (this.#uncheckedBytes >= checkAfter.bytes) this.#check();
    else this.#checkLater();
    this.#collectIfDue();
  }

  #deliver(record: RequestRecord, forwarded: Forwarded): void {
    switch (record.scope) {
      case "request":
        return forwarded.onConfirm();
      case "unary":
        assert(forwarded instanceof ForwardedUnary, "a record for a unary call names another request");
        if (record.kind === "beginPieces") this.#inPieces.add(forwarded);
        return forwarded.onRecord(record);
      case "kvs":
        assert(forwarded instanceof ForwardedUnary, "a record for a unary call names another request");
        return forwarded.onKvsRecord(record);
      case "stream":
        assert(forwarded instanceof ForwardedStream, "a record for a stream names another request");
        return forwarded.onRecord(record);
      case "exchange":
        assert(forwarded instanceof ForwardedExchange, "a record for an exchange names another request");
        return forwarded.onRecord(record);
    }
  }

  #onUnary(route: number, call: UnaryCall): void {
    const forwarded = new ForwardedUnary(this.#reads, { id: this.#nextId(), call });
    this.#forwardCall(call, { forwarded, route, payload: call.message });
  }

  #onStream(route: number, call: StreamCall): void {
    const id = this.#nextId();
    const forwarded = new ForwardedStream(this.#channel, { id, call });
    this.#forwardCall(call, { forwarded, route, payload: noBytes });

    const connection = this.#connectionOf(call.peer);
    call.onMessage((payload) => connection.forward({ scope: "stream", kind: "message", id, payload }));
    call.onHalfClose(() => this.#channel.send({ scope: "stream", kind: "halfClose", id }));
  }

  #forwardCall(
    call: ServerCall,
    { forwarded, route, payload }: { forwarded: Forwarded; route: number; payload: Uint8Array },
  ): void {
    const { id } = forwarded;
    this.#byId.set(id, forwarded);
    this.#byCall.set(call, forwarded);

    const connection = this.#connectionOf(call.peer);
    const timeoutMs = this.#timeoutOf(call);
    connection.forwardMetadata(call.metadata);
    connection.forward({ scope: "arrival", kind: "call", id, payload, connectionId: connection.id, route, timeoutMs });
  }

  /**
   * Returns the milliseconds until a call's deadline, or `noTimeout`. The deadline itself is not sent: each thread has
   * its own clock.
   */
  #timeoutOf({ deadlineMs }: ServerCall): number {
    if (deadlineMs === undefined) return noTimeout;

    const leftMs = Math.ceil(deadlineMs - this.#clock.nowMs());
    return Math.min(Math.max(leftMs, 0), int32Max);
  }

  #onExchange(exchange: HttpExchange): void {
    const id = this.#nextId();
    this.#byId.set(id, new ForwardedExchange(this.#channel, { id, exchange }));
    exchange.onCancel(() => {
      if (this.#byId.delete(id)) this.#channel.send({ scope: "request", kind: "cancel", id, code: GrpcCode.cancelled });
    });

    const { head, body, peer } = exchange;
    const connection = this.#connectionOf(peer);
    const payload = body === "too large" ? noBytes : body;
    const flags = { isTooLarge: Number(body === "too large"), hasMore: Number(exchange.read !== undefined) };
    connection.forward({ scope: "http2", kind: "head", id: connection.id, head });
    connection.forward({ scope: "arrival", kind: "exchange", id, payload, connectionId: connection.id, ...flags });
  }

  /** Called once for every gRPC call, however it ends. */
  #onHandled(call: HandledCall, { path, code }: { path: string; code: number }): void {
    const forwarded = this.#byCall.get(call);
    if (forwarded === undefined) return this.#reportRejected(call, { path, code });

    const { id } = forwarded;
    this.#byCall.delete(call);
    this.#byId.delete(id);
    if (forwarded instanceof ForwardedUnary) {
      this.#inPieces.delete(forwarded);
      forwarded.release();
    }

    const isCancelled = !forwarded.isAnswered && code !== GrpcCode.ok;
    if (isCancelled) this.#channel.send({ scope: "request", kind: "cancel", id, code });
  }

  /** Reports a call that never reached its handler, so that the main thread's metrics count it. */
  #reportRejected(call: HandledCall, { path, code }: { path: string; code: number }): void {
    const connection = this.#connectionOf(call.peer);
    const route = this.#settings.routes.findIndex((one) => one.path === path);

    connection.forwardMetadata(call.metadata);
    connection.forward({ scope: "arrival", kind: "rejected", id: 0, connectionId: connection.id, route, code });
  }

  #connectionOf(peer: PeerInfo): ForwardingConnection {
    const connection = this.#connections.get(peer);
    assert(connection !== undefined, "a request came from an unknown connection");
    return connection;
  }

  #nextId(): number {
    this.#lastId = nextFreeId(this.#lastId, this.#byId);
    return this.#lastId;
  }

  #onTraffic(receivedBytes: number, sentBytes: number): void {
    this.#unreported.receivedBytes += receivedBytes;
    this.#unreported.sentBytes += sentBytes;
    this.#uncollectedBytes += receivedBytes + sentBytes;
    this.#checkLater();
  }

  /**
   * Runs a young-generation garbage collection once enough traffic has passed since the last one. V8 by itself would
   * let more garbage accumulate than a small memory limit allows.
   */
  #collectIfDue(): void {
    if (this.#uncollectedBytes < this.#settings.budgets.connectionBytes / 4 / this.#shared.threadCount) return;

    this.#uncollectedBytes = 0;
    collectGarbage("young");
  }

  #checkLater(): void {
    if (this.#isCheckScheduled) return;

    this.#isCheckScheduled = true;
    this.#clock.setTimer(checkAfter.ms, () => {
      this.#isCheckScheduled = false;
      this.#check();
    });
  }

  /** Enforces the budget for buffers, and reports the traffic since the last check. */
  #check(): void {
    const shedCount = this.#shed();
    this.#channel.send({ scope: "thread", kind: "report", id: 0, ...this.#unreported, shedCount });

    this.#unreported = { receivedBytes: 0, sentBytes: 0 };
    this.#uncheckedBytes = 0;
  }

  /**
   * Resets streams of this thread that buffer too much, by the rule in `features/limits/memory-guard.ts`. Returns the
   * number of streams that were reset.
   */
  #shed(): number {
    const { budgets, slot } = this.#settings;
    const shared = this.#shared;
    if (!Number.isFinite(budgets.connectionBytes)) return 0;

    let heldBytes = this.#grpc.heldBytes;
    for (const unary of this.#inPieces) heldBytes += unary.waitingBytes;
    shared.setHeldBytes(slot, heldBytes);
    if (heldBytes > 0) this.#checkLater();

    // A thread may use an equal share of the budget, or all that the other threads leave unused, whichever is more.
    const othersBytes = shared.heldBytesExcept(slot);
    const shareOf = (totalBytes: number) => Math.max(totalBytes - othersBytes, totalBytes / shared.threadCount);
    const tightBytes = shareOf(budgets.connectionBytes / (shared.isUnderPressure ? 4 : 1));
    if (heldBytes <= tightBytes) return 0;

    // The gRPC server chooses which streams to reset by the size of their queues, so hand it the waiting pieces first.
    for (const unary of [...this.#inPieces]) unary.resume({ isForced: true });
    return this.#grpc.shed(shareOf(budgets.connectionBytes)) + this.#grpc.shed(tightBytes, { sparesUploads: true });
  }
}
