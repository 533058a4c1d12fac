/**
 * An in-process etcd server for tests, and for services that coordinate through PostgreSQL. It reads no environment
 * variables, installs no signal handlers, logs only through the `log` option, and shares no state with other servers in
 * the process.
 */
import type { EtcdClient } from "@etcd-ts/client";
import { checkOptions } from "./check-options.ts";
import type { ClusterMember } from "./cluster-member.ts";
import { embeddedCluster } from "./cluster-options.ts";
import { MemberGroup } from "./member-group.ts";
import { memberOptionsOf } from "./member-options.ts";
import type { EtcdServerOptions, LocalClientOptions } from "./server-options.ts";

/**
 * A running embedded server or cluster. `await using server = await EtcdServer.start()` stops it at the end of the
 * block. For a cluster, each method applies to all members.
 */
export class EtcdServer implements AsyncDisposable {
  readonly #members: MemberGroup;

  private constructor(members: MemberGroup) {
    this.#members = members;
  }

  /** Starts a single-member server. Resolves when it is ready to serve requests. */
  static async start(options: EtcdServerOptions = {}): Promise<EtcdServer> {
    const checked = checkOptions(options, { isCluster: false });
    return new EtcdServer(await MemberGroup.start([memberOptionsOf(checked)]));
  }

  /**
   * Starts a cluster of `size` members (1 to 9) that communicate in memory. Each gets its own subdirectory of
   * `dataDir`.
   */
  static async startCluster(size: number, options: EtcdServerOptions = {}): Promise<EtcdServer> {
    const checked = checkOptions(options, { isCluster: true });
    return new EtcdServer(await MemberGroup.start(embeddedCluster(size, checked).map(memberOptionsOf)));
  }

  /**
   * Client URLs for other processes, such as `http://127.0.0.1:41873`. Empty unless `listen` or the flag
   * `listen-client-urls` is set.
   */
  get urls(): string[] {
    return this.#members.urls;
  }

  /** The members, each of which a test can stop, restart and isolate. */
  get members(): readonly ClusterMember[] {
    return this.#members.handles;
  }

  /** The member that leads a quorum; undefined during an election or without a quorum. */
  get leader(): ClusterMember | undefined {
    return this.#members.leader;
  }

  /** Returns a client that connects in memory, without a socket. Stopping the server closes it. */
  client(options?: LocalClientOptions): EtcdClient {
    return this.#members.client(options);
  }

  /**
   * Ends a client from `client()` as if its process had died: it is closed, and releases nothing, even when its
   * `withLock` functions end. Its locks and registrations last until their TTL has passed, which `advance` can skip.
   */
  async crash(client: EtcdClient): Promise<void> {
    await this.#members.crash(client);
  }

  /**
   * Starts an independent server with a copy of the current data, for example one per test. Rejects with `dataDir` or
   * `postgres`.
   */
  async clone(): Promise<EtcdServer> {
    return new EtcdServer(await this.#members.clone());
  }

  /**
   * Advances the server's clock by `byMs`, during which no lease is renewed. Resolves once the leases that expire in
   * that time, and their keys, are deleted, and the clients from `client()` have lost those leases and their locks.
   * With `keepAlive`, those of them that are open and can reach a leader keep renewing. Rejects with `postgres`.
   */
  async advance(byMs: number, options: { readonly keepAlive?: boolean } = {}): Promise<void> {
    if (!(Number.isFinite(byMs) && byMs >= 0)) throw new RangeError(`byMs must be a number of 0 or more, not ${byMs}`);

    const { keepAlive = false, ...others } = options;
    if (typeof options !== "object" || typeof keepAlive !== "boolean" || Object.keys(others).length > 0)
      throw new TypeError("the only option of advance() is { keepAlive: true }");

    await this.#members.advance(byMs, { keepAlive });
  }

  /**
   * Closes the clients created by `client()` and shuts the server down gracefully, with a short grace period for other
   * in-flight requests. Afterwards the server does not keep the process alive.
   */
  async stop(): Promise<void> {
    await this.#members.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}
