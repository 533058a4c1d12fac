/**
 * A cluster of members on fakes, in one process. Each host has a disk and a backend that outlive its member; all share
 * one clock and one network. Tests can stall disks, and kill and restart members. Time advances only while a test
 * waits.
 */
import assert from "node:assert/strict";
import { type Logger, SimulatedNetwork, silentLogger } from "../../ports/index.ts";
import {
  type DiskOperation,
  FakeClock,
  FakeDisk,
  LifeClock,
  RecordedMetrics,
  SeededRandom,
  type Survival,
} from "../../ports/testing/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import type { Member } from "../member.ts";
import type { MemberOptions } from "../member-options.ts";
import { drainMicrotasks } from "./adapters/drain-microtasks.ts";
import { baseOptions } from "./base-options.ts";
import { type StartMember, startBareMember } from "./start-bare-member.ts";

/** One host of the cluster. */
export interface HostOf<Started extends Member> {
  readonly name: string;
  readonly url: string;
  disk: FakeDisk;
  readonly store: MemoryDisk;
  /** While set, WAL fsyncs on this host hang. */
  isStuck: boolean;
  /** The duration of a WAL fsync on this host. */
  fsyncMs: number;
  /** Member options for this host's next start. They override the options of the cluster. */
  options: Partial<MemberOptions>;
  /** The clock of the host's current process. */
  clock: LifeClock;
  /** The running member; undefined while the process is down. */
  member: Started | undefined;
  /** The reasons why the member stopped on its own: fatal errors or removal. */
  readonly ends: string[];
}

/** A cluster of members on fakes, whose hosts can be stopped and started. A subclass chooses the kind of member. */
export abstract class ClusterFixture<Started extends Member = Member> {
  protected abstract readonly startMember: StartMember<Started>;
  readonly clock = new FakeClock();
  readonly random = new SeededRandom(13);
  readonly network: SimulatedNetwork;
  readonly hosts: HostOf<Started>[] = [];
  /** The logger for members that start after it is set. */
  log: Logger = silentLogger;
  readonly #options: Partial<MemberOptions>;

  constructor(options: Partial<MemberOptions> = {}, extensionKinds: readonly string[] = []) {
    this.network = new SimulatedNetwork({ clock: this.clock, random: this.random, extensionKinds });
    this.#options = options;
  }

  /** Bootstraps the cluster, which must have no hosts yet, and waits until every member has a cluster version. */
  async found(count: number): Promise<this> {
    for (let i = 1; i <= count; i++) this.add(`m${i}`);
    await Promise.all(this.hosts.map((host) => this.run(host)));
    await this.until(() => this.hosts.every(({ member }) => member?.membership.clusterVersion !== undefined));
    return this;
  }

  /** Adds a host without starting its member. */
  add(name: string): HostOf<Started> {
    const url = `http://${name}:2380`;
    const host: HostOf<Started> = {
      name,
      url,
      disk: new FakeDisk({
        random: this.random,
        clock: this.clock,
        delayMs: (operation) => delayOf(host, operation),
      }),
      store: new MemoryDisk(),
      isStuck: false,
      fsyncMs: 0,
      options: {},
      clock: new LifeClock(this.clock),
      member: undefined,
      ends: [],
    };

    this.hosts.push(host);
    return host;
  }

  /** Starts a host's member; resolves when it runs. */
  async run(host: HostOf<Started>, state: "new" | "existing" = "new"): Promise<Started> {
    const { random, network } = this;
    const clock = new LifeClock(this.clock);
    host.clock = clock;

    const starting = this.startMember(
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
        ...host.options,
        name: host.name,
        dataDir: `${host.name}.etcd`,
        initialCluster: this.hosts.map(({ name, url }) => `${name}=${url}`).join(","),
        initialClusterState: state,
        advertisePeerUrls: [host.url],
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

  /** Kills a host's process, like SIGKILL. Data that it wrote survives, even without fsync. */
  async kill(host: HostOf<Started>): Promise<void> {
    host.clock.end();
    host.disk = host.disk.killProcess();
    this.network.leave(host.member!.memberId);
    host.member = undefined;
  }

  /**
   * Simulates a power loss, or recovers the disk after an injected power loss. `survival` selects which unsynced writes
   * survive.
   */
  cutPower(host: HostOf<Started>, survival: Survival): void {
    host.clock.end();
    host.disk = host.disk.cutPower({ survival });
    if (host.member !== undefined) this.network.leave(host.member.memberId);
    host.member = undefined;
    host.ends.length = 0;
  }

  /** The host whose member considers itself the leader and is recognized by a majority. */
  get leader(): HostOf<Started> | undefined {
    const running = this.hosts.filter(({ member }) => member !== undefined);
    return running.find(
      ({ member }) =>
        member!.isLeader &&
        running.filter((other) => other.member!.leaderId === member!.memberId).length > this.hosts.length / 2,
    );
  }

  /** Advances time and runs pending work until the condition holds. */
  async until(condition: () => boolean): Promise<void> {
    for (let round = 0; round < 5_000 && !condition(); round++) await this.pass(10);
    assert.ok(condition(), "the condition did not hold within 50 simulated seconds");
  }

  /**
   * Advances time until the promise settles or `isAbandoned` returns true. Waiting any longer would speed up the shared
   * clock for other waiters.
   */
  async finish<T>(promise: Promise<T>, isAbandoned = () => false): Promise<T> {
    let isSettled = false;
    const watched = promise.finally(() => {
      isSettled = true;
    });

    watched.catch(() => {});
    await this.until(() => isSettled || isAbandoned());
    return watched;
  }

  /** Runs pending work and advances the clock by `byMs`. */
  async pass(byMs: number): Promise<void> {
    this.clock.runTurn();
    this.clock.advance(byMs);
    await drainMicrotasks();
  }
}

/** One host of a `BareCluster`. */
export type BareClusterHost = HostOf<Member>;

/** A cluster whose members have no optional features. */
export class BareCluster extends ClusterFixture {
  protected readonly startMember = startBareMember;

  /** Bootstraps a cluster and waits until every member has a cluster version. */
  static start(count: number, options: Partial<MemberOptions> = {}): Promise<BareCluster> {
    return new BareCluster(options).found(count);
  }
}

function delayOf({ isStuck, fsyncMs }: HostOf<Member>, { kind, path }: DiskOperation): number {
  if (kind !== "datasync" || !path.includes("/wal")) return 0;
  return isStuck ? 1e9 : fsyncMs;
}
