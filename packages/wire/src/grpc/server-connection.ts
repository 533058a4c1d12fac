/**
 * One client connection of a gRPC server. Creates calls from request headers, and passes non-gRPC requests to the HTTP
 * service, if any. The parsed header block and its route are cached in the block's `memo`, so a repeated request is not
 * parsed again.
 */
import type { HeaderBlock } from "../hpack/index.ts";
import { HttpCall, type HttpHead, type HttpService, readHttpHead } from "../http/index.ts";
import {
  type ConnectionOptions,
  type ConnectionRole,
  ErrorCode,
  Http2Connection,
  type Http2Stream,
} from "../http2/index.ts";
import type { StreamCall, UnaryCall } from "./calls.ts";
import type { MessageCodec } from "./compression.ts";
import type { MessageIntake } from "./message-receiver.ts";
import type { WireObserver } from "./observer.ts";
import { RefusedCall } from "./refused-call.ts";
import { ReplyWriter } from "./reply-writer.ts";
import { type Refusal, type RequestFields, readRequest, unknownEncoding, unknownPath } from "./request-head.ts";
import { GrpcStreamCall } from "./stream-call.ts";
import { GrpcUnaryCall } from "./unary-call.ts";

/** A registered method: its kind and its handler. */
export type Route =
  | { readonly kind: "unary"; readonly handler: (call: UnaryCall) => void }
  | { readonly kind: "stream"; readonly handler: (call: StreamCall) => void };

/** The routes, codecs and observer that all connections of a `GrpcServer` share. */
export interface ServerShared {
  readonly routes: ReadonlyMap<string, Route>;
  readonly services: ReadonlySet<string>;
  readonly codecs: readonly MessageCodec[];
  readonly observer: WireObserver;
  onConnectionClosed(connection: GrpcServerConnection): void;
}

/** Options and dependencies of one server connection. */
export interface ServerConnectionOptions extends ConnectionOptions {
  /** Serves non-gRPC requests. Without it they are rejected as grpc-go rejects them. */
  readonly http: HttpService | undefined;
}

/** A parsed header block: a routed gRPC call, a plain HTTP request, or a rejection. */
interface Request {
  /** The HTTP method, target and headers. Set only for a non-gRPC request on a connection that has an HTTP service. */
  readonly httpHead?: HttpHead | undefined;
  readonly head: RequestFields | undefined;
  readonly route: Route | undefined;
  readonly refusal: Refusal | undefined;
}

/** The server side of one gRPC connection. It creates a call for each new stream. */
export class GrpcServerConnection implements ConnectionRole, MessageIntake {
  readonly isServer = true;
  readonly connection: Http2Connection;
  readonly writer: ReplyWriter;
  readonly observer: WireObserver;
  readonly codecs: readonly MessageCodec[];
  readonly messageSizeMax: number;
  readonly #shared: ServerShared;
  readonly #http: HttpService | undefined;

  constructor(shared: ServerShared, options: ServerConnectionOptions) {
    this.#shared = shared;
    this.#http = options.http;
    this.observer = shared.observer;
    this.codecs = shared.codecs;
    this.messageSizeMax = options.limits.messageSizeMax;
    this.connection = new Http2Connection(this, options);
    // Disable the ping policy for TLS connections on a port shared with HTTP, because Go etcd serves those with
    // net/http, which has no such policy.
    this.connection.inbound.pings.isLifted = options.http !== undefined && options.stream.peer.tls !== undefined;
    this.writer = new ReplyWriter(this.connection);
  }

  openStream(id: number, block: HeaderBlock): Http2Stream | undefined {
    if (block.memo === undefined) block.memo = this.#read(block);
    const request = block.memo as Request;
    if (request.route === undefined || request.head === undefined) return this.#refuse(id, block, request);
    const call = this.#open(id, request.head, request.route);
    if (request.head.contentLength >= 0) call.expectedBytes = request.head.contentLength;
    return call;
  }

  #open(id: number, head: RequestFields, route: Route): Http2Stream {
    this.observer.onCallStarted(head.path, head.metadata);
    if (route.kind === "unary") {
      const call = new GrpcUnaryCall(this, id, { head, handler: route.handler });
      this.#adopt(call, head.timeoutMs);
      return call;
    }
    const call = new GrpcStreamCall(this, id, head);
    this.#adopt(call, head.timeoutMs);
    route.handler(call);
    return call;
  }

  #adopt(call: Http2Stream, timeoutMs: number): void {
    const { connection } = this;
    connection.streams.add(call);
    if (timeoutMs < 0) return;
    call.expiresMs = Math.ceil(connection.nowMs + timeoutMs);
    connection.guard.wakeAt(call.expiresMs);
  }

  #read(block: HeaderBlock): Request {
    const head = readRequest(block);
    if (head === undefined || block.isTooLarge) return { head, route: undefined, refusal: undefined };
    if (!head.isGrpc && this.#http !== undefined)
      return { head, route: undefined, refusal: undefined, httpHead: readHttpHead(block) };
    if (head.refusal !== undefined) return { head, route: undefined, refusal: head.refusal };
    const route = this.#shared.routes.get(head.path);
    if (route === undefined) {
      return { head, route, refusal: unknownPath(head.path, (service) => this.#shared.services.has(service)) };
    }
    const refusal = unknownEncoding(head.encoding, this.codecs);
    return { head, route: refusal === undefined ? route : undefined, refusal };
  }

  #refuse(id: number, block: HeaderBlock, request: Request): Http2Stream | undefined {
    const { connection } = this;
    if (request.httpHead !== undefined) return this.#openHttp(id, request.httpHead, request.head!.contentLength);
    if (block.isTooLarge || request.refusal === undefined) {
      connection.inbound.refuse(id, block.isTooLarge ? ErrorCode.frameSizeError : ErrorCode.protocolError);
      return undefined;
    }
    const { httpStatus, ...status } = request.refusal;
    const stream = new RefusedCall(connection, id);
    connection.streams.add(stream);
    this.writer.trailersOnly(id, status, httpStatus);
    connection.hasSent(true);
    connection.finishLocal(stream);
    return stream;
  }

  #openHttp(id: number, head: HttpHead, contentLength: number): Http2Stream {
    const call = new HttpCall(this.connection, id, { head, service: this.#http! });
    call.expectedBytes = contentLength;
    this.connection.streams.add(call);
    this.connection.inbound.pings.isLifted = true;
    call.expectBody();
    return call;
  }

  onCapacity(): void {}

  onGoAway(): void {}

  onClosed(): void {
    this.#shared.onConnectionClosed(this);
  }

  onTraffic(receivedBytes: number, sentBytes: number): void {
    this.observer.onTraffic(receivedBytes, sentBytes);
  }
}
