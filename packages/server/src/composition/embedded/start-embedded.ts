/**
 * Runs a member inside another program, without reading its environment variables or changing process-wide state.
 * Members of one `EmbeddedWorld` share a clock and an in-memory network. Data is in memory too, unless a data directory
 * is given.
 */

import { type ByteStream, streamPair } from "@etcd-ts/wire";
import {
  checkNativeLibraries,
  LeapingClock,
  MemoryNetwork,
  NodeClock,
  NodeRandom,
  PromMetrics,
  parseYaml,
  RamBackend,
  RamDisk,
  runtimeVersion,
  unreadMetrics,
} from "../../adapters/index.ts";
import { parseConfig, reportedVersions, type ServerConfig } from "../../config/index.ts";
import type { FullMember } from "../../features/index.ts";
import { waitMs } from "../../lib/wait.ts";
import { type LogFields, type Logger, type PeerNetwork, silentLogger } from "../../ports/index.ts";
import type { RamContent } from "../../storage/backend/index.ts";
import type { AdjustableLogger } from "../client/ops-options.ts";
import type { PeerSide } from "../peer/peer-server.ts";
import { noPeers } from "../process/journal-server.ts";
import { endingTexts } from "../process/run-server.ts";
import { startServer } from "../process/start-server.ts";
import { withDefaultCompaction } from "./default-compaction.ts";
import { type EmbeddedJournalOptions, journalPlaceOf } from "./embedded-journal.ts";
import { LockTimeoutDisk } from "./lock-timeout-disk.ts";

/** Polling interval while waiting for leases that expired in a `leap` to be revoked through the Raft log. */
const lookEveryMs = 1;

/** The clock and network shared by a group of embedded members. */
export class EmbeddedWorld {
  /** Real-time clock for connections, so that a `leap` does not trigger their timeouts. */
  readonly connectionClock = new NodeClock();
  readonly clock = new LeapingClock(this.connectionClock);
  readonly random = new NodeRandom();
  readonly network = new MemoryNetwork({
    clock: this.clock,
    random: this.random,
    faults: { delayMsMin: 0, delayMsMax: 0 },
  });

  /**
   * Advances the clock by `byMs`. Resolves when the leases that expired on these members are revoked and their keys
   * deleted.
   */
  async leap(byMs: number, members: readonly FullMember[]): Promise<void> {
    this.clock.leap(byMs);
    const hasExpired = ({ lessor }: FullMember) => lessor.leases().some((id) => lessor.timeToLive(id) === undefined);
    const isDone = (member: FullMember) => !member.serving || !member.isLeader || !hasExpired(member);
    while (!members.every(isDone)) await waitMs(this.connectionClock, lookEveryMs);
  }
}

/** The data of an in-memory member, as a restart would find it. */
export interface MemoryData {
  readonly disk: RamDisk;
  readonly store: RamContent;
}

/** Options of an embedded member, all of them optional. */
export interface EmbeddedOptions extends EmbeddedJournalOptions {
  /** Flags of `etcd` by name, without dashes. */
  readonly flags?: Readonly<Record<string, string | number | boolean>> | undefined;
  /**
   * `host:port` to listen on for clients; port 0 picks a free one. If omitted, the member listens only on the URLs in
   * `flags`, if any.
   */
  readonly listen?: string | undefined;
  /** The data directory. If omitted, data is kept in memory. */
  readonly dataDir?: string | undefined;
  /** Initial in-memory data. It is copied, not modified. */
  readonly data?: MemoryData | undefined;
  /**
   * The `urls` that this member had before a restart. If set, the member listens on the same ports again instead of
   * picking free ones.
   */
  readonly earlierUrls?: readonly string[] | undefined;
  /** An abort signal that cancels the start while the member waits for a quorum. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called when the in-memory store has been opened. It receives a function that copies the store's data, and that
   * works even if the start then fails.
   */
  readonly onOpen?: ((copyData: EmbeddedMember["copyData"]) => void) | undefined;
  /** Called on a fatal error, after which the member no longer serves requests. */
  readonly onFatal?: ((error: Error) => void) | undefined;
}

/** A running member inside this program. */
export interface EmbeddedMember {
  readonly member: FullMember;
  /** URLs for clients outside this program. Empty if the member does not listen. */
  readonly urls: readonly string[];
  /** Resolves if the member has stopped serving after a database failover, and must be stopped and started again. */
  readonly stale: Promise<unknown> | undefined;
  /** Returns an in-process client connection, which uses no socket. The audit log names its `actor`. */
  connect(actor?: string): ByteStream;
  /** Returns a copy of the current data; undefined if the member uses a data directory. */
  copyData(): MemoryData | undefined;
  /** Waits briefly for in-flight requests, then stops the member and releases all its resources. */
  stop(): Promise<void>;
}

const dirInMemory = "data";
const stopGraceMs = 1_000;
/** Size of in-memory WAL segments. Small segments free memory sooner, and a clone reads the whole last segment. */
const segmentSizeBytes = 250_000;

/**
 * Starts a member and resolves when it is serving. Rejects on invalid flags, or if an address or data directory is
 * unavailable.
 */
export async function startEmbedded(world: EmbeddedWorld, options: EmbeddedOptions): Promise<EmbeddedMember> {
  checkNativeLibraries();

  const { dataDir, warn, flags = {}, log = silentLogger } = options;
  const { clock, random } = world;
  const config = configOf(options);
  const cancelled = rejectOnAbort(options.signal);
  const isRead =
    config.listenClientUrls.length + config.listenClientHttpUrls.length + config.listenMetricsUrls.length > 0;
  const metrics = isRead ? new PromMetrics({ process: false }) : unreadMetrics;

  const memory = openMemory(options);
  const disk =
    dataDir === undefined ? undefined : new LockTimeoutDisk(dataDir, { clock, warn, syncs: !config.unsafeNoFsync });
  const compaction = await withDefaultCompaction(config, { flags, disk });

  const server = await startServer({
    config: onEarlierPorts(compaction.config, options.earlierUrls),
    ports: { clock, random, disk: disk ?? memory.disk, log, metrics },
    log: new FixedLevelLog(log),
    metrics,
    place: {
      peers: config.journal === undefined ? peersIn(world) : noPeers,
      journal: config.journal && journalPlaceOf(config.journal.url, options),
      cancelled,
      connectionClock: world.connectionClock,
      ...(disk === undefined ? memory.place : {}),
    },
    runtime: runtimeVersion,
    onFatal: (error) => options.onFatal?.(error),
  });
  if ("ending" in server) {
    if (config.journal === undefined) throw new Error(endingTexts[server.ending]);
    return startEmbedded(world, { ...options, data: memory.copyData() });
  }
  if (config.journal === undefined) void server.ended.then(() => server.stop(0));

  const urls = server.clientAddresses.map((address, at) => `${config.listenClientUrls[at]!.scheme}://${address}`);
  try {
    await compaction.record();

    // Publish the actual URLs, because clients use the URLs in the member list, and an ephemeral port is known only
    // after listening.
    const hasFreePort = config.listenClientUrls.some(({ port }) => Number(port) === 0);
    if (hasFreePort) await Promise.race([server.member.published(urls), cancelled]);
  } catch (error) {
    await server.stop(0);
    throw error;
  }

  return {
    member: server.member,
    urls,
    stale: config.journal && server.ended,
    connect: (actor) => {
      const [near, far] = streamPair(world.connectionClock);
      Object.assign(far.peer, { actor });
      server.accept(far);
      return near;
    },
    copyData: memory.copyData,
    stop: () => server.stop(stopGraceMs),
  };
}

/** Returns the advertised URLs of an embedded member. Their host names are never resolved through DNS. */
export function embeddedUrls(name: string): { readonly peer: string; readonly client: string } {
  return { peer: `http://${name}.embedded:2380`, client: `http://${name}.embedded:2379` };
}

/** Returns the in-memory disk and store of a member without a data directory. They start as a copy of `data`. */
function openMemory({ data, onOpen }: EmbeddedOptions) {
  let store: RamBackend | undefined;
  const disk = data?.disk.copy() ?? new RamDisk();
  const copyData = () => store && { disk: disk.copy(), store: store.durable.copy() };
  const openBackend = () => {
    store = new RamBackend(data?.store);
    onOpen?.(copyData);
    return store;
  };
  return { disk, copyData, place: { openBackend, walTuning: { segmentSizeBytes } } };
}

function rejectOnAbort(signal: AbortSignal | undefined): Promise<never> {
  signal?.throwIfAborted();

  const aborted = new Promise<never>((_resolve, reject) => {
    signal?.addEventListener("abort", () => reject(signal.reason));
  });
  aborted.catch(() => {});
  return aborted;
}

function onEarlierPorts(config: ServerConfig, earlierUrls: readonly string[] = []): ServerConfig {
  const listenClientUrls = config.listenClientUrls.map((url, index) => {
    const port = /:(\d+)$/.exec(earlierUrls[index] ?? "")?.[1];
    return port === undefined ? url : { ...url, port };
  });
  return { ...config, listenClientUrls };
}

function configOf({ flags = {}, listen, dataDir = dirInMemory }: EmbeddedOptions): ServerConfig {
  const name = String(flags["name"] ?? "m1");
  const { peer, client } = embeddedUrls(name);
  const peerUrls = String(flags["initial-advertise-peer-urls"] ?? peer).split(",");
  const own = {
    name,
    "data-dir": dataDir,
    "listen-client-urls": `http://${listen ?? "127.0.0.1:0"}`,
    "advertise-client-urls": client,
    "initial-advertise-peer-urls": peer,
    "initial-cluster": peerUrls.map((url) => `${name}=${url}`).join(","),
  };
  const parsed = parseConfig({
    argv: Object.entries({ ...own, ...flags, "io-threads": 0 }).map(([flag, value]) => `--${flag}=${value}`),
    env: {},
    readFile: () => {
      throw new Error("an embedded member takes its flags from its options");
    },
    parseYaml,
    build: { version: reportedVersions["3.7"], gitSha: "", nodeVersion: runtimeVersion, os: "", arch: "" },
  });
  if (!("ok" in parsed)) throw new Error("an embedded member does not print its version or its flags");
  if (!parsed.ok) throw new Error(parsed.error);

  const listens = listen !== undefined || flags["listen-client-urls"] !== undefined;
  return { ...parsed.config, listenPeerUrls: [], ...(listens ? {} : { listenClientUrls: [] }) };
}

function peersIn({ network }: EmbeddedWorld): PeerSide {
  let end: PeerNetwork | undefined;
  return {
    client: network.client,
    openNetwork: (self) => {
      end = network.join(self);
      return end;
    },
    reaches: (id) => end?.activeSinceMs(id) !== undefined,
    stats: undefined,
    showPages: () => {},
    close: async () => {},
  };
}

/**
 * Adapts the host program's logger to `AdjustableLogger`. The host controls the log level, so `setLevel` is a no-op.
 */
class FixedLevelLog implements AdjustableLogger {
  readonly #log: Logger;

  constructor(log: Logger) {
    this.#log = log;
  }

  debug(message: string, fields?: LogFields): void {
    this.#log.debug(message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.#log.info(message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.#log.warn(message, fields);
  }

  error(message: string, fields?: LogFields): void {
    this.#log.error(message, fields);
  }

  setLevel(): void {}
}
