/** One machine of the joining model: a disk, flags, and a server that is started as the `etcd` process starts it. */
import { type Logger, type Member, type PeerIdentity, startMember } from "@etcd-ts/server";
import {
  baseOptions,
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
  type SeededRandom,
} from "@etcd-ts/server/testing";
import { type AddressNetwork, ProcessEnd } from "./address-network.ts";

/** The surroundings that all hosts share, and the events that they report. */
export interface HostSurroundings {
  readonly clock: FakeClock;
  readonly random: SeededRandom;
  readonly network: AddressNetwork;
  readonly complaints: string[];
  optionsOf(host: JoiningHost): Partial<JoiningOptions>;
  log(host: JoiningHost, line: { readonly message: string; readonly fields: LogFields | undefined }): void;
  /** The host is about to contact peers under this identity. */
  identified(host: JoiningHost, self: PeerIdentity): void;
  started(host: JoiningHost, member: Member): void;
}

/** The errors with which a start is meant to fail. */
const refusals = /refused the join request|this data directory is a copy/;

/** A machine that can be started, killed, wiped and moved to another URL. */
export class JoiningHost {
  readonly name: string;
  url: string;
  /** Flags of this host alone. */
  options: Partial<JoiningOptions> = {};
  disk: FakeDisk;
  /** The live stores by member ID, which stand for the `store` folders on the disk. */
  stores = new Map<bigint, MemoryDisk>();
  process: { clock: LifeClock; end: ProcessEnd; options: JoiningOptions; member?: Member } | undefined;
  /** The message with which the last start was refused. */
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

  /** The content of the stored join intent, or an empty string. */
  get intent(): string {
    try {
      return new TextDecoder().decode(this.disk.contents(`${memberPaths(baseOptions).member}/join.json`));
    } catch {
      return "";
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
      if (clock.isOver || this.disk.isOff) return;
      if (refusals.test(error.message)) this.refusal = error.message;
      else world.complaints.push(`${this.name} failed: ${error.stack}`);
      exit();
    };
    const joining = new Joining(startMember, { ports: this.#ports(process), options });
    end.routes = (request) => joining.respond(request);
    joining.start({ onFatal: fail, onRemoved: exit }).then((member) => {
      if (clock.isOver) return;
      process.member = member;
      world.started(this, member);
      joining.run(member, exit);
      member.published().catch(() => {});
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

  /** Kills the process and replaces the disk with an empty one. */
  wipe(): void {
    this.kill();
    this.disk = new FakeDisk({ random: this.#world.random, traced: false });
    this.stores = new Map();
  }

  #ports({ clock, end }: NonNullable<JoiningHost["process"]>) {
    const world = this.#world;
    const { disk } = this;
    const write = (message: string, fields?: LogFields) => {
      if (!clock.isOver) world.log(this, { message, fields });
    };
    const log: Logger = { debug() {}, info: write, warn: write, error: write };
    const openNetwork = (self: PeerIdentity) => {
      if (!clock.isOver) world.identified(this, self);
      return end.open(self);
    };
    const openBackend = (path: string) => {
      if (clock.isOver) return new MemoryBackend({ disk: new MemoryDisk() });
      const { memberId } = end.self!;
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
