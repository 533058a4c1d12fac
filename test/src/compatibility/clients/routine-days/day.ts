/**
 * One server's side of a comparison: a cluster with mutual TLS, its gRPC proxy, and an application for each library and
 * route. Events act on it as an operator would.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type ClusterMember,
  EtcdClient,
  EtcdProcess,
  eventually,
  freePorts,
  type Message,
  ProcessCluster,
  readTlsFiles,
  type TlsFiles,
  tlsFilesIn,
} from "../../../harness/index.ts";
import { makeCa, makeCert } from "../../../programs/process/index.ts";
import { App, type Library } from "./app.ts";
import type { Builds, Server } from "./builds.ts";

/** The configuration in which an event takes place. */
export interface Setup {
  readonly memberCount: 1 | 3;
  /** Whether m2 runs Go etcd. Such a cluster has no v2 applications. */
  readonly hasGoMember: boolean;
  /** More flags for every member, which Go etcd must have too. */
  readonly flags: readonly string[];
  /** The kind of token. With `off`, the users exist, but authentication is disabled and no application logs in. */
  readonly auth: "simple" | "jwt" | "off";
  readonly tokenTtlSeconds: number;
  /** The TTL of leases and locks. Every application renews them after a third of it. */
  readonly leaseTtlSeconds: number;
  /** Whether the applications go on reading and writing after the event, and so keep a valid token. */
  readonly staysBusy: boolean;
}

/** A member or proxy to measure. Its process may have exited. */
export interface Consumer {
  readonly kind: "a member" | "the proxy";
  readonly pid: number;
  readonly dataDir: string;
}

const defaultSetup: Setup = {
  memberCount: 1,
  hasGoMember: false,
  flags: [],
  auth: "simple",
  tokenTtlSeconds: 600,
  leaseTtlSeconds: 30,
  staysBusy: false,
};
const timeoutMs = 60_000;

/** The initial password of every user. */
export const password = "secret";

/** The applications' users, with their roles. Under v3 authentication, the v2 API requires the role root. */
export const grants = [
  { user: "app", role: "app" },
  { user: "v2-app", role: "root" },
] as const;

/** The options of the only certificate. It has no common name, which the gateway and the proxy would reject. */
export const certOptions = { subject: "/O=routine" };

/** Returns the range of the keys below `/FOLDER/`. */
export function rangeOf(folder: string): { key: Buffer; rangeEnd: Buffer } {
  return { key: Buffer.from(`/${folder}/`), rangeEnd: Buffer.from(`/${folder}0`) };
}

/** The processes of one server during one event. Call `stop` even if `start` fails. */
export class Day {
  readonly server: Server;
  readonly setup: Setup;
  readonly dir: string;
  readonly tls: TlsFiles;
  readonly cluster: ProcessCluster;
  readonly apps: App[] = [];
  /** The keys that the watches of every application must have delivered. */
  readonly publishedKeys: string[] = [];
  proxyPort = 0;
  readonly #builds: Builds;
  #proxy: EtcdProcess | undefined;

  constructor(server: Server, { builds, setup, dir }: { builds: Builds; setup: Partial<Setup>; dir: string }) {
    this.server = server;
    this.#builds = builds;
    this.setup = { ...defaultSetup, ...setup };
    this.dir = dir;
    this.tls = tlsFilesIn(dir, "node");

    const { auth, tokenTtlSeconds } = this.setup;
    const jwt = `jwt,sign-method=HS256,priv-key=${join(dir, "ca-key.pem")},ttl=${tokenTtlSeconds}s`;
    const tokenFlag = auth === "jwt" ? `--auth-token=${jwt}` : `--auth-token-ttl=${tokenTtlSeconds}`;
    const flags = [tokenFlag, "--bcrypt-cost=4", "--unsafe-no-fsync", "--log-level=info", ...this.setup.flags];
    this.cluster = new ProcessCluster({ clientTls: this.tls, flags });
  }

  /** The members that run this day's server, and its proxy. */
  get consumers(): Consumer[] {
    const members = this.cluster.members.filter((member) => this.#serverOf(member) === this.server);
    return [
      ...members.map(({ process, dataDir }) => ({ kind: "a member", pid: process?.pid ?? 0, dataDir }) as const),
      { kind: "the proxy", pid: this.#proxy?.pid ?? 0, dataDir: join(this.dir, "proxy") },
    ];
  }

  get #hasV2(): boolean {
    return !this.server.isGo && !this.setup.hasGoMember;
  }

  /** Starts all processes, with m1 as the leader. Rejects unless every application reads, writes and gets events. */
  async start(): Promise<void> {
    await makeCa(this.dir, "ca");
    await makeCert(this.dir, "node", "ca", certOptions);

    for (let number = 1; number <= this.setup.memberCount; number++) await this.cluster.plan(`m${number}`);
    await Promise.all(this.cluster.members.map((member) => this.run(member, "new")));
    await this.cluster.lead(this.cluster.member("m1"));
    await this.#startProxy();
    await this.#addUsers();

    for (const library of this.#builds.libraries) this.#startApps(library);
    await this.#waitForApps();
  }

  /** Starts a member and waits until it is healthy. It follows the log first, because polling over TLS is costly. */
  async run(member: ClusterMember, state: "new" | "existing", flags: readonly string[] = []): Promise<void> {
    const server = await this.cluster.spawn(member, state, { binary: this.#serverOf(member).binary, flags });
    await server.logged("ready to serve client requests");
    await server.waitUntilHealthy(timeoutMs);
  }

  /** Kills all processes, and removes the members' data. */
  async stop(): Promise<void> {
    for (const app of this.apps) app[Symbol.dispose]();
    await this.#proxy?.kill();
    await this.cluster.stop();
  }

  /** Calls a method as root, by default on any running member. After a failure, logs in and tries again. */
  call(method: string, message: Message = {}, member?: ClusterMember): Promise<Message> {
    const attempt = async () => {
      const { client } = member ?? this.#runningMember();
      try {
        return await client.call(method, message, timeoutMs / 3);
      } catch (error) {
        client.token = undefined;
        const login = await client.call("Auth.Authenticate", { name: "root", password }).catch(() => undefined);
        if (login !== undefined) this.cluster.useToken(login.token);
        throw error;
      }
    };
    return eventually(`${method} on ${this.server.name}`, attempt, timeoutMs);
  }

  /** Reads a v2 key as root, or sets it to a value that needs no escaping. Returns its node, if it exists. */
  async callV2(key: string, value?: string): Promise<{ ttl?: number } | undefined> {
    const attempt = async () => {
      const call = request(`${this.#runningMember().clientUrl}/v2/keys${key}`, {
        ...readTlsFiles(this.tls),
        method: value === undefined ? "GET" : "PUT",
        auth: `root:${password}`,
        headers: { "content-type": "application/x-www-form-urlencoded" },
        signal: AbortSignal.timeout(timeoutMs / 3),
      });
      call.on("error", () => {}).end(value && `value=${value}`);

      const [response] = await once(call, "response");
      const body = await text(response);
      assert([200, 201, 404].includes(response.statusCode), body);
      return JSON.parse(body);
    };
    return (await eventually(`v2 ${key} on ${this.server.name}`, attempt, timeoutMs)).node;
  }

  /** Gives a role the applications' permissions. */
  async grantPermissions(name: string): Promise<void> {
    const types = { config: "Read", jobs: "Read", data: "Readwrite", leases: "Readwrite", locks: "Readwrite" };
    for (const [folder, permType] of Object.entries(types))
      await this.call("Auth.RoleGrantPermission", { name, perm: { permType, ...rangeOf(folder) } });
  }

  /** Creates one key in each watched folder. */
  async publish(value = "x"): Promise<void> {
    for (const folder of ["config", "jobs"]) {
      const key = `/${folder}/${this.publishedKeys.length}`;
      this.publishedKeys.push(key);
      await this.#put(key, value);
    }
  }

  async #put(key: string, value: string): Promise<void> {
    await this.call("KV.Put", { key: Buffer.from(key), value: Buffer.from(value) });
    if (this.#hasV2) await this.callV2(key, value);
  }

  #serverOf({ name }: ClusterMember): Server {
    return this.setup.hasGoMember && name === "m2" ? this.#builds.go : this.server;
  }

  #runningMember(): ClusterMember {
    const member = this.cluster.members.find(({ process }) => process?.alive && !process.child.killed);
    assert(member !== undefined, "no member is running");
    return member;
  }

  async #startProxy(): Promise<void> {
    [this.proxyPort = 0] = await freePorts(1);
    const address = `127.0.0.1:${this.proxyPort}`;
    const { ca, cert, key } = this.tls;
    const flags = [
      ["grpc-proxy", "start", "--endpoints", this.cluster.members.map(({ clientUrl }) => clientUrl).join()],
      ["--listen-addr", address, "--advertise-client-url", address, "--data-dir", join(this.dir, "proxy")],
      ["--cacert", ca, "--cert", cert, "--key", key],
      ["--trusted-ca-file", ca, "--cert-file", cert, "--key-file", key],
    ];
    this.#proxy = new EtcdProcess(flags.flat(), { binary: this.server.binary, outputLengthMax: 65_536 });

    const client = new EtcdClient(address, readTlsFiles(this.tls));
    const read = () => client.call("KV.Range", rangeOf("data"));
    await eventually(`the proxy of ${this.server.name} serves`, read, timeoutMs).finally(() => client.close());
  }

  async #addUsers(): Promise<void> {
    for (const name of ["root", "app"]) await this.call("Auth.RoleAdd", { name });
    await this.grantPermissions("app");

    for (const grant of [{ user: "root", role: "root" }, ...grants]) {
      await this.call("Auth.UserAdd", { name: grant.user, password });
      await this.call("Auth.UserGrantRole", grant);
    }
    if (this.setup.auth !== "off") await this.call("Auth.AuthEnable");

    // A linearizable read makes each member apply these changes before an application logs in there.
    for (const member of this.cluster.members) await this.call("KV.Range", rangeOf("data"), member);
  }

  #startApps(library: Library): void {
    if (library.api === "v2" && !this.#hasV2) return;

    const login = this.setup.auth === "off" ? undefined : { name: library.api === "v2" ? "v2-app" : "app", password };
    const options = { tls: this.tls, login, ttlSeconds: this.setup.leaseTtlSeconds };
    const urls = this.cluster.members.map(({ clientUrl }) => clientUrl);
    this.apps.push(new App(library, { ...options, route: "direct", urls }));

    if (library.api !== "grpc") return;
    this.apps.push(new App(library, { ...options, route: "proxied", urls: [`https://127.0.0.1:${this.proxyPort}`] }));
  }

  /** A Go member refuses a new token until it has applied the login, and Go's client does not retry that watch. */
  async #restartRefusedApps(): Promise<void> {
    if (!this.server.isGo && !this.setup.hasGoMember) return;

    for (const [at, app] of this.apps.entries()) {
      if (!/^lost .* watch: .*invalid auth token$/m.test(app.stdout)) continue;
      await app.kill();
      this.apps[at] = new App(app.library, app.options);
    }
  }

  async #waitForApps(): Promise<void> {
    const findUnready = async () => {
      await this.#restartRefusedApps();
      for (const app of this.apps) if (!app.hasPassed("start")) app.startRound("start");
      // curl does not report when its watch has started, so the keys are written until they arrive.
      const keys = ["/config/start", "/jobs/start"];
      for (const key of keys) await this.#put(key, "x");
      await sleep(500);
      return this.apps.filter((app) => !app.hasPassed("start") || !keys.every((key) => app.printed(`event ${key}`)));
    };

    // Go's proxy sometimes never confirms a new watch. That application then sets no expectation.
    const isRequired = ({ route }: App) => route === "direct" || !this.server.isGo;
    const check = async () => {
      const app = (await findUnready()).find(isRequired);
      assert(app === undefined, `${app?.name} printed: ${app?.output.slice(-2_000)}`);
      return true;
    };
    await eventually(`every application works on ${this.server.name}`, check, 2 * timeoutMs);
    if (this.server.isGo) for (const app of await findUnready()) await app.kill();
  }
}
