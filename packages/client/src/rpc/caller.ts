/**
 * Makes every kind of call to a cluster: chooses members, adds the token, goes on to the next member where that is safe.
 */
import { grpcCodes, type MethodInfo, services } from "@etcd-ts/proto";
import type { ClientPorts } from "../ports/index.ts";
import { type CallOptions, checkCallOptions } from "./call-options.ts";
import type { Connection, ConnectionSettings } from "./connection.ts";
import { ConnectionPool } from "./connection-pool.ts";
import { Credentials, type Identity } from "./credentials.ts";
import { EtcdError } from "./etcd-error.ts";
import { MessageStream } from "./message-stream.ts";
import { parseEndpoint } from "./parse-endpoint.ts";
import { pause } from "./pause.ts";
import { StreamCall, type StreamListener } from "./stream-call.ts";
import { type CallContext, UnaryCall } from "./unary-call.ts";

/** Settings of a caller, all of them given. */
export interface CallerOptions extends ConnectionSettings {
  readonly endpoints: readonly string[];
  /** Whether endpoints without a scheme are reached over TLS. */
  readonly isSecure: boolean;
  readonly identity: Identity | undefined;
  /** How long a call without a deadline goes on trying while no member is of use. */
  readonly retryTimeoutMs: number;
}

/** Makes calls to one cluster; the parts of a client share it. */
export class Caller {
  readonly ports: ClientPorts;
  readonly #options: CallerOptions;
  readonly #context: CallContext;
  readonly #ownsPool: boolean;
  readonly #closeListeners: ((error: EtcdError) => void)[] = [];
  #isClosed = false;

  /** With `shared`, the connections are another caller's, and stay open when this one is closed. */
  constructor(options: CallerOptions, ports: ClientPorts, shared?: ConnectionPool) {
    this.ports = ports;
    this.#options = options;
    this.#ownsPool = shared === undefined;
    const targets = options.endpoints.map((endpoint) => parseEndpoint(endpoint, options.isSecure));
    const pool = shared ?? new ConnectionPool(targets, { ports, settings: options });
    const credentials = new Credentials(options.identity, (name, password) => this.#authenticate(name, password));
    const { clock, random } = ports;
    this.#context = { clock, random, pool, credentials, retryTimeoutMs: options.retryTimeoutMs, underWay: new Set() };
  }

  /** Returns a caller that is somebody else to the cluster, on the connections of this one. */
  as(identity: Identity | undefined): Caller {
    return new Caller({ ...this.#options, identity }, this.ports, this.#context.pool);
  }

  /** Whether `close` was called already. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether a token that has expired is replaced by itself. */
  get hasPassword(): boolean {
    return this.#context.credentials.hasPassword;
  }

  /** Endpoints in use, the one that calls go to first. */
  get endpoints(): string[] {
    return this.#context.pool.urls;
  }

  /** Replaces the endpoints; calls to those that stay go on. */
  set endpoints(endpoints: readonly string[]) {
    if (endpoints.length === 0) throw new RangeError("a client needs an endpoint");
    this.#context.pool.retarget(endpoints.map((endpoint) => parseEndpoint(endpoint, this.#options.isSecure)));
  }

  /** Calls a unary method; rejects with an EtcdError. `onSend` is called before each attempt that reaches a member. */
  call<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Partial<Request>,
    given?: CallOptions,
    onSend?: () => void,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) return reject(closedError());
      const options = checkCallOptions(given);
      const message = method.request.encode(method.request.create(request));
      const only = this.#only(options);
      new UnaryCall(this.#context, { method, message, options, only, resolve, reject, onSend }).start();
    });
  }

  /** Opens a streaming method and tells its messages by callbacks. */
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

  /** Opens a streaming method whose answers are iterated over. */
  stream<Request, Response>(
    method: MethodInfo<Request, Response>,
    options: CallOptions = {},
  ): MessageStream<Request, Response> {
    return new MessageStream((listener) => this.open(method, listener, options));
  }

  /** Calls `run` when the client is closed, before its calls end. */
  onClose(run: (error: EtcdError) => void): void {
    this.#closeListeners.push(run);
  }

  /** Resolves after a while; rejects when the signal aborts before. */
  pause(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
    return pause(this.ports.clock, { delayMs, signal });
  }

  /** Ends all calls with `canceled` and drops the connections. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const run of this.#closeListeners) run(closedError());
    for (const call of [...this.#context.underWay]) call.cancel(closedError());
    if (this.#ownsPool) this.#context.pool.close();
  }

  #only({ endpoint }: CallOptions): Connection | undefined {
    if (endpoint === undefined) return undefined;
    return this.#context.pool.at(parseEndpoint(endpoint, this.#options.isSecure));
  }

  /** A cluster without users asks for no token, and a client that names one may talk to it all the same. */
  async #authenticate(name: string, password: string): Promise<string | undefined> {
    const context = { ...this.#context, credentials: new Credentials(undefined, () => Promise.resolve(undefined)) };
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

function closedError(): EtcdError {
  return new EtcdError({ grpc: grpcCodes.canceled, text: "the client is closed" });
}
