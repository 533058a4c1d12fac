/**
 * The host of every model: one run of `etcd`, with the production start, loop and stop on simulated ports. It takes the
 * place of the server's `main.ts`, and puts each member that it starts under the invariants of its cluster.
 */

import type { Storage } from "@etcd-ts/raft";
import type { Logger, Member, MemberPorts, PeerIdentity, PeerNetwork } from "@etcd-ts/server";
import { startMember } from "@etcd-ts/server";
import {
  type ClientPort,
  type FakeDisk,
  type Joining,
  runServer,
  type ServerConfig,
  startServer,
  unreadMetrics,
  type WaitingReport,
} from "@etcd-ts/server/testing";
import { type ByteStream, streamPair } from "@etcd-ts/wire";
import { isBug } from "../checks/bugs.ts";
import type { Observation } from "../checks/invariants/cluster-invariants.ts";
import type { Origin } from "../checks/invariants/histories.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Settings } from "./config-of.ts";
import type { ProcessClock } from "./process-clock.ts";

type ServerPlace = NonNullable<Parameters<typeof startServer>[0]["place"]>;
type RunningServer = Extract<Awaited<ReturnType<typeof startServer>>, { member: unknown }>;

/** The peers of a server, and the database or the archives and programs that it may use. */
export type Connections = Pick<ServerPlace, "peers" | "journal" | "openArchive" | "runProgram">;

/** The configuration and the ports of a process, and the callbacks of its owner. None is called after `end`. */
export interface Launch extends Pick<MemberPorts, "random" | "openBackend" | "memory"> {
  readonly config: ServerConfig & Settings;
  readonly clock: ProcessClock;
  readonly disk: FakeDisk;
  readonly log: Logger;
  /** Identifies the network and the data of a member that has just started. */
  origin(): Origin;
  /** Called for each start of a server in this process. */
  connect(): Connections;
  /** Adds simulated ports or a defect. The real DNS resolver and witness store are already removed. */
  adaptPorts(ports: MemberPorts): MemberPorts;
  /** Runs before the first start. */
  prepare?(): Promise<void>;
  onJoining?(joining: Joining<MemberPorts, Member>): void;
  /** Called when a member has started, before it looks for a leader. */
  onMember(member: Member): void;
  /** Called when the server has begun to serve clients. */
  onReady?(member: Member): void;
  /** Called on a failed start or a fatal error, after which the process exits. */
  onError(error: Error): void;
  /** Called when the process exits by itself. The owner must then call `end`. */
  onExit(reason: "stopped" | "removed" | "failed"): void;
}

/** The grace periods for in-flight requests, after a signal and after a fatal error. */
const graceMs = { stopped: 5_000, removed: 5_000, failed: 500 } as const;
const smallSegments = { segmentSizeBytes: 16_384 };

/** A simulated server process. The constructor starts it, and `end` terminates it. */
export class ServerProcess {
  readonly clock: ProcessClock;
  readonly config: ServerConfig;
  member: Member | undefined;
  readonly #cluster: Cluster;
  readonly #launch: Launch;
  readonly #streams: ByteStream[] = [];
  readonly #resumedRevisions = new Set<unknown>();
  #server: RunningServer | undefined;
  #joining: Joining<MemberPorts, Member> | undefined;
  #clientPort: ClientPort | undefined;
  #observation: Observation | undefined;
  #stopping: Promise<void> | undefined;

  constructor(cluster: Cluster, launch: Launch) {
    this.clock = launch.clock;
    this.config = launch.config;
    this.#cluster = cluster;
    this.#launch = launch;
    this.#run().catch((error) => this.#fail(error));
  }

  /** Whether the client port is open. */
  get isListening(): boolean {
    return this.#clientPort?.isOpen() === true;
  }

  /** Whether the current server has completed its start. */
  get isReady(): boolean {
    return this.#server !== undefined;
  }

  /** Whether a shutdown has begun, for any reason. */
  get isStopping(): boolean {
    return this.#stopping !== undefined;
  }

  /** Whether the member has applied an entry that its WAL would lose in a power failure. */
  get isAheadOfDisk(): boolean {
    return this.#observation?.isAheadOfDisk() === true;
  }

  /** The reason why the server is waiting for an operator, or undefined if it is not waiting. */
  get waiting(): WaitingReport | undefined {
    return this.#joining?.waiting.report;
  }

  /** The step that an automatic restore has reached, if there is one. */
  get progress(): string | undefined {
    return this.#joining?.waiting.progress;
  }

  /** Returns a connection to the client port, or undefined while the port is closed. */
  connect(): ByteStream | undefined {
    if (!this.isListening) return undefined;

    const [near, far] = streamPair(this.#cluster.clock, this.config.name);
    this.#streams.push(far);
    this.#clientPort!.accept(far);
    return near;
  }

  /** Ends the process at once, like SIGKILL. */
  end(): void {
    this.#forgetServer();
    this.clock.kill();
    for (const stream of this.#streams) stream.destroy();
  }

  /** Shuts down gracefully, as on SIGTERM. A process that is still starting exits at once. */
  shutDown(): Promise<void> {
    this.#stopping ??= this.#stop("stopped");
    return this.#stopping;
  }

  async #run(): Promise<void> {
    await this.#launch.prepare?.();

    const onReady = (server: RunningServer) => {
      if (this.clock.dead) return;
      this.#server = server;
      this.#launch.onReady?.(server.member);
    };
    const ending = await runServer(() => this.#start(), onReady);
    if (ending === "removed") this.#stopping = this.#stop("removed");
  }

  #start(): ReturnType<typeof startServer> {
    // The promises of a killed process still run, and must leave its address to its successor.
    if (this.clock.dead) return new Promise(() => {});

    this.#forgetServer();
    const { config, clock, random, disk, memory, openBackend, adaptPorts } = this.#launch;
    const log = this.#tapLog(this.#launch.log);

    return startServer({
      config,
      ports: { clock, random, disk, log, memory, metrics: unreadMetrics },
      log: { ...log, setLevel() {} },
      metrics: unreadMetrics,
      runtime: "",
      onFatal: (error) => this.#fail(error),
      place: {
        ...this.#launch.connect(),
        connectionClock: clock,
        openBackend,
        walTuning: config.walTuning ?? smallSegments,
        adaptPorts: ({ dns: _dns, witness: _witness, ...ports }) =>
          adaptPorts({ ...ports, openNetwork: (self: PeerIdentity) => this.#tap(ports.openNetwork(self)) }),
        startMember: async (ports, options, start) =>
          this.#observe(await startMember(ports, options, start), start.directory?.storage.raftLog),
        onJoining: (joining) => this.#follow(joining),
        onMember: (member) => this.#started(member),
        onClientPort: (port) => {
          this.#clientPort = port;
        },
      },
    });
  }

  #follow(joining: Joining<MemberPorts, Member>): void {
    if (this.clock.dead) return;

    this.#joining = joining;
    this.#launch.onJoining?.(joining);
    void joining.ended.then(() => {
      this.member = undefined;
      this.#clientPort = undefined;
    });
  }

  #started(member: Member): void {
    if (this.clock.dead) return;

    if (this.config.journal !== undefined) this.#observe(member);
    this.member = member;
    this.#launch.onMember(member);
  }

  #observe(member: Member, raftLog?: Storage): Member {
    const { disk, origin } = this.#launch;
    if (this.clock.dead) return member;

    const startedOn = { disk, origin: origin(), raftLog, resumedRevisions: this.#resumedRevisions };
    this.#observation = this.#cluster.invariants.started(member, startedOn);
    return member;
  }

  /** Returns a logger that records the resumed compactions, which the store does not tell from new ones. */
  #tapLog(log: Logger): Logger {
    const info: Logger["info"] = (message, fields) => {
      if (message === "resume scheduled compaction") this.#resumedRevisions.add(fields?.["scheduled-compact-revision"]);
      log.info(message, fields);
    };
    return { ...log, info };
  }

  /** Makes a transport show each outgoing Raft message to the invariants. It loses those that they cannot check. */
  #tap(network: PeerNetwork): PeerNetwork {
    const send = network.send.bind(network);
    const sendSnapshot = network.sendSnapshot.bind(network);

    network.send = (message) => {
      if (this.#observation === undefined) return;
      this.#observation.sent(message);
      send(message);
    };
    network.sendSnapshot = (message, content) => {
      this.#observation?.sent(message);
      sendSnapshot(message, content);
    };
    return network;
  }

  #forgetServer(): void {
    this.#observation?.end();
    this.#observation = undefined;
    this.#resumedRevisions.clear();
    this.#server = undefined;
    this.member = undefined;
  }

  /** Reports an error, and stops the server even if a shutdown is in progress, as the real process does. */
  #fail(error: Error): void {
    if (this.clock.dead) return;

    this.#report(error);
    this.clock.setTimer(2 * graceMs.failed, () => this.#launch.onExit("failed"));
    this.#stopping = this.#stop("failed");
  }

  #report(error: Error): void {
    if (!this.clock.dead && (!this.#launch.disk.isOff || isBug(error))) this.#launch.onError(error);
  }

  async #stop(reason: keyof typeof graceMs): Promise<void> {
    if (this.clock.dead) return;

    try {
      await this.#server?.stop(graceMs[reason]);
      if (reason === "stopped" && this.isReady && this.member !== undefined) this.#observation?.stopped();
    } catch (error) {
      this.#report(error as Error);
    }
    this.clock.endOfTurn(() => this.#launch.onExit(reason));
  }
}
