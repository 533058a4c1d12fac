/**
 * A cluster of whole members on fakes, one process for all: each has a disk and a live store that survive it, and one clock and
 * one network are shared. Disks can be stuck, processes killed and started again. Time passes only while a test waits.
 */
import assert from "node:assert/strict";
import { type Clock, type Logger, silentLogger, type Timer } from "../../ports/index.ts";
import {
  type DiskOperation,
  FakeClock,
  FakeDisk,
  MemoryBackend,
  MemoryDisk,
  MemoryNetwork,
  RecordedMetrics,
  SeededRandom,
  type Survival,
} from "../../testing/index.ts";
import type { Member } from "../member.ts";
import type { MemberOptions } from "../member-options.ts";
import { startMember } from "../start/start-member.ts";
import { baseOptions } from "./fake-host.ts";

/** Longest chain of promises between two things that happen on fakes. */
const hopsMax = 100;

/** One host of the cluster. */
export interface ClusterHost {
  readonly name: string;
  readonly url: string;
  disk: FakeDisk;
  readonly store: MemoryDisk;
  /** Syncs of its log take for ever while this is set. */
  isStuck: boolean;
  /** Time as its process sees it. */
  clock: LifeClock;
  /** Absent while its process does not run. */
  member: Member | undefined;
  /** Reasons that the process gave when it ended by itself. */
  readonly ends: string[];
}

/** A cluster of members on fakes, whose hosts can be stopped and started. */
export class FakeCluster {
  readonly clock = new FakeClock();
  readonly random = new SeededRandom(13);
  readonly network = new MemoryNetwork({ clock: this.clock, random: this.random });
  readonly hosts: ClusterHost[] = [];
  /** Gets what the members log that start from now on. */
  log: Logger = silentLogger;
  readonly #options: Partial<MemberOptions>;

  constructor(options: Partial<MemberOptions> = {}) {
    this.#options = options;
  }

  /** Founds a cluster and waits until all serve and agree on a version. */
  static start(count: number, options: Partial<MemberOptions> = {}): Promise<FakeCluster> {
    return new FakeCluster(options).found(count);
  }

  /** Does the same with this cluster, which has no hosts yet. */
  async found(count: number): Promise<this> {
    for (let i = 1; i <= count; i++) this.add(`m${i}`);
    await Promise.all(this.hosts.map((host) => this.run(host)));
    await this.until(() => this.hosts.every(({ member }) => member?.membership.clusterVersion !== undefined));
    return this;
  }

  /** A host more, which does not run yet. */
  add(name: string): ClusterHost {
    const url = `http://${name}:2380`;
    const host: ClusterHost = {
      name,
      url,
      disk: new FakeDisk({
        random: this.random,
        clock: this.clock,
        delayMs: (operation) => delayOf(host, operation),
      }),
      store: new MemoryDisk(),
      isStuck: false,
      clock: new LifeClock(this.clock),
      member: undefined,
      ends: [],
    };
    this.hosts.push(host);
    return host;
  }

  /** Starts a host's member; resolves when it runs. */
  async run(host: ClusterHost, state: "new" | "existing" = "new"): Promise<Member> {
    const { random, network } = this;
    const clock = new LifeClock(this.clock);
    host.clock = clock;
    const starting = startMember(
      {
        clock,
        random,
        disk: host.disk,
        log: this.log,
        metrics: new RecordedMetrics(),
        openBackend: () => new MemoryBackend({ disk: host.store }),
        openNetwork: (self) => network.join(self),
        peerClient: network.client,
      },
      {
        ...baseOptions,
        ...this.#options,
        name: host.name,
        dataDir: `${host.name}.etcd`,
        initialCluster: this.hosts.map(({ name, url }) => `${name}=${url}`).join(","),
        initialClusterState: state,
        advertisePeerUrls: [host.url],
        walTuning: { syncMode: "pool" },
      },
      {
        onFatal: (error) => host.ends.push(error.message),
        onRemoved: () => host.ends.push("removed"),
      },
    );
    const member = await this.finish(starting, () => clock.isOver);
    host.member = member;
    void member.published().catch(() => {});
    return member;
  }

  /** Ends a host's process without warning; what it wrote stays. */
  async kill(host: ClusterHost): Promise<void> {
    host.clock.end();
    host.disk = host.disk.killProcess();
    this.network.leave(host.member!.memberId);
    host.member = undefined;
  }

  /** Cuts a host's power, or makes the best of a cut that has happened: unsynced writes survive as told. */
  cutPower(host: ClusterHost, survival: Survival): void {
    host.clock.end();
    host.disk = host.disk.cutPower({ survival });
    if (host.member !== undefined) this.network.leave(host.member.memberId);
    host.member = undefined;
    host.ends.length = 0;
  }

  /** The host whose member leads, by its own word and that of most. */
  get leader(): ClusterHost | undefined {
    const running = this.hosts.filter(({ member }) => member !== undefined);
    return running.find(
      ({ member }) =>
        member!.isLeader &&
        running.filter((other) => other.member!.leaderId === member!.memberId).length > this.hosts.length / 2,
    );
  }

  /** Lets time and pending work pass until the condition holds. */
  async until(condition: () => boolean): Promise<void> {
    for (let round = 0; round < 5_000 && !condition(); round++) await this.pass(10);
    assert.ok(condition(), "waited in vain");
  }

  /** Lets time pass until the promise settles, or never will: whoever waited on would make time pass faster for all. */
  async finish<T>(promise: Promise<T>, isInVain = () => false): Promise<T> {
    let isSettled = false;
    const watched = promise.finally(() => {
      isSettled = true;
    });
    watched.catch(() => {});
    await this.until(() => isSettled || isInVain());
    return watched;
  }

  /** Lets this much time, and what is pending, pass. */
  async pass(byMs: number): Promise<void> {
    this.clock.runTurn();
    this.clock.advance(byMs);
    for (let hop = 0; hop < hopsMax; hop++) await undefined;
  }
}

/** The clock of one process: what it asked for dies with it. */
export class LifeClock implements Clock {
  readonly #world: FakeClock;
  #isOver = false;
  /** Callbacks that came due while the process was stopped, in order; undefined while it runs. */
  #held: (() => void)[] | undefined;

  constructor(world: FakeClock) {
    this.#world = world;
  }

  /** From now on nothing runs any more. */
  end(): void {
    this.#isOver = true;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Stops the process as SIGSTOP does: it notices nothing of the time until `resume`. */
  pause(): void {
    this.#held ??= [];
  }

  resume(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const run of held) this.#enter(run);
  }

  nowMs(): number {
    return this.#world.nowMs();
  }

  wallMs(): number {
    return this.#world.wallMs();
  }

  isBusy(): boolean {
    return this.#world.isBusy();
  }

  setTimer(delayMs: number, run: () => void): Timer {
    return this.#world.setTimer(delayMs, () => this.#enter(run));
  }

  endOfTurn(run: () => void): void {
    this.#world.endOfTurn(() => this.#enter(run));
  }

  afterTurn(run: () => void): void {
    this.endOfTurn(run);
  }

  #enter(run: () => void): void {
    if (this.#held !== undefined) this.#held.push(run);
    else if (!this.#isOver) run();
  }
}

function delayOf({ isStuck }: ClusterHost, { kind, path }: DiskOperation): number {
  return isStuck && kind === "datasync" && path.includes("/wal") ? 1e9 : 0;
}
