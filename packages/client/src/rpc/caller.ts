/**
 * Sends unary and streaming calls to a cluster: selects a member, attaches the auth token, and fails over where that is
 * safe.
 */
import { grpcCodes, type MethodInfo, methodRulesOf, services } from "@etcd-ts/proto";
import type { WireClock } from "@etcd-ts/wire";
import type { Warnings } from "../arguments/index.ts";
import type { ClientPorts, Target } from "../ports/index.ts";
import { type CallOptions, checkCallOptions } from "./call-options.ts";
import type { Connection, ConnectionSettings } from "./connection.ts";
import { ConnectionPool } from "./connection-pool.ts";
import { Credentials, type Identity } from "./credentials.ts";
import { EtcdError, throwAtCaller } from "./etcd-error.ts";
import type { HistoryPoint } from "./history-point.ts";
import { MessageStream } from "./message-stream.ts";
import { parseEndpoint } from "./parse-endpoint.ts";
import { StreamCall, type StreamListener } from "./stream-call.ts";
import { type OpenTelemetry, traced } from "./tracing.ts";
import { type CallContext, UnaryCall } from "./unary-call.ts";
import { WriteWithId } from "./write-with-id.ts";

/** Timeout of the calls that `close` sends, so that an unreachable cluster does not delay a shutdown for long. */
export const lastCallTimeoutMs = 2_000;

/** The settings of a caller, with defaults applied. */
export interface CallerOptions extends ConnectionSettings {
  readonly endpoints: readonly string[];
  /** Whether endpoints without a scheme are reached over TLS. */
  readonly isSecure: boolean;
  readonly identity: Identity | undefined;
  /** How long a call without a deadline is retried while no member is available. */
  readonly retryTimeoutMs: number;
  /** Whether writes carry request IDs where the cluster honours them. */
  readonly requestIds: boolean;
  readonly warnings: Warnings;
  readonly openTelemetry?: OpenTelemetry | undefined;
}

/** Sends calls to one cluster. All components of a client share one caller. */
export class Caller {
  readonly ports: ClientPorts;
  readonly warnings: Warnings;
  readonly #options: CallerOptions;
  readonly #context: CallContext;
  readonly #ownsPool: boolean;
  readonly #closeListeners = new Set<(error: EtcdError) => void>();
  #isClosed = false;
  #closed: Promise<void> = Promise.resolve();

  /**
   * Creates a caller. If `shared` is given, it uses that connection pool, which stays open when this caller is closed.
   */
  constructor(options: CallerOptions, ports: ClientPorts, shared?: ConnectionPool) {
    this.ports = ports;
    this.warnings = options.warnings;
    this.#options = options;
    this.#ownsPool = shared === undefined;

    const targets = options.endpoints.map((endpoint) => this.#targetOf(endpoint));
    const pool = shared ?? new ConnectionPool(targets, { ports, settings: options });
    const credentials = this.#credentialsOf(options.identity, pool);
    const { clock, random } = ports;
    const { retryTimeoutMs, keepaliveTimeoutMs } = options;
    const underWay: CallContext["underWay"] = new Set();
    this.#context = { clock, random, pool, credentials, retryTimeoutMs, keepaliveTimeoutMs, underWay };
  }

  /** Returns a caller with other credentials that shares this caller's connections. */
  as(identity: Identity | undefined): Caller {
    return new Caller({ ...this.#options, identity }, this.ports, this.#context.pool);
  }

  /** Sets the login for `CallContext.spareCredentials`. It is used only while `isAllowed` returns true. */
  setSpareLogin(identity: Identity, isAllowed: () => boolean): void {
    const credentials = this.#credentialsOf(identity, this.#context.pool);
    this.#context.spareCredentials = () => (isAllowed() ? credentials : undefined);
  }

  /** Whether `close` has been called. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether the caller has a password, and so can replace an expired token. */
  get hasPassword(): boolean {
    return this.#context.credentials.hasPassword;
  }

  /** How long a call without a deadline is retried while no member is available. */
  get retryTimeoutMs(): number {
    return this.#options.retryTimeoutMs;
  }

  /** The cluster id and revision of the latest response. Responses to calls with the `endpoint` option are ignored. */
  get lastSeen(): HistoryPoint {
    return this.#context.pool.lastSeen;
  }

  /** The current endpoints, with the preferred one first. */
  get endpoints(): string[] {
    return this.#context.pool.urls;
  }

  /** Replaces the endpoints. Calls in flight are not affected. */
  set endpoints(endpoints: readonly string[]) {
    if (endpoints.length === 0) throw new RangeError("a client needs an endpoint");
    this.#context.pool.retarget(endpoints.map((endpoint) => this.#targetOf(endpoint)));
  }

  /** Calls a unary method; rejects with an EtcdError. `UnaryRequest` describes `onSend`. */
  call<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Partial<Request>,
    given?: CallOptions,
    onSend?: () => void,
  ): Promise<Response> {
    const { openTelemetry } = this.#options;
    if (openTelemetry === undefined) return this.#call(method, request, given, onSend);

    return traced(openTelemetry, method.path, (context) => {
      const options = checkCallOptions(given);
      return this.#call(method, request, { ...options, metadata: { ...context, ...options.metadata } }, onSend);
    });
  }

  #call<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Partial<Request>,
    given: CallOptions | undefined,
    onSend: (() => void) | undefined,
  ): Promise<Response> {
    return new Promise<Response>((resolve, reject) => {
      if (this.#isClosed) return reject(closedError());
      const options = checkCallOptions(given);
      const message = method.request.encode(method.request.create(request));
      const only = this.#only(options);
      const call = { method, message, options, only, resolve, reject, onSend };

      const { randomId } = this.ports;
      const hasRequestId = this.#options.requestIds && only === undefined && methodRulesOf(method.path).takesRequestId;
      if (hasRequestId && randomId !== undefined) new WriteWithId(this.#context, call, randomId).start();
      else new UnaryCall(this.#context, call).start();
    }).catch(throwAtCaller);
  }

  /**
   * Sends a final call while the client is closing, from an `onClose` callback. The connections stay open until the
   * call has ended. Its outcome is ignored.
   */
  callLast<Request, Response>(method: MethodInfo<Request, Response>, request: Partial<Request>): void {
    const { clock, pool } = this.#context;
    const message = method.request.encode(method.request.create(request));
    const options = { timeoutMs: lastCallTimeoutMs };
    const ended = new Promise<void>((resolve) => {
      const end = (): void => {
        pool.lastCalls.delete(ended);
        resolve();
      };
      // Start the call only after `close` has cancelled the calls in flight, because they may include a login that this
      // call would share.
      clock.endOfTurn(() =>
        new UnaryCall(this.#context, { method, message, options, only: undefined, resolve: end, reject: end }).start(),
      );
    });
    pool.lastCalls.add(ended);
  }

  /** Calls a unary method after `close`, over a connection of its own that ends with the call. */
  async callAfterClose<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Partial<Request>,
  ): Promise<Response> {
    const caller = new Caller({ ...this.#options, endpoints: this.endpoints }, this.ports);
    try {
      return await caller.call(method, request, { timeoutMs: lastCallTimeoutMs });
    } finally {
      void caller.close();
    }
  }

  /** Opens a streaming call that delivers its responses to a listener. */
  open<Request, Response>(
    method: MethodInfo<Request, Response>,
    listener: StreamListener<Response>,
    given?: CallOptions,
  ): StreamCall<Request, Response> {
    if (this.#isClosed) throw closedError();
    const options = checkCallOptions(given);
    const call = new StreamCall(this.#context, { method, options, only: this.#only(options), listener });
    call.start();
    return call;
  }

  /** Opens a streaming call whose responses are read as an async iterator. */
  stream<Request, Response>(
    method: MethodInfo<Request, Response>,
    options: CallOptions = {},
  ): MessageStream<Request, Response> {
    return new MessageStream((listener) => this.open(method, listener, options));
  }

  /**
   * Registers a callback that runs on `close`, before in-flight calls are cancelled. Returns a function that removes
   * it.
   */
  onClose(run: (error: EtcdError) => void): () => void {
    this.#closeListeners.add(run);
    return () => this.#closeListeners.delete(run);
  }

  /** Resolves after `delayMs`, or rejects if the signal aborts first. */
  pause(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
    return pause(this.ports.clock, { delayMs, signal });
  }

  /**
   * Fails all in-flight calls with `canceled`. Resolves when the calls of `callLast` have ended and the connections are
   * closed. Connections that belong to another caller stay open.
   */
  close(): Promise<void> {
    if (this.#isClosed) return this.#closed;

    this.#isClosed = true;
    for (const run of this.#closeListeners) run(closedError());
    for (const call of [...this.#context.underWay]) call.cancel(closedError());

    const { pool, underWay } = this.#context;

    const finish = (): void => {
      // Cancel the remaining calls: one of `pool.lastCalls` may have timed out and left a login request in flight.
      for (const call of [...underWay]) call.cancel(closedError());
      if (this.#ownsPool) pool.close();
    };

    if (pool.lastCalls.size === 0) finish();
    else this.#closed = Promise.all(pool.lastCalls).then(finish);
    return this.#closed;
  }

  #credentialsOf(identity: Identity | undefined, pool: ConnectionPool): Credentials {
    return new Credentials(identity, { authenticate: (name, password) => this.#authenticate(name, password), pool });
  }

  #targetOf(endpoint: string): Target {
    const { isSecure } = this.#options;
    const target = parseEndpoint(endpoint, isSecure);

    if (isSecure && !target.isSecure) {
      const scheme = target.path === undefined ? "https" : "unixs";
      this.warnings.warn(`tls is ignored for ${endpoint}, so the connection is not encrypted: use ${scheme}://`);
    }
    return target;
  }

  #only({ endpoint }: CallOptions): Connection | undefined {
    if (endpoint === undefined) return undefined;
    return this.#context.pool.at(this.#targetOf(endpoint));
  }

  /**
   * Logs in and returns the new token. Returns undefined if authentication is disabled, so that a client with
   * credentials also works with a cluster that does not require them.
   */
  async #authenticate(name: string, password: string): Promise<string | undefined> {
    const context = { ...this.#context, credentials: this.#credentialsOf(undefined, this.#context.pool) };
    const method = services.Auth.Authenticate;
    const message = method.request.encode(method.request.create({ name, password }));
    try {
      const { token } = await new Promise<{ token: string }>((resolve, reject) => {
        new UnaryCall(context, { method, message, options: {}, only: undefined, resolve, reject }).start();
      });
      return token;
    } catch (error) {
      if (error instanceof EtcdError && error.code === "authNotEnabled") return undefined;
      throw error;
    }
  }
}

/** Returns the error of a call on a closed client. */
export function closedError(): EtcdError {
  return new EtcdError({ grpc: grpcCodes.canceled, text: "the client is closed" });
}

/** Resolves after `delayMs`, or rejects with `canceled` if the signal aborts first. */
function pause(
  clock: WireClock,
  { delayMs, signal }: { delayMs: number; signal?: AbortSignal | undefined },
): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      timer.cancel();
      reject(new EtcdError({ grpc: grpcCodes.canceled, text: "context canceled" }, { cause: signal?.reason }));
    };
    const timer = clock.setTimer(delayMs, () => {
      signal?.removeEventListener("abort", onAbort);
      resolve();
    });
    if (signal?.aborted === true) onAbort();
    else signal?.addEventListener("abort", onAbort);
  });
}
