/**
 * Lifecycle of a pre-2.0 "machine", which outlives any one member. It can discard its data (`-f`), and a 0.4 machine
 * that finds the cluster full, or is removed, runs in standby mode until a slot is free. It therefore alternates
 * between a server and a standby on the same addresses, one at a time.
 */
import { NodeWebClient, PromMetrics } from "../../adapters/index.ts";
import type { DiscoveryConfig, ServerConfig } from "../../config/index.ts";
import {
  ClusterFullError,
  LegacyDiscovery,
  readStandbyFile,
  removeStandbyFile,
  StandBy,
  type StandbyInfo,
  writeStandbyFile,
} from "../../features/discovery/index.ts";
import type { Ending } from "../../features/joining/index.ts";
import { memberPaths } from "../../member/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import { type EndedStart, endingTexts, type Running } from "./run-server.ts";
import { StandbyServer } from "./standby-server.ts";
import { peerUrlsOfOthers, type RunningServer, type ServerParts, startServer } from "./start-server.ts";

const removalGraceMs = 500;

/** Starts an etcd 0.x machine (a member or a standby). Rejects if it can run as neither. */
export async function startLegacyMachine(parts: ServerParts): Promise<Running | EndedStart> {
  const machine = new LegacyMachine(parts);
  return (await machine.start()) ?? machine;
}

class LegacyMachine implements Running {
  #resolveEnded: (ending: Ending) => void = () => {};
  readonly ended = new Promise<Ending>((resolve) => {
    this.#resolveEnded = resolve;
  });
  readonly #parts: ServerParts;
  /** The current server or standby. */
  #running: Pick<Running, "stop"> | undefined;
  /** Serializes transitions between server and standby; settles when the last one is done. */
  #change: Promise<void> = Promise.resolve();
  #discovery: LegacyDiscovery | undefined;
  #isStopping = false;

  constructor(parts: ServerParts) {
    this.#parts = parts;
  }

  async start(): Promise<EndedStart | undefined> {
    const { config, ports, log } = this.#parts;
    const { dataDir } = config;
    if (config.forgetsData) {
      log.warn("deleting the contents of the data directory", { "data-dir": dataDir });
      for (const path of keptPaths(config)) await ports.disk.remove(path);
      await removeStandbyFile(ports.disk, dataDir);
    }
    const kept = this.#canStandBy ? await readStandbyFile(ports.disk, dataDir) : undefined;
    if (kept !== undefined) return this.#standBy(kept, []);
    const found = config.discovery?.kind === "v2" ? await this.#discover(config.discovery) : config;
    return this.#takePart(found);
  }

  async stop(graceMs: number): Promise<void> {
    this.#isStopping = true;
    this.#discovery?.stop();
    await this.#change.catch(() => {});
    await this.#running?.stop(graceMs);
  }

  /**
   * Returns the startup configuration from the discovery service. A machine that already has a WAL only renews its
   * registration.
   */
  async #discover({ url, proxy, peers }: Extract<DiscoveryConfig, { kind: "v2" }>): Promise<ServerConfig> {
    const { config, ports, log } = this.#parts;
    const { name } = config;
    const peerUrl = config.advertisePeerUrls[0] ?? "";
    const discovery = new LegacyDiscovery({ ...ports, web: new NodeWebClient({ proxy }) }, { url, name, peerUrl });
    this.#discovery = discovery;
    if (await Wal.exists(ports.disk, memberPaths(config).wal)) {
      void discovery.renew();
      return bootstrap(config);
    }
    try {
      const others = await discovery.peers();
      discovery.keep();
      return others.length === 0 ? bootstrap(config) : joining(config, others);
    } catch (error) {
      const reason = `cannot register with the discovery service ${url}: ${(error as Error).message}`;
      if (peers.length === 0) throw new Error(reason, { cause: error });
      log.warn(`${reason}; joining through -peers`, { peers });
      return joining(config, peers);
    }
  }

  /** Whether the emulated release has a standby mode; only 0.4 does. */
  get #canStandBy(): boolean {
    return this.#parts.config.compat === "0.4";
  }

  /**
   * Starts a server, so that this machine is a cluster member. A former standby passes the cluster's peer URLs as
   * `known`, and returns to standby mode if the start fails for any reason.
   */
  async #takePart(config: ServerConfig, known?: readonly string[]): Promise<EndedStart | undefined> {
    const { ports, log } = this.#parts;
    // Metrics are reset for each new server, as after a restart.
    const metrics = this.#running === undefined ? this.#parts.metrics : new PromMetrics({ process: true });
    const parts = { ...this.#parts, config, metrics, ports: { ...ports, metrics } };
    const started = await startServer(parts).catch((error: Error) => ({ error }));

    if ("error" in started) {
      const full = causeOf(started.error, ClusterFullError);
      const peerUrls = full?.peerUrls ?? known;
      if (!this.#canStandBy || peerUrls === undefined) throw started.error;
      log.warn("entering standby mode", { reason: (full ?? started.error).message });
      return this.#standBy(nothingKnown, peerUrls);
    }

    if ("ending" in started) {
      const isRemoved = started.ending === "removed";
      const peerUrls = isRemoved ? started.peerUrls : known;
      if (!this.#canStandBy || peerUrls === undefined) return started;
      log.warn("entering standby mode", { reason: endingTexts[started.ending] });
      if (isRemoved) await this.#setAside();
      return this.#standBy(nothingKnown, peerUrls);
    }

    this.#running = started;
    if (this.#canStandBy) await removeStandbyFile(ports.disk, config.dataDir);
    void started.ended.then((ending) => {
      if (ending === "removed" && this.#canStandBy) this.#next(() => this.#leave(started));
      else this.#resolveEnded(ending);
    });
    return undefined;
  }

  async #leave(server: RunningServer): Promise<void> {
    this.#parts.log.info("entering standby mode", { reason: "removed from the cluster" });
    const peerUrls = peerUrlsOfOthers(server.member);
    await server.stop(removalGraceMs);
    await this.#setAside();
    await this.#standBy(nothingKnown, peerUrls);
  }

  async #standBy(info: StandbyInfo, peerUrls: readonly string[]): Promise<undefined> {
    const { config, ports } = this.#parts;
    const standbyServer = await StandbyServer.open({ config, ports, leaderUrl: () => standBy.leaderUrl });
    const standBy: StandBy = new StandBy({
      ...ports,
      client: standbyServer.peerClient,
      peerUrl: config.advertisePeerUrls[0] ?? "",
      info,
      peerUrls,
      keep: (news) => writeStandbyFile(ports.disk, config.dataDir, news),
      onPlace: (urls) =>
        this.#next(async () => {
          await standbyServer.close(removalGraceMs);
          await this.#takePart(joining(config, urls), urls);
        }),
    });
    this.#running = {
      stop: async (graceMs) => {
        standBy.stop();
        await standbyServer.close(graceMs);
      },
    };
    await standBy.start();
    ports.log.info("running in standby mode; redirecting clients to the leader", {
      "client-urls": standbyServer.clientAddresses,
    });
  }

  /** Queues a transition, unless the machine is stopping. A failed transition is fatal. */
  #next(change: () => Promise<void>): void {
    if (this.#isStopping) return;
    this.#change = this.#change.then(change).catch((error: Error) => this.#parts.onFatal(error));
  }

  /**
   * Renames the data of a removed member, which can never rejoin, to `*.removed`. One copy is kept in case the removal
   * was a mistake.
   */
  async #setAside(): Promise<void> {
    const { config, ports } = this.#parts;
    for (const path of keptPaths(config)) {
      if ((await ports.disk.stat(path)) === undefined) continue;
      await ports.disk.remove(`${path}.removed`);
      await ports.disk.rename(path, `${path}.removed`);
    }
    await ports.disk.syncDirectory(config.dataDir);
  }
}

const nothingKnown: StandbyInfo = { Running: true, Cluster: [], SyncInterval: 5 };

/** Returns the paths of everything that a member stores. */
function keptPaths(config: ServerConfig): string[] {
  const { member, wal } = memberPaths(config);
  return config.walDir === undefined ? [member] : [member, wal];
}

function bootstrap(config: ServerConfig): ServerConfig {
  const initialCluster = config.advertisePeerUrls.map((url) => `${config.name}=${url}`).join(",");
  return { ...config, discovery: undefined, initialCluster, initialClusterState: "new" };
}

function joining(config: ServerConfig, urls: readonly string[]): ServerConfig {
  return { ...config, discovery: { kind: "peers", urls }, initialCluster: "", initialClusterState: "existing" };
}

/** Returns the first error of the given class in an error's cause chain. */
function causeOf<T extends Error>(error: unknown, kind: new (...args: never[]) => T): T | undefined {
  if (error instanceof kind) return error;
  return error instanceof Error && error.cause !== undefined ? causeOf(error.cause, kind) : undefined;
}
