/**
 * A machine of the operations model: an address, a volume, flags, and a supervisor that restarts `etcd` whenever it
 * exits.
 */

import type { Logger, Member } from "@etcd-ts/server";
import type { LogFields, ServerConfig } from "@etcd-ts/server/testing";
import { bugReportingLogger, describeError } from "../../checks/bugs.ts";
import type { Excuse } from "../../checks/excuses.ts";
import { type Infrastructure, startNetworkedProcess } from "../../cluster/networked-process.ts";
import { configOf, type Settings } from "../../host/config-of.ts";
import type { ServerProcess } from "../../host/server-process.ts";
import { Volume } from "../../host/volume.ts";

/** The parts of the simulation that a `Machine` uses. */
export interface Surroundings extends Infrastructure {
  note(message: string, fields?: LogFields): void;
}

/** The identity and the configuration of a machine. */
export interface MachineSpec {
  readonly name: string;
  readonly host: string;
  /** Returns the flags other than the name, the URLs and the data directory. It is called at each start. */
  flags(): readonly string[];
  /** Set for a pod of the chart. */
  readonly pod?: Pod | undefined;
}

/** The additions of `etcd statefulset` to a server. */
export interface Pod {
  /** Returns the settings that have no flag. It is called at each start. */
  adaptConfig(config: ServerConfig): ServerConfig;
  runProgram(words: readonly string[]): Promise<void>;
}

const shutdownMsMax = 10_000;
const restartMsMin = 500;
const restartMsMax = 8_000;

/** A simulated machine that runs `etcd` under a supervisor. The service is initially stopped; call `start`. */
export class Machine {
  readonly name: string;
  host: string;
  flags: MachineSpec["flags"];
  /** Takes precedence over the flags from the next start on. */
  settings: Settings = {};
  volume: Volume;
  process: ServerProcess | undefined;
  /**
   * The errors with which the process may exit without causing a violation, given the faults injected into this
   * machine.
   */
  readonly expectedExits: Excuse[] = [];
  readonly #world: Surroundings;
  readonly #pod: Pod | undefined;
  #isSupervised = false;
  #hasExited = false;
  #startFlags: readonly string[] = [];
  #restartMs = restartMsMin;

  constructor(world: Surroundings, { name, host, flags, pod }: MachineSpec) {
    this.name = name;
    this.host = host;
    this.flags = flags;
    this.volume = new Volume(world.random);
    this.#world = world;
    this.#pod = pod;
  }

  get member(): Member | undefined {
    return this.process?.member;
  }

  /** Whether a server process on this volume has exited by itself, and no process is listening now. */
  get hasExited(): boolean {
    return this.#hasExited && this.process?.isListening !== true;
  }

  /** Whether the flags have changed since the last start. */
  get hasOldFlags(): boolean {
    return this.flags().join() !== this.#startFlags.join();
  }

  get peerUrl(): string {
    return `http://${this.host}:2380`;
  }

  get clientUrl(): string {
    return `http://${this.host}:2379`;
  }

  /** Starts the service, unless it is running. */
  start(): void {
    this.#isSupervised = true;
    this.#restartMs = restartMsMin;
    this.#launch();
  }

  /** Kills the process, and keeps it down until `start`. */
  stop({ isPowerCut = false } = {}): void {
    this.#isSupervised = false;
    this.#kill(isPowerCut);
  }

  /** Kills the process, which the supervisor then restarts with a backoff. */
  crash({ isPowerCut = false } = {}): void {
    this.#kill(isPowerCut);
    this.#world.clock.setTimer(this.#restartMs + 100 * this.#world.random.below(10), () => this.#launch());
    this.#restartMs = Math.min(restartMsMax, 2 * this.#restartMs);
  }

  /** Shuts the member down gracefully, and keeps it down until `start`. Kills it if that takes too long. */
  async shutDown(): Promise<void> {
    this.#isSupervised = false;
    await Promise.race([
      this.process?.shutDown(),
      new Promise<void>((resolve) => this.#world.clock.setTimer(shutdownMsMax, resolve)),
    ]);
    this.stop();
  }

  /** Restarts the service on another volume, by default an empty one. */
  replaceVolume(volume = new Volume(this.#world.random)): void {
    this.stop();
    this.volume = volume;
    this.#hasExited = false;
    this.start();
  }

  #kill(isPowerCut: boolean): void {
    this.process?.end();
    this.process = undefined;
    this.volume.detach({ isPowerCut });
  }

  #launch(): void {
    if (this.process !== undefined || !this.#isSupervised) return;
    const { name, host, volume } = this;
    const world = this.#world;
    this.#startFlags = this.flags();
    const argv = [
      `--name=${name}`,
      `--initial-advertise-peer-urls=${this.peerUrl}`,
      `--advertise-client-urls=${this.clientUrl}`,
      ...this.#startFlags,
    ];

    const config = { ...configOf(argv), ...this.settings };
    const pod = this.#pod;

    this.process = startNetworkedProcess(world, {
      host,
      volume,
      config: pod?.adaptConfig(config) ?? config,
      ...(pod && { runProgram: pod.runProgram }),
      log: this.#logger(),
      mutation: world.mutation,
      onError: (error) => {
        world.note(`${name}@${host} exits`, { error: error.message });
        if (!world.excuses.accept(error, this.expectedExits)) world.complain(`${name} failed: ${describeError(error)}`);
      },
      onExit: (reason) => {
        const isPowerCut = volume.disk.isOff;
        world.note(`${name}@${host} has exited`, { reason });
        this.#hasExited ||= reason !== "stopped" && !isPowerCut;
        this.crash({ isPowerCut });
      },
    });
  }

  #logger(): Logger {
    const { disk } = this.volume;
    const bugs = bugReportingLogger((text) => this.#world.complain(`${this.name}: ${text}`));
    const write = (message: string, fields?: LogFields) => {
      // Ignore log lines from a killed process, whose pending promises still run.
      if (disk.isOff) return;
      bugs.info(message, fields);
      this.#world.note(`${this.name}@${this.host} ${message}`, fields);
    };
    return { ...bugs, info: write, warn: write, error: write };
  }
}
