/**
 * One run of `etcd` in the operations model. It connects the real components as `startServer` does, on simulated ports.
 */
import { type Logger, type Member, type MemberPorts, type PeerClient, registerV3, startMember } from "@etcd-ts/server";
import {
  baseOptions,
  type FakeClock,
  Joining,
  LifeClock,
  localFacts,
  MemoryBackend,
  PeerAuth,
  type PeerEndpoint,
  PeerTransport,
  parseConfig,
  RecordedMetrics,
  RecoveryTrigger,
  type SeededRandom,
  type ServerConfig,
  type WaitingReport,
} from "@etcd-ts/server/testing";
import { type ByteStream, GrpcServer, streamPair } from "@etcd-ts/wire";
import type { ProcessMutation } from "../process-mutation.ts";
import { connectorOf, type LinkNetwork } from "./link-network.ts";
import type { SharedStorage } from "./shared-storage.ts";
import type { Volume } from "./volume.ts";

/** The parts of the world that every process uses. */
export interface Infrastructure {
  readonly clock: FakeClock;
  readonly random: SeededRandom;
  readonly network: LinkNetwork;
  readonly storage: SharedStorage;
  readonly mutation: ProcessMutation | undefined;
}

/** The machine and the command line of a process. */
export interface Launch {
  readonly host: string;
  readonly volume: Volume;
  readonly argv: readonly string[];
  readonly log: Logger;
  /**
   * Called when the process exits by itself. `error` is undefined if it exits because its member was removed. The owner
   * must then call `end`.
   */
  onExit(error?: Error): void;
  /**
   * Called when the server restarts without exiting its process. The owner must then call `end`, and create a new
   * `ServerProcess`.
   */
  onRestart(): void;
}

const peerRequestTimeoutMs = 5_000;
const starting = { status: 503, headers: {}, body: new TextEncoder().encode("the member is starting\n") };
/** The WAL options. The sync mode is `pool`, because a simulated disk can make only an asynchronous fsync hang. */
const walTuning = { segmentSizeBytes: 16_384, syncMode: "pool" } as const;

/** A simulated server process. The constructor starts it, and `end` terminates it. */
export class ServerProcess {
  readonly clock: LifeClock;
  member: Member | undefined;
  /** Whether the client port is open. */
  isListening = false;
  readonly #world: Infrastructure;
  readonly #launch: Launch;
  readonly #config: ServerConfig;
  readonly #connections: ByteStream[] = [];
  #transport: PeerTransport | undefined;
  #joining: Joining<MemberPorts, Member> | undefined;
  #grpc: GrpcServer | undefined;

  constructor(world: Infrastructure, launch: Launch) {
    this.clock = new LifeClock(world.clock);
    this.#world = world;
    this.#launch = launch;
    this.#config = configOf(launch.argv);
    this.#start().catch((error) => this.#exit(error));
  }

  /** The reason why the server is waiting for an operator, or undefined if it is not waiting. */
  get waiting(): WaitingReport | undefined {
    return this.#joining?.waiting.report;
  }

  /** Returns a connection to the client port, or undefined while the port is closed. */
  connect(): ByteStream | undefined {
    if (!this.isListening) return undefined;
    if (this.#grpc === undefined) {
      this.#grpc = new GrpcServer({ clock: this.clock });
      registerV3(this.#grpc, { member: this.member!, log: this.#launch.log });
    }

    const [near, far] = streamPair(this.#world.clock, this.#launch.host);
    this.#connections.push(far);
    this.#grpc.accept(far);
    return near;
  }

  /** Ends the process at once, like SIGKILL. */
  end(): void {
    this.clock.end();
    this.#world.network.leave(this.#launch.host);
    for (const connection of this.#connections) connection.destroy();
  }

  async #start(): Promise<void> {
    const { network, mutation } = this.#world;
    const { host, log } = this.#launch;
    const config = this.#config;

    const ports = this.#ports();
    const options = { ...config, version: baseOptions.version, walTuning };
    const joining = new Joining(startMember, { ports: mutation?.ports?.(ports) ?? ports, options });
    this.#joining = joining;
    network.listeners.set(host, { endpoint: this.#endpoint(joining), log });

    // The fake disk has no modification times, so a request file never looks old.
    const trigger = new RecoveryTrigger({ ...ports, modifiedMs: async () => 0 }, config);
    await trigger.consume();

    void joining.ended.then((ending) =>
      ending === "restart" ? this.clock.endOfTurn(() => this.#launch.onRestart()) : this.#exit(),
    );
    const member = await joining.start({ onFatal: (error) => this.#exit(error) });
    if (this.clock.isOver) return;
    this.member = member;
    joining.run(member);
    void trigger.watch(member);
    member.doctor.addFacts(() => localFacts(config, { member, auditFailure: undefined, accessWarnings: () => [] }));
    mutation?.member?.(member);

    const { leaders, isolation } = member.cluster;
    const stopWatching = leaders.onMissing(() => {
      this.isListening ||= isolation.begin();
    });
    try {
      await member.published();
    } catch (error) {
      // A shutdown before the member has found a leader is not a failure. Real failures are reported through `onFatal`.
      if (member.lifetime.isOver && member.lifetime.failure === undefined) return;
      // As in a real server, a member that has stored a quarantine is started again.
      if (joining.isEnding) return;
      throw error;
    }

    stopWatching();
    isolation.end();
    this.isListening = true;
  }

  #exit(error?: Error): void {
    this.clock.endOfTurn(() => this.#launch.onExit(error));
  }

  #ports(): MemberPorts {
    const { clock } = this;
    const { random, network, storage } = this.#world;
    const { host, volume, log } = this.#launch;
    const { peerAuth, witnessUrl, backup } = this.#config;
    const metrics = new RecordedMetrics();
    const connector = connectorOf({ network, clock, from: host });
    const ask: PeerClient["ask"] = (url, request) =>
      connector.request(url, { headers: {}, ...request, timeoutMs: peerRequestTimeoutMs });

    return {
      clock,
      random,
      log,
      metrics,
      disk: volume.disk,
      peerAuth: new PeerAuth(volume.disk, peerAuth),
      peerClient: { ask },
      openBackend: (path) => (clock.isOver ? new MemoryBackend() : volume.openBackend(path)),
      openNetwork: (self) => {
        this.#transport = new PeerTransport({ self, connector, clock, log, metrics });
        return this.#transport;
      },
      witness: { url: witnessUrl, open: async () => storage.openWitness({ host, clock }) },
      backup: backup && { ...backup, store: storage.openArchive({ host, clock }) },
    };
  }

  /** Routes requests as `PeerServer` does. */
  #endpoint(joining: Joining<MemberPorts, Member>): PeerEndpoint {
    return {
      onStream: (request) => {
        joining.heard(request.headers);
        return this.#transport?.endpoint.onStream(request) ?? { refusal: starting };
      },
      onUpload: async (request, body) => this.#transport?.endpoint.onUpload(request, body) ?? starting,
      onRequest: async (request, body) => {
        const { method, path } = request;
        const early = method === "POST" ? joining.respond({ method, path, body }) : undefined;
        return early ?? this.#transport?.endpoint.onRequest(request, body) ?? starting;
      },
    };
  }
}

function configOf(argv: readonly string[]): ServerConfig {
  const noFile = (): never => {
    throw new Error("the simulation has no config file");
  };
  const build = { version: baseOptions.version, gitSha: "", nodeVersion: "", os: "", arch: "" };

  const result = parseConfig({ argv, env: {}, readFile: noFile, parseYaml: noFile, build });
  if (!("config" in result)) throw new Error(`invalid flags: ${JSON.stringify(result)}`);
  return result.config;
}
