/**
 * A gRPC client for the v3 key space of a cluster. It uses one connection at a time, and tries the next endpoint after
 * a failure. If a user is configured, every connection starts with a login, whose token is sent with each call.
 */
import { decodeText, encodeText, etcdserverpb, services } from "@etcd-ts/proto";
import { type ByteStream, GrpcClient, GrpcCode, Metadata } from "@etcd-ts/wire";
import type { Clock } from "../../ports/index.ts";
import { ServiceUnavailableError } from "./backoff.ts";
import type { V3Entry, V3Keys } from "./v3-keys.ts";

/** An endpoint, and how to connect to it. */
export interface Endpoint {
  /** `host:port`, for the `:authority` of requests. */
  readonly authority: string;
  readonly scheme: "http" | "https";
  connect(): Promise<ByteStream>;
}

/** The connection settings and credentials for the discovery cluster. */
export interface GrpcKeysOptions {
  readonly endpoints: readonly Endpoint[];
  readonly requestTimeoutMs: number;
  /** The keep-alive ping interval, at least ten seconds as in gRPC; 0 disables pings. */
  readonly keepAliveMs: number;
  readonly keepAliveTimeoutMs: number;
  /** The user name to log in with; empty for no authentication. */
  readonly user: string;
  readonly password: string;
}

/** Transient status codes, after which a retry may succeed. */
const passing: ReadonlySet<number> = new Set([
  GrpcCode.cancelled,
  GrpcCode.deadlineExceeded,
  GrpcCode.resourceExhausted,
  GrpcCode.aborted,
  GrpcCode.unavailable,
]);

/** The minimum interval between keepalive pings. gRPC servers may close connections that ping more often. */
const keepAliveMsMin = 10_000;

interface Session {
  readonly client: GrpcClient;
  readonly metadata: Metadata | undefined;
}

interface Method<Request, Response> {
  readonly path: string;
  readonly request: { encode(message: Request): Uint8Array };
  readonly response: { decode(bytes: Uint8Array): Response };
}

export class GrpcKeys implements V3Keys {
  readonly #clock: Clock;
  readonly #options: GrpcKeysOptions;
  #session: Session | undefined;
  #next = 0;

  constructor({ clock }: { readonly clock: Clock }, options: GrpcKeysOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  async get(key: string): Promise<string | undefined> {
    const { kvs } = await this.#call(services.KV.Range, etcdserverpb.RangeRequest.create({ key: encodeText(key) }));
    return kvs[0] && decodeText(kvs[0].value).trim();
  }

  async list(prefix: string): Promise<{ entries: readonly V3Entry[]; revision: number }> {
    const { kvs, header } = await this.#call(services.KV.Range, etcdserverpb.RangeRequest.create(keysWith(prefix)));
    const entries = kvs.map(({ key, value, createRevision }) => {
      return { key: decodeText(key).trim(), value: decodeText(value).trim(), createRevision };
    });
    return { entries, revision: header?.revision ?? 0 };
  }

  async put(key: string, value: string): Promise<void> {
    const request = etcdserverpb.PutRequest.create({ key: encodeText(key), value: encodeText(value) });
    await this.#call(services.KV.Put, request);
  }

  async waitForChange(prefix: string, revision: number): Promise<void> {
    const { client, metadata } = await this.#open();
    const { path, request, response } = services.Watch.Watch;
    const createRequest = etcdserverpb.WatchCreateRequest.create({ ...keysWith(prefix), startRevision: revision + 1 });
    await new Promise<void>((resolve, reject) => {
      let isDone = false;
      const watch = client.stream(path, metadata === undefined ? {} : { metadata }, {
        onMessage: (message) => {
          if (isDone) return;
          const reply = decoded(response, message);
          if (!(reply instanceof Error) && reply.events.length === 0 && !reply.canceled) return;
          isDone = true;
          watch.cancel();
          if (reply instanceof Error) reject(reply);
          else resolve();
        },
        onEnd: ({ code, message }) => {
          if (!isDone) reject(this.#failure(code, message));
        },
      });
      watch.send(request.encode(etcdserverpb.WatchRequest.create({ createRequest })));
    });
  }

  close(): void {
    this.#session?.client.close();
    this.#session = undefined;
  }

  async #call<Request, Response>(method: Method<Request, Response>, request: Request): Promise<Response> {
    return this.#ask(await this.#open(), method, request);
  }

  #ask<Request, Response>(session: Session, { path, ...codecs }: Method<Request, Response>, request: Request) {
    const { client, metadata } = session;
    const options = { timeoutMs: this.#options.requestTimeoutMs, metadata };
    return new Promise<Response>((resolve, reject) => {
      client.unary(path, codecs.request.encode(request), options, (result) => {
        if (!result.ok) return reject(this.#failure(result.code, result.message));
        const response = decoded(codecs.response, result.message);
        if (response instanceof Error) reject(response);
        else resolve(response);
      });
    });
  }

  /**
   * Returns the error for a gRPC status, and closes the connection so that the next attempt may reach a healthier
   * member.
   */
  #failure(code: number, message: string): Error {
    this.close();
    return passing.has(code) ? new ServiceUnavailableError(message) : new Error(message);
  }

  async #open(): Promise<Session> {
    if (this.#session?.client.isUsable) return this.#session;

    const { endpoints, user, password, keepAliveMs, keepAliveTimeoutMs } = this.#options;
    const { authority, scheme, connect } = endpoints[this.#next++ % endpoints.length]!;
    const keepaliveIntervalMs = keepAliveMs > 0 ? Math.max(keepAliveMs, keepAliveMsMin) : Number.POSITIVE_INFINITY;
    const limits = { keepaliveIntervalMs, keepaliveTimeoutMs: keepAliveTimeoutMs };
    const stream = await connect().catch((error: Error) => {
      throw new ServiceUnavailableError(`${authority}: ${error.message}`, { cause: error });
    });
    const client = new GrpcClient(stream, { clock: this.#clock, authority, scheme, limits });
    this.#session = { client, metadata: undefined };
    if (user === "") return this.#session;

    const login = etcdserverpb.AuthenticateRequest.create({ name: user, password });
    const { token } = await this.#ask(this.#session, services.Auth.Authenticate, login);
    this.#session = { client, metadata: Metadata.of([["token", token]]) };
    return this.#session;
  }
}

/** Returns the range of keys with a prefix. The range end is the prefix with its last byte incremented. */
function keysWith(prefix: string): { key: Uint8Array; rangeEnd: Uint8Array } {
  const rangeEnd = encodeText(prefix);
  rangeEnd[rangeEnd.length - 1]!++;
  return { key: encodeText(prefix), rangeEnd };
}

/** Decodes a response, or returns the error, because throwing from a callback would crash the process. */
function decoded<T>(codec: { decode(bytes: Uint8Array): T }, bytes: Uint8Array): T | Error {
  try {
    return codec.decode(bytes);
  } catch (error) {
    return error as Error;
  }
}
