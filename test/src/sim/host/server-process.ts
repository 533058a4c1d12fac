/** One run of `etcd` in a simulation: the production loop and start, on simulated ports. */

import type { Logger, Member, MemberPorts } from "@etcd-ts/server";
import { chooseInDirectory } from "@etcd-ts/server/node";
import {
  baseOptions,
  type ClientPort,
  type FakeClock,
  type Joining,
  LifeClock,
  MemoryBackend,
  obeyTrigger,
  type PeerEndpoint,
  PeerServer,
  parseConfig,
  RecoveryTrigger,
  runServer,
  type SeededRandom,
  type ServerConfig,
  startServer,
  unreadMetrics,
  type WaitingReport,
} from "@etcd-ts/server/testing";
import { type ByteStream, streamPair } from "@etcd-ts/wire";
import { connectorOf, type LinkNetwork } from "../cluster/link-network.ts";
import type { SharedStorage } from "../cluster/shared-storage.ts";
import type { ProcessMutation } from "./process-mutation.ts";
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
  /** Settings that take precedence over `argv`. */
  readonly settings?: Partial<ServerConfig>;
  readonly log: Logger;
  /**
   * Called when the process exits by itself. `error` is undefined if it exits because its member was removed. The owner
   * must then call `end`.
   */
  onExit(error?: Error): void;
}

const lockTimeoutMs = 5_000;
const walTuning = { segmentSizeBytes: 16_384 };

/** A simulated server process. The constructor starts it, and `end` terminates it. */
export class ServerProcess {
  readonly clock: LifeClock;
  readonly config: ServerConfig;
  member: Member | undefined;
  readonly #world: Infrastructure;
  readonly #launch: Launch;
  readonly #connections: ByteStream[] = [];
  readonly #ports;
  #joining: Joining<MemberPorts, Member> | undefined;
  #clientPort: ClientPort | undefined;
  #isShuttingDown = false;

  constructor(world: Infrastructure, launch: Launch) {
    this.clock = new LifeClock(world.clock);
    this.#world = world;
    this.#launch = launch;
    this.config = { ...configOf(launch.argv), ...launch.settings };
    this.#ports = portsOf(world, launch, this.clock);
    this.#run().catch((error) => {
      // A shutdown before the member has found a leader is not a failure.
      const lifetime = this.member?.lifetime;
      if (!this.#isShuttingDown || lifetime?.failure !== undefined) this.#exit(error);
    });
  }

  /** Whether the client port is open. */
  get isListening(): boolean {
    return this.#clientPort?.isOpen() === true;
  }

  /** The reason why the server is waiting for an operator, or undefined if it is not waiting. */
  get waiting(): WaitingReport | undefined {
    return this.#joining?.waiting.report;
  }

  /** Returns a connection to the client port, or undefined while the port is closed. */
  connect(): ByteStream | undefined {
    if (!this.isListening) return undefined;

    const [near, far] = streamPair(this.#world.clock, this.#launch.host);
    this.#connections.push(far);
    this.#clientPort!.accept(far);
    return near;
  }

  /** Ends the process at once, like SIGKILL. */
  end(): void {
    this.clock.end();
    this.#world.network.leave(this.#launch.host);
    for (const connection of this.#connections) connection.destroy();
  }

  /** Hands over the leadership and stops the member. The owner must then call `end`. */
  async shutDown(): Promise<void> {
    const { member } = this;
    this.#isShuttingDown = true;
    await member?.handOver();
    if (!this.clock.isOver) await member?.stop();
  }

  async #run(): Promise<void> {
    const ports = this.#ports;
    const { dataDir } = this.config;

    // The fake disk has no modification times, so a request file never looks old.
    const trigger = new RecoveryTrigger({ ...ports, modifiedMs: async () => 0 }, this.config);
    const choice = { keep: "backup", timeoutMs: lockTimeoutMs, onReport() {} } as const;
    await obeyTrigger(trigger, { ...ports, dataDir, keepBackup: () => chooseInDirectory(dataDir, choice, ports) });

    const ending = await runServer(
      () => this.#start(),
      ({ member }) => void trigger.watch(member),
    );
    if (ending === "removed") this.#exit();
  }

  #start(): ReturnType<typeof startServer> {
    this.member = undefined;
    const { mutation } = this.#world;
    const { openBackend, openArchive, witness, ...ports } = this.#ports;
    const config = this.config;

    return startServer({
      config,
      ports,
      log: { ...ports.log, setLevel() {} },
      metrics: ports.metrics,
      runtime: "",
      onFatal: (error) => this.#exit(error),
      place: {
        peers: this.#openPeers(),
        connectionClock: this.clock,
        openBackend,
        openArchive,
        walTuning,
        adaptPorts: ({ dns: _realDns, ...real }) => {
          const simulated = {
            ...real,
            witness: { ...witness, url: config.witnessUrl },
            backup: real.backup && { ...real.backup, uploader: undefined },
          };
          return mutation?.ports?.(simulated) ?? simulated;
        },
        onJoining: (joining) => {
          this.#joining = joining;
          void joining.ended.then(() => {
            this.member = undefined;
            this.#clientPort = undefined;
          });
        },
        onMember: (member) => {
          if (this.clock.isOver) return;
          this.member = member;
          mutation?.member?.(member);
        },
        onClientPort: (port) => {
          this.#clientPort = port;
        },
      },
    });
  }

  #openPeers(): PeerServer {
    const { clock } = this;
    const { network } = this.#world;
    const { host, log } = this.#launch;

    // The promises of a killed process still run, and must leave the address to its successor.
    const listener = {
      address: host,
      serve(endpoint: PeerEndpoint) {
        if (!clock.isOver)
          network.listeners.set(host, Object.assign(network.listeners.get(host) ?? { log }, { endpoint }));
      },
      async close() {
        if (!clock.isOver) network.leave(host);
      },
    };
    return new PeerServer({ ...this.#ports, config: this.config }, connectorOf({ network, clock, from: host }), [
      listener,
    ]);
  }

  #exit(error?: Error): void {
    this.clock.endOfTurn(() => this.#launch.onExit(error));
  }
}

function portsOf({ random, storage }: Infrastructure, { host, volume, log }: Launch, clock: LifeClock) {
  return {
    clock,
    random,
    log,
    metrics: unreadMetrics,
    disk: volume.disk,
    openBackend: (path: string) => (clock.isOver ? new MemoryBackend() : volume.openBackend(path)),
    openArchive: async () => storage.openArchive({ host, clock }),
    witness: { open: async () => storage.openWitness({ host, clock }) },
  };
}

/** Returns the configuration for these flags, without any listener or thread. */
export function configOf(argv: readonly string[]): ServerConfig {
  const noFile = (): never => {
    throw new Error("the simulation has no config file");
  };
  const build = { version: baseOptions.version, gitSha: "", nodeVersion: "", os: "", arch: "" };

  const result = parseConfig({ argv, env: {}, readFile: noFile, parseYaml: noFile, build });
  if (!("config" in result)) throw new Error(`invalid flags: ${JSON.stringify(result)}`);
  return { ...result.config, listenClientUrls: [], listenPeerUrls: [], ioThreads: 0 };
}
