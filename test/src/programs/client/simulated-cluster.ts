/**
 * Three real members with authentication on a simulated clock, disk and network, and real clients that reach them over
 * in-memory HTTP/2. Simulated minutes take about a second, and the same seed reproduces a run exactly.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { EtcdClient, type EtcdClientOptions, type Target } from "@etcd-ts/client";
import { createProxy } from "@etcd-ts/proxy";
import { registerV3, silentLogger } from "@etcd-ts/server";
import { SeededRandom } from "@etcd-ts/server/testing";
import { type ByteStream, GrpcServer, streamPair, type UnaryCall } from "@etcd-ts/wire";
import { Cluster, type Life, Network, SimulatedHost } from "../../sim/index.ts";

/** The kind of auth token: a simple one, which members keep in memory, or a JWT, which any role change invalidates. */
export type TokenKind = "simple" | "jwt";

/** Lifetime of both simple tokens and JWTs. */
export const tokenTtlMs = 5_000;
const indexes = [0, 1, 2];
const latencyMs = 1;
const passwords = {
  hash: async (text: string) => `#${text}`,
  matches: async (text: string, hash: string) => hash === `#${text}`,
};

/** The seed and the authentication of a cluster. With `none`, authentication stays disabled. */
export interface ClusterOptions {
  readonly seed: number;
  readonly tokens: TokenKind | "none";
  /** Lifetime of tokens. Default: `tokenTtlMs`. */
  readonly ttlMs?: number;
}

interface Listener {
  readonly life: Life;
  readonly server: GrpcServer;
  readonly streams: ByteStream[];
}

/**
 * A cluster with the user `root`, and the users `ann` and `bob`, who may use the keys below `stable/` and `volatile/`.
 */
export class SimulatedCluster {
  readonly world = new Cluster((text) => assert.fail(text));
  readonly hosts: readonly SimulatedHost[];
  readonly root: EtcdClient;
  /** The gRPC path and arrival time of every stream and every login that reached a member. */
  readonly requests: { readonly path: string; readonly atMs: number }[] = [];
  /** If set, decides when a member handles each unary call. */
  schedule: ((call: UnaryCall, handle: () => void) => void) | undefined;
  readonly #network: Network;
  readonly #tokens: ClusterOptions["tokens"];
  readonly #ttlMs: number;
  readonly #random: SeededRandom;
  readonly #listeners = new Map<number, Listener>();
  readonly #clients: EtcdClient[] = [];

  private constructor({ seed, tokens, ttlMs = tokenTtlMs }: ClusterOptions) {
    const { world } = this;
    const network = new Network(world, seed);
    this.#network = network;
    this.#tokens = tokens;
    this.#ttlMs = ttlMs;
    this.#random = new SeededRandom(seed);
    this.hosts = indexes.map(
      (index) =>
        new SimulatedHost({
          world,
          network,
          index,
          seed: 16 * seed + index,
          options: memberOptions(index, ttlMs),
          v2Dialect: "2.3",
          onServing: (life) => this.#listen(index, life),
          onEnd: () => this.#disconnect(index),
        }),
    );
    this.root = this.client("root");
  }

  /** Starts the members and enables authentication. */
  static async start(options: ClusterOptions): Promise<SimulatedCluster> {
    const cluster = new SimulatedCluster(options);
    for (const host of cluster.hosts) host.start();
    await cluster.until(() => cluster.#listeners.size === indexes.length);
    await cluster.finish(cluster.#enableAuth());
    return cluster;
  }

  /** Simulated time since the start. */
  get nowMs(): number {
    return this.world.clock.nowMs();
  }

  /**
   * Returns a client that has all members as endpoints and logs in as `username`. The password equals the user name.
   */
  client(username: string | undefined, options: Partial<EtcdClientOptions> = {}): EtcdClient {
    const transport = { connect: async (target: Target) => this.connect(target) };
    const ports = {
      clock: this.world.clock,
      random: () => this.#random.below(1000) / 1000,
      transport,
      ...options.ports,
    };
    const endpoints = indexes.map((index) => `m${index}`);
    const login = username === undefined ? {} : { auth: { username, password: username } };
    const client = new EtcdClient({ endpoints, ...login, ...options, ports });
    this.#clients.push(client);
    return client;
  }

  /** Starts a gRPC proxy on `upstream`, and returns a client of it that sends no request IDs and never retries. */
  proxied(username: string | undefined, upstream: EtcdClient): EtcdClient {
    const { clock } = this.world;
    const server = new GrpcServer({ clock });
    const registration = { advertisedUrl: "", resolverPrefix: "", ttlSeconds: 0, hostName: "" };
    createProxy({ server, client: upstream, clock, namespace: "", registration });

    const connect = async (): Promise<ByteStream> => {
      const [near, far] = streamPair(clock);
      server.accept(far);
      return near;
    };
    const ports = { transport: { connect } };
    return this.client(username, { endpoints: "proxy", requestIds: false, retryTimeoutMs: 0, ports });
  }

  /** Cuts a member off from its peers for `forMs`. Clients still reach it. */
  cutOff(host: SimulatedHost, forMs: number): void {
    const own = this.hosts.indexOf(host);
    for (const peer of indexes.filter((index) => index !== own)) {
      this.#network.cut([[own, peer]], forMs);
      this.#network.cut([[peer, own]], forMs);
    }
  }

  /** Returns the host of the member that a client prefers at present. */
  hostOf(client: EtcdClient): SimulatedHost {
    return this.hosts[Number(client.endpoints[0]!.slice(1))]!;
  }

  /** Grants or revokes the users' permission for the keys below `volatile/`. */
  setVolatileAccess(isPermitted: boolean): Promise<void> {
    const target = { prefix: "volatile/" };
    const { access } = this.root;
    return isPermitted ? access.permit("app", { type: "readwrite", target }) : access.forbid("app", { target });
  }

  /** Advances the simulated clock by `byMs`. Calls must not overlap. */
  pass(byMs: number): Promise<void> {
    return this.world.runUntil(this.nowMs + byMs);
  }

  /** Resolves after a simulated delay. Does not advance the clock, so another caller must. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.world.clock.setTimer(delayMs, resolve));
  }

  /** Advances the simulated clock until a condition holds; fails if that takes longer than `withinMs`. */
  async until(condition: () => boolean, withinMs = 30_000): Promise<void> {
    const dueMs = this.nowMs + withinMs;
    while (!condition()) {
      assert.ok(this.nowMs < dueMs, `not within ${withinMs} ms: ${condition}`);
      await this.pass(10);
    }
  }

  /** Advances the simulated clock until a promise settles, and returns its result. */
  async finish<Value>(promise: Promise<Value>, withinMs?: number): Promise<Value> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    promise.then(settle, settle);
    await this.until(() => isSettled, withinMs);
    return promise;
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client.close();
  }

  async #enableAuth(): Promise<void> {
    const { access } = this.root;
    await access.addRole("app");
    await access.permit("app", { type: "readwrite", target: { prefix: "stable/" } });
    await this.setVolatileAccess(true);
    for (const name of ["root", "ann", "bob"]) {
      await access.addUser(name, { password: name });
      await access.grantRole(name, { role: name === "root" ? "root" : "app" });
    }
    if (this.#tokens !== "none") await access.enable();
  }

  #listen(index: number, life: Life): void {
    const { clock } = life;
    const server = new GrpcServer({ clock });
    const counted =
      <Call>(path: string, handler: (call: Call) => void) =>
      (call: Call) => {
        this.requests.push({ path, atMs: this.nowMs });
        handler(call);
      };
    const methods: Pick<GrpcServer, "unary" | "stream"> = {
      unary: (path, handler) => {
        const handle = path.endsWith("/Authenticate") ? counted(path, handler) : handler;
        server.unary(path, (call) => (this.schedule ? this.schedule(call, () => handle(call)) : handle(call)));
      },
      stream: (path, handler) => server.stream(path, counted(path, handler)),
    };
    const signer = {
      refresh: () => false,
      sign: async (user: object) => JSON.stringify({ ...user, expiresMs: clock.wallMs() + this.#ttlMs }),
      verify: async (token: string) => JSON.parse(token),
    };
    const login = { passwords, random: this.#random, clock, trustsCertificates: false };
    registerV3(methods, {
      member: life.member!,
      log: silentLogger,
      openSha256: () => {
        const hash = createHash("sha256");
        return { update: (bytes) => void hash.update(bytes), finish: () => hash.digest() };
      },
      login: this.#tokens === "jwt" ? { ...login, signer } : login,
    });
    this.#listeners.set(index, { life, server, streams: [] });
  }

  #disconnect(index: number): void {
    for (const stream of this.#listeners.get(index)?.streams ?? []) stream.destroy();
    this.#listeners.delete(index);
  }

  /**
   * Opens an in-memory connection to a member. A paused member accepts it, as its kernel would, but gets no data until
   * it resumes.
   */
  connect({ host }: Target): ByteStream {
    const listener = this.#listeners.get(Number(host.slice(1)));
    if (listener === undefined) throw new Error("connection refused");
    const { clock } = listener.life;
    const endOfTurn = (run: () => void): void => {
      this.world.clock.setTimer(latencyMs, () => (clock.dead ? run() : clock.enter(run)));
    };
    const [near, far] = streamPair({ endOfTurn }, host);
    listener.streams.push(far);
    clock.enter(() => listener.server.accept(far));
    return near;
  }
}

function memberOptions(index: number, ttlMs: number) {
  return {
    initialElectionTickAdvance: false,
    name: `m${index}`,
    initialCluster: indexes.map((each) => `m${each}=${Network.urlOf(each)}`).join(","),
    initialClusterToken: "client",
    advertisePeerUrls: [Network.urlOf(index)],
    advertiseClientUrls: [`http://m${index}:2379`],
    authTokenTtlSeconds: ttlMs / 1000,
    maxRequestBytes: 1 << 20,
    walTuning: { segmentSizeBytes: 64 * 1024 },
  };
}
