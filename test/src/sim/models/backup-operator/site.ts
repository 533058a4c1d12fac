/**
 * One cluster of the backup operator model: production, a restore drill, a clone or a replica. Sites share only the
 * clock and the archive.
 */

import { KeyValue, PutRequest, RangeRequest } from "@etcd-ts/proto";
import { type Backend, type Member, type PeerIdentity, silentLogger } from "@etcd-ts/server";
import {
  baseOptions,
  FakeDisk,
  type MemoryArchive,
  MemoryBackend,
  MemoryDisk,
  MemoryNetwork,
  type MemoryObjectStore,
  noPeers,
  ObjectStoreError,
  RecordedMetrics,
  restoreMember,
  type SeededRandom,
} from "@etcd-ts/server/testing";
import { bugReportingLogger, describeError, logHandlerErrors } from "../../checks/bugs.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { raftConfig } from "../../host/config-of.ts";
import { ProcessClock } from "../../host/process-clock.ts";
import type { ProcessMutation } from "../../host/process-mutation.ts";
import { ServerProcess } from "../../host/server-process.ts";

/** The simulated environment that all sites share. `complaints` collects the violations. */
export interface Surroundings extends Cluster {
  readonly random: SeededRandom;
  readonly archive: MemoryArchive;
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
  process: ServerProcess | undefined;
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
    for (const host of this.hosts) host.process ??= this.#launch(host);
  }

  #launch(host: Host): ServerProcess {
    const world = this.#world;
    const network = this.#network;
    let memberId = 0n;
    const clock = new ProcessClock(world.clock, { onKilled: () => network.leave(memberId) });
    clock.wallMs = () => world.clock.wallMs() + host.wallOffsetMs;

    const complain = (text: string) => {
      if (!clock.dead) world.complain(`${this.name}/${host.name} failed: ${text}`);
    };
    const log = bugReportingLogger(complain);
    const openArchive = () => this.#connect(host, clock);
    const openNetwork = (self: PeerIdentity) => {
      memberId = self.memberId;
      return logHandlerErrors(network.join(self), log);
    };

    return new ServerProcess(world, {
      ...this.#storagePorts(host),
      config: { ...raftConfig, ...this.#options(host) },
      clock,
      log,
      origin: () => ({ network, data: host }),
      connect: () => ({ peers: { ...noPeers, client: network.client, openNetwork } }),
      adaptPorts: (real) => {
        const ports = {
          ...real,
          backup: { store: openArchive(), intervalMs, uploader: `${this.name}/${host.name}`, ...this.schedule },
          replicaSource: this.isReplica ? { open: async () => openArchive(), timeline: undefined } : undefined,
        };
        return world.mutation?.ports?.(ports) ?? ports;
      },
      onMember: (member) => world.mutation?.member?.(member),
      onError: (error) => complain(describeError(error)),
      onExit: (reason) => {
        if (reason === "removed") complain("it was removed, although nobody asked for that");
      },
    });
  }

  /** Kills a host's process, like SIGKILL. */
  kill(host: Host): void {
    host.process?.end();
    Object.assign(host, { process: undefined, disk: host.disk.killProcess(), store: host.store.copy() });
  }

  /** Shuts a host down gracefully. */
  async stop(host: Host): Promise<void> {
    await host.process?.shutDown();
    this.kill(host);
  }

  /** Sends a write to one of the members. */
  write(): void {
    const { random, clock } = this.#world;
    const member = this.members[random.below(Math.max(1, this.members.length))];
    const isListening = this.hosts.some(({ process }) => process?.isListening && process.member === member);
    if (member?.serving !== true || !isListening) return;

    const value = `${this.name}:${this.values.size}`;
    this.values.add(value);
    member.propose("put", PutRequest.encode(PutRequest.create({ key, value: text(value) })), (error) => {
      if (error === undefined) this.acknowledged.push({ revision: member.store.currentRevision, atMs: clock.nowMs() });
    });
  }

  #connect(host: Host, clock: ProcessClock): MemoryObjectStore {
    const { archive, random } = this.#world;
    const store = archive.connect();
    const travel = async () => {
      // Most requests take no simulated time, so that a sequence of requests usually completes within one step of the
      // clock.
      if (clock.dead || random.below(8) === 0) await new Promise<void>((resolve) => clock.setTimer(1, resolve));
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
