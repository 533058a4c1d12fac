/** Runs on the main thread. Turns the request records from one I/O thread into calls of the server's handlers. */
import {
  GrpcCode,
  type HttpHead,
  type HttpService,
  type Metadata,
  type PeerInfo,
  type Route,
  type WireObserver,
} from "@etcd-ts/wire";
import { assert } from "../../../lib/assert.ts";
import type { Clock } from "../../../ports/index.ts";
import { kept } from "../channel/payloads.ts";
import { type MainChannel, noTimeout, type ToMain } from "../protocol.ts";
import { RemoteExchange } from "./remote-exchange.ts";
import type { CallHead, RemoteRequest, RequestOwner } from "./remote-request.ts";
import { RemoteStreamCall } from "./remote-stream-call.ts";
import { RemoteUnaryCall } from "./remote-unary-call.ts";

/** A registered gRPC method with its path. Records refer to it by its index in the list of routes. */
export type NamedRoute = Route & { readonly path: string };

/** The server that handles the requests. */
export interface RequestHandlers {
  readonly routes: readonly NamedRoute[];
  readonly observer: WireObserver;
  readonly clock: Clock;
}

/** The state of an HTTP/2 connection that its next request depends on. */
export interface Http2State {
  readonly peer: PeerInfo;
  /** The handler of requests other than gRPC. Undefined if the connection serves only gRPC. */
  readonly http: HttpService | undefined;
  metadata: Metadata;
  nextHead: HttpHead | undefined;
}

type Arrival<Kind extends ToMain<"arrival">["kind"]> = Extract<ToMain<"arrival">, { kind: Kind }>;

/** On the main thread, tracks the in-flight requests of one I/O thread. */
export class RemoteRequests implements RequestOwner {
  readonly channel: MainChannel;
  readonly observer: WireObserver;
  readonly requests = new Map<number, RemoteRequest>();
  readonly #handlers: RequestHandlers;

  constructor(channel: MainChannel, handlers: RequestHandlers) {
    this.channel = channel;
    this.observer = handlers.observer;
    this.#handlers = handlers;
  }

  /**
   * Handles the first record of a request: passes the request to its handler, or only counts it if the thread has
   * rejected it.
   */
  onArrival(record: ToMain<"arrival">, connection: Http2State): void {
    switch (record.kind) {
      case "call":
        return this.#onCall(record, connection);
      case "rejected":
        return this.#onRejected(record, connection);
      case "exchange":
        return this.#onExchange(record, connection);
    }
  }

  /** Passes a record to its request. Ignores it if the handler has ended that request meanwhile. */
  onRecord(record: ToMain<"request" | "stream" | "kvs">): void {
    const request = this.requests.get(record.id);
    if (request === undefined) return;

    switch (record.scope) {
      case "request":
        return request.onRecord(record);
      case "stream":
        assert(
          request instanceof RemoteStreamCall || request instanceof RemoteExchange,
          "a record for a stream names a unary call",
        );
        return request.onStreamRecord(record);
      case "kvs":
        assert(request instanceof RemoteUnaryCall, "a record for a unary call names another request");
        return request.onKvsSize(record);
    }
  }

  cancelAll(): void {
    for (const request of this.requests.values()) request.cancel(GrpcCode.cancelled);
  }

  #onCall(record: Arrival<"call">, { peer, metadata }: Http2State): void {
    const route = this.#routeAt(record.route);
    const { path } = route;
    const startedMs = this.#handlers.clock.nowMs();
    const deadlineMs = record.timeoutMs === noTimeout ? undefined : Math.ceil(startedMs + record.timeoutMs);
    const head: CallHead = { id: record.id, path, metadata, peer, startedMs, deadlineMs };

    this.observer.onCallStarted(path, metadata);
    if (route.kind === "stream") return route.handler(new RemoteStreamCall(this, head));

    this.observer.onMessageReceived(path);
    route.handler(new RemoteUnaryCall(this, { head, payload: record.payload }));
  }

  #onRejected({ route, code }: Arrival<"rejected">, { peer, metadata }: Http2State): void {
    const { path } = this.#routeAt(route);
    const startedMs = this.#handlers.clock.nowMs();

    this.observer.onCallStarted(path, metadata);
    this.observer.onCallHandled(path, code, { peer, metadata, startedMs, message: new Uint8Array(0), answerBytes: 0 });
  }

  #onExchange({ id, payload, isTooLarge, hasMore }: Arrival<"exchange">, connection: Http2State): void {
    const { peer, http, nextHead: head } = connection;
    assert(head !== undefined, "an exchange arrived without its head");
    connection.nextHead = undefined;

    const body = isTooLarge === 1 ? "too large" : kept(payload);
    const exchange = new RemoteExchange(this, { id, peer, head, body, hasMore: hasMore === 1 });
    if (http === undefined) exchange.refuse();
    else http.serve(exchange);
  }

  #routeAt(index: number): NamedRoute {
    const route = this.#handlers.routes[index];
    assert(route !== undefined, "a thread named a route that it was not given");
    return route;
  }
}
