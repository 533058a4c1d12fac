/**
 * One cluster of the backup operator model: production, a restore drill, a clone or a replica. Sites share only the
 * clock and the archive.
 */

import { KeyValue, PutRequest, RangeRequest } from "@etcd-ts/proto";
import { type Backend, type Logger, type Member, type PeerIdentity, silentLogger } from "@etcd-ts/server";
import {
  baseOptions,
  type FakeClock,
  FakeDisk,
  LifeClock,
  type MemoryArchive,
  MemoryBackend,
  MemoryDisk,
  MemoryNetwork,
  type MemoryObjectStore,
  ObjectStoreError,
  RecordedMetrics,
  restoreMember,
  runServer,
  type SeededRandom,
  startServer,
  unreadMetrics,
} from "@etcd-ts/server/testing";
import { bugReportingLogger, describeError, isBug, logHandlerErrors } from "../../checks/bugs.ts";
import type { ProcessMutation } from "../../host/process-mutation.ts";
import { configOf } from "../../host/server-process.ts";

/** The simulated environment that all sites share. `complaints` collects the violations. */
export interface Surroundings {
  readonly clock: FakeClock;
  readonly random: SeededRandom;
  readonly archive: MemoryArchive;
  readonly complaints: string[];
  readonly mutation: ProcessMutation | undefined;
}

/** A machine, with the settings that an operator can get wrong. */
export interface Host {
  readonly name: string;
  disk: FakeDisk;
  store: MemoryDisk;
  /** The IDs of the backup encryption keys that the host is configured with. */
  keys: readonly string[];
  wallOffsetMs: number;
  isCutOffFromArchive: boolean;
  process: { readonly clock: LifeClock; member?: Member | undefined; memberId?: bigint } | undefined;
}

/** The revision of a store, and the value of the one key that clients write. Every value is written once. */
export interface Reading {
  readonly revision: number;
  readonly value: string;
}

/** The backup upload interval of every site. */
export const intervalMs = 200;
const text = (value: string) => new TextEncoder().encode(value);
const key = text("k");

/** Returns a store's current revision, and the value of the key that clients write. */
export function readingOf({ store }: Pick<Member, "store">): Reading {
  const [kv] = (store.range(RangeRequest.create({ key })) as { kvs: Uint8Array[] }).kvs;
  return { revision: store.currentRevision, value: kv ? new TextDecoder().decode(KeyValue.decode(kv).value) : "" };
}

/** A cluster whose hosts can be started, killed, copied and misconfigured. */
export class Site {
  readonly name: string;
  readonly hosts: Host[];
  /**
   * The values that this site's history may contain: those that it inherited from the site that it was copied from, and
   * those that clients sent to it.
   */
  readonly values = new Set([""]);
  /** The acknowledged writes, oldest first. */
  readonly acknowledged: { readonly revision: number; readonly atMs: number }[] = [];
  isReplica = false;
  schedule = { snapshotIntervalMs: 10_000, retentionMs: 30_000 };
  /** The number of PUT and LIST requests, which cost far more on S3 than the others. */
  chargedRequests = 0;
  readonly #world: Surroundings;
  readonly #network: MemoryNetwork;

  constructor(world: Surroundings, { name, size, keys }: { name: string; size: number; keys: readonly string[] }) {
    this.name = name;
    this.#world = world;
    this.#network = new MemoryNetwork(world);
    this.hosts = Array.from({ length: size }, (_, at) => ({
      name: `m${at + 1}`,
      disk: new FakeDisk(world),
      store: new MemoryDisk(),
      keys,
      wallOffsetMs: 0,
      isCutOffFromArchive: false,
      process: undefined,
    }));
  }

  get members(): Member[] {
    return this.hosts.flatMap(({ process }) => process?.member ?? []);
  }

  get isRunning(): boolean {
    return this.hosts.some(({ process }) => process !== undefined);
  }

  /** Replaces the disks of this site's hosts with copies of another site's disks. */
  copy(other: Site): void {
    for (const [at, { disk, store }] of other.hosts.entries())
      Object.assign(this.hosts[at]!, { disk: disk.copy(), store: store.copy() });
    for (const value of other.values) this.values.add(value);
  }

  /**
   * Creates the data directory of this site's only host, as `etcdutl snapshot restore` does. `fill` writes the restored
   * store.
   */
  async restore(fill: (backend: Backend) => Promise<number>): Promise<void> {
    const [host] = this.hosts as [Host];
    await restoreMember(this.#storagePorts(host), { ...this.#options(host), revisionBump: 1_000 }, fill);
  }

  /** Starts the hosts that are down. */
  start(): void {
    for (const host of this.hosts.filter(({ process }) => process === undefined)) {
      const clock = new LifeClock(this.#world.clock);
      const process: Host["process"] = { clock };
      clock.wallMs = () => this.#world.clock.wallMs() + host.wallOffsetMs;
      host.process = process;

      const complain = (text: string) => {
        if (!clock.isOver) this.#world.complaints.push(`${this.name}/${host.name} failed: ${text}`);
      };
      const onFatal = (error: Error) => complain(describeError(error));
      const log = bugReportingLogger(complain);

      runServer(() => this.#startServer(host, { log, onFatal })).then(
        () => complain("it was removed, although nobody asked for that"),
        (error) => {
          // A shutdown before the member has found a leader is not a failure.
          if (process.member?.stopping !== true || isBug(error)) onFatal(error);
        },
      );
    }
  }

  #startServer(host: Host, { log, onFatal }: { readonly log: Logger; onFatal(error: Error): void }) {
    const { mutation, random } = this.#world;
    const process = host.process!;
    const { clock } = process;
    const { disk, openBackend } = this.#storagePorts(host);
    const { walTuning, ...options } = this.#options(host);
    const connect = () => this.#connect(host, clock);
    process.member = undefined;

    const openNetwork = (self: PeerIdentity) => {
      process.memberId = self.memberId;
      return logHandlerErrors(this.#network.join(self), log);
    };
    const peers = {
      client: this.#network.client,
      openNetwork,
      reaches: () => false,
      stats: undefined,
      showPages() {},
      async close() {},
    };

    return startServer({
      config: { ...configOf([]), ...options },
      ports: { clock, random, disk, log, metrics: unreadMetrics },
      log: { ...log, setLevel() {} },
      metrics: unreadMetrics,
      runtime: "",
      onFatal,
      place: {
        peers,
        connectionClock: clock,
        openBackend,
        walTuning,
        adaptPorts: ({ dns: _realDns, ...real }) => {
          const ports = {
            ...real,
            backup: { store: connect(), intervalMs, uploader: `${this.name}/${host.name}`, ...this.schedule },
            replicaSource: this.isReplica ? { open: async () => connect(), timeline: undefined } : undefined,
          };
          return mutation?.ports?.(ports) ?? ports;
        },
        onMember: (member) => {
          process.member = member;
          mutation?.member?.(member);
        },
      },
    });
  }

  /** Kills a host's process, like SIGKILL. */
  kill(host: Host): void {
    const { clock, memberId } = host.process ?? {};
    clock?.end();
    if (memberId !== undefined) this.#network.leave(memberId);
    Object.assign(host, { process: undefined, disk: host.disk.killProcess(), store: host.store.copy() });
  }

  /** Shuts a host down gracefully. */
  async stop(host: Host): Promise<void> {
    await host.process?.member?.stop();
    this.kill(host);
  }

  /** Sends a write to one of the members. */
  write(): void {
    const { random, clock } = this.#world;
    const member = this.members[random.below(Math.max(1, this.members.length))];
    if (member?.serving !== true) return;
    const value = `${this.name}:${this.values.size}`;
    this.values.add(value);
    member.propose("put", PutRequest.encode(PutRequest.create({ key, value: text(value) })), (error) => {
      if (error === undefined) this.acknowledged.push({ revision: member.store.currentRevision, atMs: clock.nowMs() });
    });
  }

  #connect(host: Host, clock: LifeClock): MemoryObjectStore {
    const { archive, random } = this.#world;
    const store = archive.connect();
    const travel = async () => {
      // Most requests take no simulated time, so that a sequence of requests usually completes within one step of the
      // clock.
      if (clock.isOver || random.below(8) === 0) await new Promise<void>((resolve) => clock.setTimer(1, resolve));
      if (host.isCutOffFromArchive) throw new ObjectStoreError("unavailable", "the destination is down");
    };
    store.readKeys = () => host.keys;
    store.intercept = async ({ kind }, act) => {
      if (kind === "put" || kind === "list") this.chargedRequests++;
      await travel();
      const result = act();
      await travel();
      return result;
    };
    return store;
  }

  #storagePorts({ disk, store }: Host) {
    const { clock, random } = this.#world;
    const openBackend = () => new MemoryBackend({ disk: store });
    return { clock, random, disk, log: silentLogger, metrics: new RecordedMetrics(), openBackend };
  }

  #options({ name }: Host) {
    const urlOf = (host: string) => `http://${host}:2380`;
    const initialCluster = this.hosts.map((host) => `${host.name}=${urlOf(host.name)}`).join(",");
    return {
      ...baseOptions,
      name,
      initialCluster,
      advertisePeerUrls: [urlOf(name)],
      walTuning: { segmentSizeBytes: 65_536 },
    };
  }
}
