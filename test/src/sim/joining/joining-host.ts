/** One machine of the joining model: a disk, flags, and a server that is started as the `etcd` process starts it. */

import { type Logger, type Member, type PeerIdentity, startMember } from "@etcd-ts/server";
import {
  baseOptions,
  DiskError,
  type FakeClock,
  FakeDisk,
  Joining,
  type JoiningOptions,
  LifeClock,
  type LogFields,
  MemoryBackend,
  MemoryDisk,
  memberPaths,
  RecordedMetrics,
  type RecoveryOptions,
  type RecoveryResult,
  requestRecovery,
  type SeededRandom,
} from "@etcd-ts/server/testing";
import { bugReportingLogger, describeError, isBug, logHandlerErrors } from "../bugs.ts";
import type { Excuse, Excuses } from "../excuses.ts";
import type { ProcessMutation } from "../process-mutation.ts";
import { type AddressNetwork, ProcessEnd } from "./address-network.ts";

/** The simulated environment that all hosts share, and the callbacks through which they report events. */
export interface HostSurroundings {
  readonly clock: FakeClock;
  readonly random: SeededRandom;
  readonly network: AddressNetwork;
  readonly complaints: string[];
  readonly excuses: Excuses;
  readonly mutation: ProcessMutation | undefined;
  optionsOf(host: JoiningHost): Partial<JoiningOptions>;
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
  options: Partial<JoiningOptions> = {};
  disk: FakeDisk;
  /** The backend stores by member ID. They simulate the `store` folders on the disk. */
  stores = new Map<bigint, MemoryDisk>();
  process: { clock: LifeClock; end: ProcessEnd; options: JoiningOptions; member?: Member } | undefined;
  /** The error message with which the member last refused to start. */
  refusal: string | undefined;
  readonly #world: HostSurroundings;

  constructor(world: HostSurroundings, { name, url }: { readonly name: string; readonly url: string }) {
    this.name = name;
    this.url = url;
    this.#world = world;
    this.disk = new FakeDisk({ random: world.random, traced: false });
  }

  get member(): Member | undefined {
    return this.process?.member;
  }

  /** The content of `member/join.json`, or an empty string if the file does not exist. */
  get intent(): string {
    try {
      return new TextDecoder().decode(this.disk.contents(`${memberPaths(baseOptions).member}/join.json`));
    } catch (error) {
      if (error instanceof DiskError && error.code === "ENOENT") return "";
      throw error;
    }
  }

  /** Starts the server unless it is running. It exits by itself when it is refused or removed. */
  start(): void {
    if (this.process !== undefined) return;
    const world = this.#world;
    const clock = new LifeClock(world.clock);
    const end = new ProcessEnd(world.network, { url: this.url, clock });
    const options: JoiningOptions = {
      ...baseOptions,
      name: this.name,
      advertisePeerUrls: [this.url],
      walTuning: { segmentSizeBytes: 65_536 },
      join: undefined,
      peerAuth: { tokenFile: undefined, hasMutualTls: false, hasClientCertAuth: false },
      ...world.optionsOf(this),
      ...this.options,
    };
    const process: JoiningHost["process"] = { clock, end, options };
    this.process = process;
    const exit = () => {
      if (this.process === process) this.kill();
    };
    const fail = (error: Error) => {
      if (clock.isOver || (this.disk.isOff && !isBug(error))) return;
      if (process.member === undefined && world.excuses.accept(error, refusals)) this.refusal = error.message;
      else world.complaints.push(`${this.name} failed: ${describeError(error)}`);
      exit();
    };

    const ports = this.#ports(process);
    const joining = new Joining(startMember, { ports: world.mutation?.ports?.(ports) ?? ports, options });
    end.routes = (request) => {
      const response = joining.respond(request);
      response?.catch((error) => ports.log.debug("a join request failed", { error }));
      return response;
    };

    void joining.ended.then(exit);
    joining.start({ onFatal: fail }).then((member) => {
      if (clock.isOver) return;
      process.member = member;
      world.started(this, member);
      world.mutation?.member?.(member);
      joining.run(member);
      member.published().catch((error) => ports.log.debug("failed to publish the member", { error }));
    }, fail);
  }

  /** Ends the process at once. A power cut also loses what was not fsynced. */
  kill({ isPowerCut = false } = {}): void {
    if (this.process === undefined) return;
    const { clock, end } = this.process;
    clock.end();
    void end.close();
    this.#world.network.ends.delete(end.url);
    this.process = undefined;
    this.disk = isPowerCut ? this.disk.cutPower() : this.disk.killProcess();
    for (const [id, store] of this.stores) this.stores.set(id, store.copy());
  }

  /** Runs `etcdutl recover-quorum` on the disk. */
  async recover(options: Omit<RecoveryOptions, "dataDir"> = {}): Promise<RecoveryResult["outcome"]> {
    const { clock, random, complaints } = this.#world;
    const log = bugReportingLogger((text) => void complaints.push(text));
    const openBackend = () => new MemoryBackend({ disk: [...this.stores.values()].at(-1)!.copy() });

    const ports = { disk: this.disk, clock, random, log, openBackend };
    return (await requestRecovery(ports, { ...options, dataDir: baseOptions.dataDir })).outcome;
  }

  /** Kills the process and replaces the disk with an empty one. */
  wipe(): void {
    this.kill();
    this.disk = new FakeDisk({ random: this.#world.random, traced: false });
    this.stores = new Map();
  }

  #ports({ clock, end }: NonNullable<JoiningHost["process"]>) {
    const world = this.#world;
    const { disk } = this;
    const bugs = bugReportingLogger((text) => {
      if (!clock.isOver) world.complaints.push(`${this.name}: ${text}`);
    });
    const write = (message: string, fields?: LogFields) => {
      bugs.info(message, fields);
      if (!clock.isOver) world.log(this, { message, fields });
    };
    const log: Logger = { ...bugs, info: write, warn: write, error: write };
    logHandlerErrors(end, log);

    const openNetwork = (self: PeerIdentity) => {
      if (!clock.isOver) world.identified(this, self);
      return end.open(self);
    };
    const openBackend = (path: string) => {
      if (clock.isOver) return new MemoryBackend({ disk: new MemoryDisk() });
      // A quorum recovery opens the store before the member's ID is known to the network, so fall back to the newest
      // store.
      const memberId = end.self?.memberId ?? [...this.stores.keys()].at(-1)!;
      if (!this.stores.has(memberId)) {
        this.stores.set(memberId, new MemoryDisk());
        disk.place(`${path}/data`, new Uint8Array(0));
      }
      return new MemoryBackend({ disk: this.stores.get(memberId)! });
    };
    const metrics = new RecordedMetrics();
    return { clock, random: world.random, disk, log, metrics, peerClient: end, openNetwork, openBackend };
  }
}
