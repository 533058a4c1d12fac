/**
 * A streaming call that delivers typed messages to callbacks, in order. Requests are buffered until a member is
 * connected. The call ends exactly once and is never retried, because only its owner knows where to resume.
 *
 * If a member rejects the stream's token, the next call or stream logs in again first.
 */
import { grpcCodes, type MethodInfo, services, type WatchResponse, wireErrors } from "@etcd-ts/proto";
import type { ClientStream } from "@etcd-ts/wire";
import type { CallOptions } from "./call-options.ts";
import type { Connection } from "./connection.ts";
import { EtcdError } from "./etcd-error.ts";
import type { LinkMonitor, MonitoredCall } from "./link-monitor.ts";
import { isMovable, isStaleToken } from "./retry-rules.ts";
import { type CallContext, cancelled, errorOf } from "./unary-call.ts";
import { errorOfCancel } from "./watch-cancel.ts";

/** Callbacks of a stream. `onEnd` is called exactly once and last, without an error if the status was OK. */
export interface StreamListener<Response> {
  onMessage(response: Response): void;
  onEnd(error: EtcdError | undefined): void;
  /** Called when the send buffer has room again after `send` returned false. */
  onWritable?(): void;
}

/** The method, options and listener of a streaming call. */
export interface StreamRequest<Request, Response> {
  readonly method: MethodInfo<Request, Response>;
  readonly options: CallOptions;
  /** The connection that the stream must use. If undefined, it may use any member. */
  readonly only: Connection | undefined;
  readonly listener: StreamListener<Response>;
}

/** A bidirectional gRPC stream that is open until either side ends it. */
export class StreamCall<Request, Response> {
  readonly #context: CallContext;
  readonly #request: StreamRequest<Request, Response>;
  readonly #early: Uint8Array[] = [];
  #stream: ClientStream | undefined;
  #connection: Connection | undefined;
  /** The monitor of the stream's link. Undefined if the stream cannot fail over. */
  #monitor: LinkMonitor | undefined;
  readonly #monitored: MonitoredCall;
  /** The number of requests minus that of responses. */
  #pendingCount = 0;
  /** The token that was sent when the stream was opened. */
  #token: string | undefined;
  #isFinished = false;
  #isPaused = false;
  #isEnded = false;
  readonly #onAbort = (): void => this.cancel(cancelled(this.#request.options.signal));
  readonly #onMove = (): void => {
    const status = { grpc: grpcCodes.unavailable, text: "the member does not respond" };
    this.cancel(new EtcdError(status, { endpoint: this.endpoint }));
  };

  constructor(context: CallContext, request: StreamRequest<Request, Response>) {
    this.#context = context;
    this.#request = request;

    // Only lease renewals get exactly one response each.
    const isOpenEnded = request.method.path !== services.Lease.LeaseKeepAlive.path;
    this.#monitored = { waitedSteps: undefined, isOpenEnded, sizeBytes: 0, move: this.#onMove };
  }

  /** The endpoint of the member that serves the stream; undefined until it is connected. */
  get endpoint(): string | undefined {
    return this.#connection?.target.url;
  }

  /** Finds a member and opens the stream there. */
  start(): void {
    const { signal } = this.#request.options;
    signal?.addEventListener("abort", this.#onAbort);
    this.#context.underWay.add(this);
    if (signal?.aborted === true) this.#context.clock.endOfTurn(this.#onAbort);
    else void this.#open();
  }

  /** Sends a request. Returns false if the send buffer is full: wait for `onWritable` before sending more. */
  send(request: Partial<Request>): boolean {
    const { request: type } = this.#request.method;
    const message = type.encode(type.create(request));
    if (this.#isEnded) return true;
    this.#pendingCount++;
    this.#monitor?.expect(this.#monitored);
    if (this.#stream !== undefined) return this.#stream.send(message);
    this.#early.push(message);
    return true;
  }

  /** Half-closes the stream: no more requests are sent, but responses still arrive. */
  finish(): void {
    this.#isFinished = true;
    this.#stream?.halfClose();
  }

  /** Stops reading responses, which applies backpressure to the member. */
  pause(): void {
    this.#isPaused = true;
    this.#stream?.pauseReading();
  }

  /** Resumes reading responses after `pause`. */
  resume(): void {
    this.#isPaused = false;
    this.#stream?.resumeReading();
  }

  /** Cancels the stream and passes the error to the listener's `onEnd`. */
  cancel(error: EtcdError): void {
    this.#end(error);
    this.#stream?.cancel();
  }

  /**
   * Cancels the stream because its member is unresponsive. New calls use another member, or a new connection to the
   * same one.
   */
  leave(error: EtcdError): void {
    this.#monitor?.check();
    if (this.#connection !== undefined) {
      this.#connection.retire();
      this.#context.pool.avoid(this.#connection);
    }
    this.cancel(error);
  }

  async #open(): Promise<void> {
    const { pool, credentials } = this.#context;
    try {
      if (credentials.needsToken) await credentials.renew(credentials.token);
      const connection = this.#request.only ?? pool.preferred ?? (await pool.find());
      await connection.open();
      if (!this.#isEnded) this.#begin(connection);
    } catch (error) {
      this.#end(error as EtcdError);
    }
  }

  #begin(connection: Connection): void {
    const { method, options, listener, only } = this.#request;
    const { pool, credentials } = this.#context;

    const { client, target } = connection;
    if (client === undefined) {
      const text = `connection error: lost ${target.url}`;
      return this.#end(new EtcdError({ grpc: grpcCodes.unavailable, text }, { endpoint: target.url }));
    }

    this.#connection = connection;
    this.#token = credentials.token;
    const metadata = credentials.metadataOf(options);
    const stream = client.stream(
      method.path,
      { timeoutMs: options.timeoutMs, metadata },
      {
        onMessage: (message) => this.#receive(message),
        onWritable: () => listener.onWritable?.(),
        onEnd: (end) => {
          if (end.code === grpcCodes.ok) return this.#end(undefined);
          const error = errorOf(end, target.url);
          const isSuspect = error.grpc === grpcCodes.unavailable || error.grpc === grpcCodes.deadlineExceeded;
          if (isSuspect || error.code === "notSupportedForLearner") pool.avoid(connection);
          this.#end(error);
        },
      },
    );
    this.#stream = stream;
    credentials.recheck(() => this.cancel(new EtcdError(wireErrors.invalidAuthToken, { endpoint: target.url })));

    if (only === undefined && pool.size > 1 && isMovable(method.path)) this.#monitor = client.monitor;
    if (this.#pendingCount > 0) this.#monitor?.expect(this.#monitored);

    if (this.#isPaused) stream.pauseReading();
    for (const message of this.#early.splice(0)) stream.send(message);
    if (this.#isFinished) stream.halfClose();
  }

  #receive(message: Uint8Array): void {
    if (this.#isEnded) return;

    const expectsMore = --this.#pendingCount > 0 && !this.#monitored.isOpenEnded;
    this.#monitored.waitedSteps = expectsMore ? 0 : undefined;

    let response: Response;
    try {
      response = this.#request.method.response.decode(message);
    } catch (cause) {
      return this.cancel(new EtcdError({ grpc: grpcCodes.internal, text: "the answer cannot be decoded" }, { cause }));
    }

    if (this.#request.only === undefined) this.#context.pool.observe(response);
    if (this.#request.method.path === services.Watch.Watch.path) this.#checkCancel(response as WatchResponse);
    this.#request.listener.onMessage(response);
  }

  /**
   * Expires the token if a watch response reports it as stale. A member rejects a watch in a response, and leaves the
   * stream open.
   */
  #checkCancel(response: WatchResponse): void {
    if (response.canceled && isStaleToken(errorOfCancel(response))) this.#context.credentials.expire(this.#token);
  }

  #end(error: EtcdError | undefined): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    if (error !== undefined && isStaleToken(error)) this.#context.credentials.expire(this.#token);
    this.#monitor?.remove(this.#monitored);
    this.#context.underWay.delete(this);
    this.#request.options.signal?.removeEventListener("abort", this.#onAbort);
    this.#request.listener.onEnd(error);
  }
}
