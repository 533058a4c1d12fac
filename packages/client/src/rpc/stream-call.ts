/**
 * A streaming call as the parts of the client use it: typed messages, told by callbacks, in order. What is sent before a member was
 * found waits. It ends exactly once, and is not made again: only its user knows how far it had come.
 *
 * When a member refuses the stream's token, the next call or stream logs in again first.
 */
import { grpcCodes, type MethodInfo, services, type WatchResponse } from "@etcd-ts/proto";
import type { ClientStream } from "@etcd-ts/wire";
import type { CallOptions } from "./call-options.ts";
import type { Connection } from "./connection.ts";
import { EtcdError } from "./etcd-error.ts";
import type { MemberLink } from "./member-link.ts";
import { isMovable, isStaleToken } from "./retry-rules.ts";
import { type CallContext, cancelled, errorOf } from "./unary-call.ts";
import { errorOfCancel } from "./watch-cancel.ts";

/** Hears what comes on a stream; `onEnd` comes exactly once and last, without an error when the member ended it well. */
export interface StreamListener<Response> {
  onMessage(response: Response): void;
  onEnd(error: EtcdError | undefined): void;
  /** There is room again after `send` answered false. */
  onWritable?(): void;
}

/** A stream to be opened. */
export interface StreamRequest<Request, Response> {
  readonly method: MethodInfo<Request, Response>;
  readonly options: CallOptions;
  /** The one member to ask; default: any. */
  readonly only: Connection | undefined;
  readonly listener: StreamListener<Response>;
}

/** Carries messages in both directions until either side ends it. */
export class StreamCall<Request, Response> {
  readonly #context: CallContext;
  readonly #request: StreamRequest<Request, Response>;
  readonly #early: Uint8Array[] = [];
  #stream: ClientStream | undefined;
  #connection: Connection | undefined;
  /** The link of the stream, if there is another member to fail over to. */
  #monitored: MemberLink | undefined;
  /** The token that the member was shown. */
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
  }

  /** The endpoint of the member at the other end, once there is one. */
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

  /** Sends a message; false: too much waits, go on at `onWritable`. */
  send(request: Partial<Request>): boolean {
    const { request: type } = this.#request.method;
    const message = type.encode(type.create(request));
    if (this.#isEnded) return true;
    this.#monitored?.expectResponse();
    if (this.#stream !== undefined) return this.#stream.send(message);
    this.#early.push(message);
    return true;
  }

  /** Sends nothing more; answers still come. */
  finish(): void {
    this.#isFinished = true;
    this.#stream?.halfClose();
  }

  /** Takes no messages for now. */
  pause(): void {
    this.#isPaused = true;
    this.#stream?.pauseReading();
  }

  /** Takes messages again after `pause`. */
  resume(): void {
    this.#isPaused = false;
    this.#stream?.resumeReading();
  }

  /** Gives the stream up; its listener hears the error. */
  cancel(error: EtcdError): void {
    this.#end(error);
    this.#stream?.cancel();
  }

  /** Gives the stream up because the member does not answer: new calls go elsewhere, or to the same member on another connection. */
  leave(error: EtcdError): void {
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
          if (error.grpc === grpcCodes.unavailable || error.code === "notSupportedForLearner") pool.avoid(connection);
          this.#end(error);
        },
      },
    );
    this.#stream = stream;
    if (only === undefined && pool.size > 1) {
      this.#monitored = client;
      client.expectResponse();
      if (isMovable(method.path)) client.movable.add(this.#onMove);
    }
    if (this.#isPaused) stream.pauseReading();
    for (const message of this.#early.splice(0)) stream.send(message);
    if (this.#isFinished) stream.halfClose();
  }

  #receive(message: Uint8Array): void {
    if (this.#isEnded) return;
    let response: Response;
    try {
      response = this.#request.method.response.decode(message);
    } catch (cause) {
      return this.cancel(new EtcdError({ grpc: grpcCodes.internal, text: "the answer cannot be decoded" }, { cause }));
    }
    if (this.#request.method.path === services.Watch.Watch.path) this.#checkCancel(response as WatchResponse);
    this.#request.listener.onMessage(response);
  }

  /** A member refuses a watch in a response, and leaves the stream open. */
  #checkCancel(response: WatchResponse): void {
    if (response.canceled && isStaleToken(errorOfCancel(response))) this.#context.credentials.expire(this.#token);
  }

  #end(error: EtcdError | undefined): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    if (error !== undefined && isStaleToken(error)) this.#context.credentials.expire(this.#token);
    this.#monitored?.movable.delete(this.#onMove);
    this.#context.underWay.delete(this);
    this.#request.options.signal?.removeEventListener("abort", this.#onAbort);
    this.#request.listener.onEnd(error);
  }
}
