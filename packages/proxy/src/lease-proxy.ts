/**
 * The Lease service of the proxy. Keep-alives of all clients with the same token share one stream to the cluster; a
 * refused keep-alive fails only the client that sent it.
 */
import { type EtcdClient, EtcdError, type MessageStream } from "@etcd-ts/client";
import { grpcCodes, type LeaseKeepAliveRequest, type LeaseKeepAliveResponse, services } from "@etcd-ts/proto";
import type { StreamCall, WireClock } from "@etcd-ts/wire";
import { type ForwardParts, statusOf, translateUnary } from "./forward.ts";
import type { Identity } from "./identities.ts";
import type { Namespace } from "./namespace.ts";

const { Lease } = services;
const retryMs = 100;
/** Number of consecutive connection failures after which the waiting clients get the error. */
const attemptCountMax = 50;
/** Maximum number of one client's keep-alives that await a response. Beyond it, reading from the client pauses. */
const pendingCountMax = 1_000;

/** Serves the methods of the Lease service that are not forwarded unchanged. */
export class LeaseProxy {
  readonly #parts: ForwardParts;
  readonly #renewers = new WeakMap<Identity, Renewer>();

  constructor(parts: ForwardParts & { readonly namespace: Namespace }) {
    this.#parts = parts;
    const { server, namespace } = parts;
    translateUnary(parts, {
      method: Lease.LeaseTimeToLive,
      inward: (response) => {
        const keys = response.keys.filter((key) => namespace.contains(key)).map((key) => namespace.ownKeyOf(key));
        return { ...response, keys };
      },
    });
    server.stream(Lease.LeaseKeepAlive.path, (call) => this.#keepAlive(call));
  }

  #keepAlive(call: StreamCall): void {
    const { identities, clock } = this.#parts;
    const identity = identities.of(call.metadata);
    const renewer = this.#renewers.get(identity) ?? new Renewer(identity.client, clock);
    this.#renewers.set(identity, renewer);
    let pendingCount = 0;
    let isHalfClosed = false;

    const end = (error?: unknown): void => {
      renewer.leave(listener);
      call.end(error === undefined ? undefined : statusOf(error));
    };

    const listener: Listener = (result) => {
      if (result instanceof EtcdError) return end(result);
      call.send(Lease.LeaseKeepAlive.response.encode(result));
      if (--pendingCount === 0 && isHalfClosed) end();
      else if (pendingCount === pendingCountMax - 1) call.resumeReading();
    };

    renewer.join(listener);
    call.limitStalls();
    call.onMessage((message) => {
      try {
        renewer.renew(Lease.LeaseKeepAlive.request.decode(message).id, listener);
        if (++pendingCount >= pendingCountMax) call.pauseReading();
      } catch (error) {
        end(error);
      }
    });
    call.onCancel(() => renewer.leave(listener));

    // Some clients send one request and half-close at once, and still expect the response.
    call.onHalfClose(() => {
      isHalfClosed = true;
      if (pendingCount === 0) end();
    });
  }
}

/** Receives the responses to one client's keep-alives in order, or the error that ends its stream. */
type Listener = (result: LeaseKeepAliveResponse | EtcdError) => void;

type Stream = MessageStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>;

/**
 * The LeaseKeepAlive stream to the cluster for one token, which is open while that token has clients. A member responds
 * in the order of the requests.
 */
class Renewer {
  readonly #client: EtcdClient;
  readonly #clock: WireClock;
  readonly #listeners = new Set<Listener>();
  /** The keepalive requests that still await a response, oldest first. */
  readonly #pending = new Set<{ readonly id: bigint; readonly listener: Listener }>();
  #stream: Stream | undefined;
  #timer: { cancel(): void } | undefined;
  #failureCount = 0;

  constructor(client: EtcdClient, clock: WireClock) {
    this.#client = client;
    this.#clock = clock;
  }

  join(listener: Listener): void {
    this.#listeners.add(listener);
  }

  leave(listener: Listener): void {
    this.#listeners.delete(listener);
    if (this.#listeners.size > 0) return;
    this.#pending.clear();
    this.#stream?.cancel();
    this.#stream = undefined;
  }

  renew(id: bigint, listener: Listener): void {
    this.#pending.add({ id, listener });
    if (this.#stream !== undefined) void this.#stream.send({ id });
    else if (this.#timer === undefined) this.#open();
  }

  /** Reopens the stream, and resends the pending renewals of connected clients. A duplicate renewal is harmless. */
  #open(): void {
    this.#timer = undefined;
    for (const request of this.#pending) if (!this.#listeners.has(request.listener)) this.#pending.delete(request);
    if (this.#pending.size === 0 || this.#client.isClosed) return;
    const stream = this.#client.stream(Lease.LeaseKeepAlive);
    this.#stream = stream;
    for (const { id } of this.#pending) void stream.send({ id });
    void this.#read(stream);
  }

  async #read(stream: Stream): Promise<void> {
    let error = new EtcdError({ grpc: grpcCodes.unavailable, text: "the member closed the keep-alive stream" });
    try {
      for await (const response of stream) {
        this.#failureCount = 0;
        if (this.#stream === stream) this.#settleOldest(response);
      }
    } catch (cause) {
      if (cause instanceof EtcdError) error = cause;
    }

    if (this.#stream !== stream) return;
    this.#stream = undefined;

    if (error.grpc !== grpcCodes.unavailable) {
      this.#settleOldest(error);
      return this.#open();
    }

    if (++this.#failureCount < attemptCountMax) this.#timer = this.#clock.setTimer(retryMs, () => this.#open());
    else {
      this.#failureCount = 0;
      while (this.#pending.size > 0) this.#settleOldest(error);
    }
  }

  #settleOldest(result: LeaseKeepAliveResponse | EtcdError): void {
    const [oldest] = this.#pending;
    if (oldest === undefined) return;
    this.#pending.delete(oldest);
    if (this.#listeners.has(oldest.listener)) oldest.listener(result);
  }
}
