/** `EtcdClient`, the entry point of the client library. */
import type { MethodInfo } from "@etcd-ts/proto";
import { Access, Maintenance, Members } from "./admin/index.ts";
import { checkIdentity, type EtcdClientOptions } from "./client-options.ts";
import { Counters } from "./counter/index.ts";
import { KeyClient, type SharedParts } from "./key-client.ts";
import { KeySpace } from "./kv/index.ts";
import { LeaseKeeper } from "./lease/index.ts";
import { createCaller, RawClient } from "./raw-client.ts";
import type { Caller, CallOptions, Identity, MessageStream } from "./rpc/index.ts";
import { WatchHub } from "./watch/index.ts";

/** The result of `EtcdClient.close`: a promise that never rejects, and so need not be awaited. */
export type ClientClosing = Promise<void>;

/**
 * A client for an etcd cluster. Connects on first use. It keeps the process alive only while it has work: a call in
 * flight, a watch, or a lease or lock to renew.
 */
export class EtcdClient extends KeyClient {
  /** Lists, adds and removes members of the cluster. */
  readonly members: Members;
  /** Member status, snapshots, alarms, defragmentation and leadership transfer. */
  readonly maintenance: Maintenance;
  /** Manages users, their roles and permissions. */
  readonly access: Access;

  readonly #caller: Caller;
  readonly #raw: RawClient;
  readonly #keys: KeySpace;
  readonly #parts: SharedParts;
  #closing: ClientClosing | undefined;

  constructor(options: EtcdClientOptions, caller: Caller = createCaller(options)) {
    const parts = {
      caller,
      hub: new WatchHub(caller),
      leases: new LeaseKeeper(caller),
      counters: new Counters(caller),
    };
    const keys = new KeySpace(options.namespace ?? "");
    super(parts, keys);
    this.#caller = caller;
    this.#raw = new RawClient(options, caller);
    this.#keys = keys;
    this.#parts = parts;
    this.members = new Members(caller);
    this.maintenance = new Maintenance(caller);
    this.access = new Access(caller);
  }

  /**
   * Returns a client that authenticates as another user and shares this client's connections. Both clients must be
   * closed, the returned one first.
   */
  as(auth: Identity | undefined): EtcdClient {
    const caller = this.#caller.as(checkIdentity(auth, "auth"));
    return new EtcdClient({ endpoints: caller.endpoints, namespace: this.#keys.prefix }, caller);
  }

  /**
   * Low-level watch API with etcd's protobuf messages, for proxies. Start a watch with `add` and end it with `remove`.
   */
  get watches(): WatchHub {
    return this.#parts.hub;
  }

  /** Whether `close` has been called. */
  get isClosed(): boolean {
    return this.#caller.isClosed;
  }

  /** The current endpoints, with the preferred one first. */
  get endpoints(): string[] {
    return this.#caller.endpoints;
  }

  /**
   * Replaces the endpoints with the client URLs of the cluster's voting members. If there are none, the endpoints stay
   * unchanged. Calls in flight finish on their connections.
   */
  async syncEndpoints(options?: CallOptions): Promise<void> {
    const members = await this.members.list(options);
    const urls = members.filter(({ isLearner }) => !isLearner).flatMap(({ clientUrls }) => clientUrls);
    if (urls.length > 0) this.#caller.endpoints = urls;
  }

  /**
   * Calls any unary method of etcd: `client.call(services.KV.Put, { key, value })`. Omitted request fields have their
   * default values. Rejects with an EtcdError, or with a TypeError or RangeError if the request does not match the
   * method's schema.
   */
  async call<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Partial<Request>,
    options?: CallOptions,
  ): Promise<Response> {
    return await this.#raw.call(method, request, options);
  }

  /** Opens any streaming method of etcd. Write requests with `send`, and read responses with `for await`. */
  stream<Request, Response>(
    method: MethodInfo<Request, Response>,
    options?: CallOptions,
  ): MessageStream<Request, Response> {
    return this.#raw.stream(method, options);
  }

  /**
   * Cancels calls in flight, ends watch loops without an error, removes registrations, and stops renewing leases. Held
   * locks and leaderships are not released, because their work may still be running: their `signal` aborts, and they
   * last until they are released or expire. Resolves when the connections are closed and `withLock` calls have ended.
   * After 2 s, it resolves even if a `withLock` function is still running. It never rejects. Awaiting it is needed only
   * before `process.exit()`.
   */
  close(): ClientClosing {
    this.#closing ??= Promise.all([this.#caller.close(), this.#parts.leases.sessions.released()]).then(() => {});
    return this.#closing;
  }

  /**
   * Calls `listener` when the client begins to close, so that `EtcdServer` can forget it.
   * @internal
   */
  onClose(listener: () => void): void {
    this.#caller.onClose(listener);
  }

  /**
   * Closes the client and revokes nothing, now or later, for `EtcdServer.crash`.
   * @internal
   */
  crash(): ClientClosing {
    this.#parts.leases.sessions.crash();
    return this.close();
  }

  /**
   * Repeats an idempotent operation through outages, for the long-running commands of `etcdctl`.
   * @internal
   */
  retry<Result>(run: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    return this.#raw.retry(run, signal);
  }

  /**
   * Lets a client with a fixed token log in, but only to resend a write whose outcome is unknown. For the gRPC proxy.
   * @internal
   */
  setSpareLogin(identity: Identity, isAllowed: () => boolean): void {
    this.#caller.setSpareLogin(identity, isAllowed);
  }

  [Symbol.dispose](): void {
    void this.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
