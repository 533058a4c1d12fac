/**
 * A cluster of real processes on loopback, for suites that kill, restart, add and remove members. Data directories
 * belong to the cluster and outlive their processes; `stop`, or the exit of this process, kills the members and removes
 * their data.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EtcdClient } from "./etcd-client.ts";
import { eventually } from "./eventually.ts";
import { freePorts } from "./free-ports.ts";
import { bin } from "./program.ts";
import { clientOptionsFor, ServerProcess, type ServerTls, urlsOf } from "./server-process.ts";
import type { TlsFiles } from "./tls-files.ts";

/**
 * Number of entries that `outrun` appends. It exceeds the 5,000 entries that etcd retains behind a snapshot, plus the
 * entries until the next snapshot.
 */
const manyEntries = 7_000;
const entriesAtATime = 200;
/**
 * Maximum number of URLs in `--join`. It lists only the first members, like a configuration that is not updated as the
 * cluster grows.
 */
const joinUrlsMax = 3;
const logTailLines = 40;
const busyMachineWarning = /request stats|took too long|slow fdatasync/;

/** The directories of the clusters that have not been stopped. */
const directories = new Set<string>();
process.on("exit", () => directories.forEach(removeDirectory));

/** The host and ports of a member, and the command prefix that runs programs there. */
export interface Place {
  readonly host: string;
  /** The client port and the peer port. */
  readonly ports: readonly [number, number];
  /** Command prefix that runs a program on this host, for example in its network namespace. */
  readonly via?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Data directory; default: a subdirectory of `ProcessCluster.dir`. */
  readonly dataDir?: string;
}

/** The settings that all members of a cluster share. */
export interface ClusterOptions extends ServerTls {
  /** Path of the program that the members run; default: this project's server. */
  readonly binary?: string;
  /** More flags for every member. */
  readonly flags?: readonly string[];
  /** Returns additional flags for the member with this name, which are passed at every start. */
  readonly flagsOf?: (name: string) => readonly string[];
  /**
   * Value of `--bootstrap-expect`. If it is set, the members find each other with `--join` instead of
   * `--initial-cluster`.
   */
  readonly bootstrapExpect?: number;
  /** Allocates the host and ports of a member; default: free ports on 127.0.0.1. */
  readonly place?: (name: string) => Promise<Place>;
  /** Where the cluster creates its directory; default: the system's temporary directory. */
  readonly parentDir?: string;
  /** Longest wait for a member to serve; default 60 s. */
  readonly startTimeoutMs?: number;
}

/** A member's name, addresses and data directory, which outlive its processes. */
export interface ClusterMember {
  readonly name: string;
  readonly place: Place;
  readonly ports: readonly [number, number];
  /** Host and port for clients. */
  readonly endpoint: string;
  readonly clientUrl: string;
  readonly dataDir: string;
  readonly client: EtcdClient;
  /** The advertised peer URL, which `usePeerTls` changes to https. */
  peerUrl: string;
  /** The latest process, which may have exited; undefined before the first start. */
  process: ServerProcess | undefined;
}

/** Additional flags, or another binary, for one start of a member. */
export interface MoreFlags {
  readonly flags?: readonly string[];
  /** Server binary to run instead of `ClusterOptions.binary`. */
  readonly binary?: string;
}

/**
 * A cluster of real server processes. It allocates addresses for members, and starts and observes them, but never calls
 * the membership API.
 */
export class ProcessCluster {
  /** The current members, running or not. */
  readonly members: ClusterMember[] = [];
  /**
   * The cluster's temporary directory. It holds the data directories, and any file that should be removed with them.
   */
  readonly dir: string;
  /** Every member ever planned, including those that `forget` removed from `members`. */
  readonly #planned: ClusterMember[] = [];
  #options: ClusterOptions;
  #token: string | undefined;

  constructor(options: ClusterOptions = {}) {
    this.#options = options;
    this.dir = mkdtempSync(join(options.parentDir ?? tmpdir(), "etcd-cluster-"));
    directories.add(this.dir);
  }

  /** Returns a cluster of the members m1, m2, … without starting them. */
  static async plan(count: number, options: ClusterOptions = {}): Promise<ProcessCluster> {
    const cluster = new ProcessCluster(options);
    for (let i = 1; i <= count; i++) await cluster.plan(`m${i}`);
    return cluster;
  }

  /**
   * Bootstraps a cluster and waits until every member serves. If one does not, stops all and rejects with its output.
   */
  static async start(count: number, options: ClusterOptions = {}): Promise<ProcessCluster> {
    const cluster = await ProcessCluster.plan(count, options);
    try {
      await cluster.runAll();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  /** Host and port of every member, separated by commas as etcdctl takes them. */
  get endpoints(): string {
    return this.members.map(({ endpoint }) => endpoint).join(",");
  }

  /** The latest process of every member that has been started. */
  get processes(): ServerProcess[] {
    return this.members.flatMap(({ process }) => process ?? []);
  }

  /** The last log lines of every current or former member, for a failure report. */
  get logs(): string {
    return this.#planned.map(({ name, process }) => `--- ${name}\n${tailOf(process?.output ?? "")}`).join("\n");
  }

  /** Returns the current member with this name, and throws if there is none. */
  member(name: string): ClusterMember {
    const found = this.members.find((member) => member.name === name);
    assert(found !== undefined, `the cluster has no member ${name}`);
    return found;
  }

  /** Chooses the ports and the data directory of a new member, without starting it. */
  async plan(name: string): Promise<ClusterMember> {
    const place = await (this.#options.place?.(name) ?? loopbackPlace());
    const endpoint = `${place.host}:${place.ports[0]}`;

    const client = new EtcdClient(endpoint, clientOptionsFor(this.#options));
    client.token = this.#token;

    const member: ClusterMember = {
      name,
      place,
      ports: place.ports,
      endpoint,
      ...urlsOf(place, this.#options),
      dataDir: place.dataDir ?? join(this.dir, name),
      client,
      process: undefined,
    };
    this.members.push(member);
    this.#planned.push(member);
    return member;
  }

  /** Starts or restarts all members together, and waits until they serve. */
  async runAll(more: MoreFlags = {}): Promise<void> {
    await Promise.all(this.members.map((member) => this.run(member, "new", more)));
  }

  /** Starts or restarts a member, and waits until it serves. */
  async run(member: ClusterMember, state: "new" | "existing" = "new", more: MoreFlags = {}): Promise<void> {
    const process = await this.spawn(member, state, more);
    await process.waitUntilHealthy(this.#options.startTimeoutMs ?? 60_000);
  }

  /** Starts a member without waiting. `state` is its `--initial-cluster-state`, which `--join` does not need. */
  async spawn(member: ClusterMember, state: "new" | "existing" = "new", more: MoreFlags = {}): Promise<ServerProcess> {
    const { binary = bin("etcd"), flags = [], flagsOf } = this.#options;

    member.process = await ServerProcess.spawn({
      ...this.#options,
      ...member.place,
      binary: more.binary ?? binary,
      name: member.name,
      dataDir: member.dataDir,
      bootstrapsAlone: false,
      flags: [this.#bootstrapFlags(state), flags, flagsOf?.(member.name) ?? [], more.flags ?? []].flat(),
    });
    return member.process;
  }

  /** Drops a member from `members` and closes its client. Its process keeps running until `stop` kills it. */
  forget(member: ClusterMember): void {
    assert(this.members.includes(member), `${member.name} is not a current member`);

    member.client.close();
    this.members.splice(this.members.indexOf(member), 1);
  }

  /** Makes the clients of all members, present and future, send this authentication token. */
  useToken(token: string): void {
    this.#token = token;
    for (const { client } of this.members) client.token = token;
  }

  /** Makes every member require mutual TLS of its peers from its next start on. */
  usePeerTls(peerTls: TlsFiles): void {
    this.#options = { ...this.#options, peerTls };
    for (const member of this.#planned) member.peerUrl = urlsOf(member.place, this.#options).peerUrl;
  }

  /**
   * Waits until a member reports that it is the leader, and returns it. If several do, returns the one with the highest
   * term.
   */
  async leader(): Promise<ClusterMember> {
    return eventually("one member leads", async () => {
      // Tolerate failed status calls, so that a member that is starting or paused does not prevent finding the leader.
      const claims = await Promise.allSettled(this.#running().map((member) => claimOf(member)));
      const leaders = claims.flatMap((claim) => (claim.status === "fulfilled" ? (claim.value ?? []) : []));
      if (leaders.length === 0) for (const claim of claims) if (claim.status === "rejected") throw claim.reason;
      return leaders.sort((left, right) => right.term - left.term)[0]?.member;
    });
  }

  /** Transfers leadership to a member. */
  async lead(member: ClusterMember): Promise<void> {
    await eventually(`${member.name} leads`, async () => {
      const leader = await this.leader();
      if (leader === member) return true;
      const { header } = await member.client.call("Maintenance.Status", {}, 1_000);
      await leader.client.call("Maintenance.MoveLeader", { targetID: header.memberId }, 5_000);
      return undefined;
    });
  }

  /**
   * Waits until all members, etcd-ts or Go, have the same HashKV at the newest revision that any reports. Clients may
   * keep writing.
   */
  async agreeOnKeys(): Promise<void> {
    const hashesAt = (revision: number) =>
      Promise.all(this.members.map(({ client }) => client.call("Maintenance.HashKV", { revision }, 2_000)));
    await eventually("all members hold the same keys", async () => {
      const latest = await hashesAt(0);
      const revisions = new Set(latest.map(({ header }) => Number(header.revision)));
      // etcd 3.4 rejects an explicit revision that equals the compacted one.
      const hashes = revisions.size === 1 ? latest : await hashesAt(Math.max(...revisions));
      return new Set(hashes.map(({ hash }) => hash)).size === 1 ? true : undefined;
    });
  }

  /** Appends enough log entries that a member that missed them needs a snapshot. The entries change no key. */
  async outrun(leader: ClusterMember): Promise<void> {
    const nothing = { key: Buffer.from("none") };
    for (let count = 0; count < manyEntries; count += entriesAtATime)
      await Promise.all(
        Array.from({ length: entriesAtATime }, () => leader.client.call("KV.DeleteRange", nothing).catch(() => {})),
      );
  }

  /**
   * Waits until every running member has the same revision and hash. Go etcd computes other hashes, so use
   * `agreeOnKeys` with Go members.
   */
  async agree(): Promise<void> {
    await eventually("all members hold the same", async () => {
      const running = this.#running();
      const hashes = await Promise.all(running.map(({ client }) => client.call("Maintenance.Hash", {}, 1_000)));
      const states = hashes.map(({ hash, header }) => `${hash} at revision ${header.revision}`);
      if (new Set(states).size === 1) return true;
      throw new Error(running.map(({ name }, index) => `${name} has ${states[index]}`).join(", "));
    });
  }

  /** Returns the data directory of a member. */
  dataDirOf({ dataDir }: ClusterMember): string {
    return dataDir;
  }

  /** Kills every member and closes its client. The data stays until `stop`. */
  async kill(): Promise<void> {
    for (const { client } of this.#planned) client.close();
    await Promise.all(this.#planned.map(({ process }) => process?.kill("SIGKILL")));
  }

  /** Kills every member and removes the cluster's directory. */
  async stop(): Promise<void> {
    await this.kill();
    removeDirectory(this.dir);
  }

  #running(): ClusterMember[] {
    return this.members.filter(({ process }) => process?.alive === true);
  }

  #bootstrapFlags(state: "new" | "existing"): string[] {
    const { bootstrapExpect } = this.#options;
    if (bootstrapExpect !== undefined) {
      const urls = this.#planned.slice(0, joinUrlsMax).map(({ peerUrl }) => peerUrl);
      return ["--join", urls.join(","), "--bootstrap-expect", String(bootstrapExpect)];
    }

    const peers = this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`);
    return ["--initial-cluster", peers.join(","), "--initial-cluster-state", state];
  }
}

/** Returns how many snapshots a member has sent successfully. */
export async function snapshotsSentBy({ clientUrl }: ClusterMember): Promise<number> {
  const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
  const counts = metrics.matchAll(/^etcd_network_snapshot_send_success\{.*\} (\d+)$/gm);
  return Array.from(counts, ([, count]) => Number(count)).reduce((sum, count) => sum + count, 0);
}

/** Returns the member and its term if it reports that it is the leader. */
async function claimOf(member: ClusterMember): Promise<{ member: ClusterMember; term: number } | undefined> {
  const { header, leader } = await member.client.call("Maintenance.Status", {}, 1_000);
  if (leader === "0" || header.memberId !== leader) return undefined;
  return { member, term: Number(header.raftTerm) };
}

/** Returns an address for a member: 127.0.0.1, with a free client port and a free peer port. */
export async function loopbackPlace(): Promise<Place> {
  const [client = 0, peer = 0] = await freePorts(2);
  return { host: "127.0.0.1", ports: [client, peer] };
}

function tailOf(log: string): string {
  const lines = log.split("\n").filter((line) => !busyMachineWarning.test(line));
  return lines.slice(-logTailLines).join("\n");
}

function removeDirectory(path: string): void {
  // At exit, a member that was just killed may still be creating a file.
  rmSync(path, { recursive: true, force: true, maxRetries: 3 });
  directories.delete(path);
}
