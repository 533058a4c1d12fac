/** One machine of the joining model: a volume and a server process, without a supervisor. */

import type { Logger, Member, MemberPorts, PeerIdentity } from "@etcd-ts/server";
import {
  type FakeDisk,
  type LogFields,
  onlyOnce,
  type RecoveryOptions,
  type RecoveryResult,
  requestRecovery,
  type ServerConfig,
} from "@etcd-ts/server/testing";
import { bugReportingLogger, describeError, logHandlerErrors } from "../../checks/bugs.ts";
import type { Excuse } from "../../checks/excuses.ts";
import { hostOf } from "../../cluster/link-network.ts";
import { type Infrastructure, startNetworkedProcess } from "../../cluster/networked-process.ts";
import { configOf, dataDir } from "../../host/config-of.ts";
import type { ProcessMutation } from "../../host/process-mutation.ts";
import type { ServerProcess } from "../../host/server-process.ts";
import { Volume } from "../../host/volume.ts";
import { toolPortsOf } from "../operations/recover-tool.ts";

/** The simulated environment that all hosts share, and the callbacks through which they report events. */
export interface HostSurroundings extends Infrastructure {
  /** Returns whether the next message is lost. */
  loses(): boolean;
  optionsOf(host: JoiningHost): Partial<ServerConfig>;
  log(host: JoiningHost, line: { readonly message: string; readonly fields: LogFields | undefined }): void;
  /** Called when the host is about to contact its peers with the member and cluster IDs in `self`. */
  identified(host: JoiningHost, self: PeerIdentity): void;
  started(host: JoiningHost, member: Member): void;
}

/** The errors with which a server deliberately refuses to start. */
const refusals: readonly Excuse[] = [
  { name: "refused join", errorClass: Error, message: /refused the join request/ },
  { name: "no start on a copied data directory", errorClass: Error, message: /this data directory is a copy/ },
];

/** A machine that can be started, killed, wiped and moved to another URL. */
export class JoiningHost {
  readonly name: string;
  url: string;
  /** The options of this host, which override the options that all hosts share. */
  options: Partial<ServerConfig> = {};
  volume: Volume;
  process: ServerProcess | undefined;
  /** The error message with which the member last refused to start. */
  refusal: string | undefined;
  readonly #world: HostSurroundings;

  constructor(world: HostSurroundings, { name, url }: { readonly name: string; readonly url: string }) {
    this.name = name;
    this.url = url;
    this.#world = world;
    this.volume = new Volume(world.random);
  }

  get host(): string {
    return hostOf(this.url);
  }

  get disk(): FakeDisk {
    return this.volume.disk;
  }

  get member(): Member | undefined {
    return this.process?.member;
  }

  /** The content of `member/join.json`, or an empty string if the file does not exist. */
  get intent(): string {
    return this.volume.textOf(`${dataDir}/member/join.json`);
  }

  /** Starts the server unless it is running. It exits by itself when it is refused or removed. */
  start(): void {
    if (this.process !== undefined) return;
    const world = this.#world;
    const { name, url, host, volume } = this;
    const argv = [
      `--name=${name}`,
      `--initial-advertise-peer-urls=${url}`,
      `--advertise-client-urls=http://${host}:2379`,
      `--join=${url}`,
    ];

    this.process = startNetworkedProcess(world, {
      host,
      volume,
      config: { ...configOf(argv), ...world.optionsOf(this), ...this.options },
      log: this.#logger(),
      mutation: this.#probes(),
      onError: (error) => {
        if (this.member !== undefined || !world.excuses.accept(error, refusals))
          return world.complain(`${name} failed: ${describeError(error)}`);

        this.refusal = error.message;
        this.kill();
      },
      onExit: () => this.kill({ isPowerCut: this.disk.isOff }),
    });
  }

  /** Ends the process at once. A power cut also loses what was not fsynced. */
  kill({ isPowerCut = false } = {}): void {
    if (this.process === undefined) return;
    this.process.end();
    this.process = undefined;
    this.volume.detach({ isPowerCut });
  }

  /** Runs `etcdutl recover` on the disk. */
  async recover({ once, ...options }: Omit<RecoveryOptions, "dataDir"> & { once?: string } = {}) {
    const ports = { ...toolPortsOf(this.#world, this), log: this.#logger() };
    let outcome: RecoveryResult["outcome"] | "tokenUsed" = "tokenUsed";
    const request = async () => ({ outcome } = await requestRecovery(ports, { ...options, dataDir }));
    await (once === undefined ? request() : onlyOnce(ports.disk, { dataDir, once }, request));
    return outcome as RecoveryResult["outcome"] | "tokenUsed";
  }

  /** Kills the process and replaces the disk with an empty one. */
  wipe(): void {
    this.kill();
    this.volume = new Volume(this.#world.random);
  }

  /** Returns the world's mutation, with the hooks that feed its checks and lose Raft messages. */
  #probes(): ProcessMutation {
    const world = this.#world;
    const { disk } = this;

    return {
      ports: (common) => {
        const ports = (world.mutation?.ports?.(common) ?? common) as typeof common & MemberPorts;
        const openNetwork = (self: PeerIdentity) => {
          if (disk === this.disk) world.identified(this, self);
          const network = logHandlerErrors(ports.openNetwork(self), ports.log);
          const send = network.send.bind(network);
          network.send = (message) => (world.loses() ? undefined : send(message));
          return network;
        };
        return { ...ports, openNetwork };
      },
      member: (member) => {
        world.started(this, member);
        world.mutation?.member?.(member);
      },
    };
  }

  /** Returns a logger that is silent once its process is killed, which replaces the handle of the disk. */
  #logger(): Logger {
    const world = this.#world;
    const { disk } = this;
    const bugs = bugReportingLogger((text) => {
      if (disk === this.disk) world.complaints.push(`${this.name}: ${text}`);
    });
    const write = (message: string, fields?: LogFields) => {
      bugs.info(message, fields);
      if (disk === this.disk) world.log(this, { message, fields });
    };
    return { ...bugs, info: write, warn: write, error: write };
  }
}
