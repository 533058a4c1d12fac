/**
 * A cluster of real processes, with its network, a small disk for the first member, clients and outage measurements.
 * Episodes use it to inject and heal faults.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  Bystander,
  type BystanderReport,
  type ClusterMember,
  eventually,
  makeSmallDisk,
  ProcessCluster,
  type SeededRandom,
  type SmallDisk,
} from "../../harness/index.ts";
import type { Arena } from "./arena.ts";
import type { Measured } from "./outages.ts";
import { probe } from "./probe.ts";
import { bystanderPrefix, type Recorder, Seat } from "./recorder.ts";

const diskBytes = 420 * 1024 * 1024;
const commonFlags = ["--log-level", "info", "--snapshot-count", "500"];
const ownFlags = ["--snapshot-catchup-entries", "200"];
/** The time allowed after healing for the leader and its followers to reconnect. */
const settleMs = 1_500;

/** A server of another implementation, and the flags that it needs in addition to etcd's usual ones. */
export interface OtherServer {
  readonly binary: string;
  readonly flags: readonly string[];
}

/** The network, random number generator, recorder and server programs that a `Stage` uses. */
export interface StageParts {
  readonly arena: Arena;
  readonly random: SeededRandom;
  readonly recorder: Recorder;
  /** Returns the program that a member runs; undefined for etcd-ts. */
  programOf(name: string): OtherServer | undefined;
}

/** The cluster under test, with its network and clients. `start` bootstraps it. */
export class Stage {
  readonly cluster: ProcessCluster;
  readonly arena: Arena;
  readonly random: SeededRandom;
  readonly recorder: Recorder;
  readonly disk: SmallDisk;
  readonly measured: Measured[] = [];
  readonly complaints: string[] = [];
  readonly #programOf: StageParts["programOf"];
  readonly #seats = new Map<string, Seat>();
  readonly #hosts = new Map<string, number>();
  readonly #dir = mkdtempSync(join(tmpdir(), "etcd-chaos-"));
  #lives = 0;
  #bystander: Bystander | undefined;

  constructor(parts: StageParts) {
    this.arena = parts.arena;
    this.random = parts.random;
    this.recorder = parts.recorder;
    this.disk = makeSmallDisk(join(this.#dir, "disk"), diskBytes);
    this.#programOf = parts.programOf;
    this.cluster = new ProcessCluster({ flags: commonFlags, place: (name) => this.#place(name) });
  }

  /** Returns whether a member runs etcd-ts. */
  isOurs({ name }: ClusterMember): boolean {
    return this.#programOf(name) === undefined;
  }

  /** Bootstraps a cluster of three members. */
  async start(): Promise<void> {
    for (const name of ["m1", "m2", "m3"]) await this.cluster.plan(name);
    await Promise.all(this.cluster.members.map((member) => this.run(member)));
  }

  async #place(name: string) {
    const place = await this.arena.place(name);
    if (name !== "m1") return place;
    const options = [place.env?.["NODE_OPTIONS"], this.disk.env["NODE_OPTIONS"]].filter((one) => one !== undefined);
    const both = options.length === 0 ? {} : { NODE_OPTIONS: options.join(" ") };
    return { ...place, dataDir: join(this.disk.dir, "data"), env: { ...place.env, ...this.disk.env, ...both } };
  }

  /** Starts or restarts a member, and makes it available to clients once it serves requests. */
  async run(member: ClusterMember, state: "new" | "existing" = "new"): Promise<void> {
    await this.cluster.run(member, state, this.#programOf(member.name) ?? { flags: ownFlags });
    this.#seat(member);
  }

  #seat(member: ClusterMember): void {
    const host = this.#hosts.get(member.name) ?? this.#hosts.size;
    this.#hosts.set(member.name, host);
    const seat = new Seat({ name: member.name, host, life: ++this.#lives, endpoint: member.endpoint });
    this.#seats.set(member.name, seat);
    void member.process!.exited.then(() => this.#leave(seat));
  }

  #leave(seat: Seat): void {
    seat.close();
    if (this.#seats.get(seat.name) === seat) this.#seats.delete(seat.name);
  }

  /** Runs `act` while a `Bystander` client uses the cluster, and resolves with that client's report. */
  async withBystander(expectsFaults: boolean, act: () => Promise<void>): Promise<BystanderReport> {
    const endpoints = this.cluster.members.map(({ endpoint }) => endpoint);
    const bystander = await Bystander.start({ endpoints, prefix: bystanderPrefix, expectsFaults });
    this.#bystander = bystander;
    try {
      await act();
    } catch (error) {
      await bystander.stop().catch(() => {});
      throw error;
    }
    return await bystander.stop();
  }

  /** Switches the `Bystander` client to the endpoints of `members`, as an operator would before removing a member. */
  announce(members: readonly ClusterMember[]): void {
    this.#bystander?.follow(members.map(({ endpoint }) => endpoint));
  }

  /** Returns the connection to a randomly chosen running member, or undefined if none is running. */
  pick(): Seat | undefined {
    return this.#seats.size === 0 ? undefined : this.random.pick([...this.#seats.values()]);
  }

  /** Returns the client connections to these members. */
  seatsOf(members: readonly ClusterMember[]): Seat[] {
    return members.flatMap(({ name }) => this.#seats.get(name) ?? []);
  }

  /** Returns the leader, and the followers in random order. */
  async roles(): Promise<{
    leader: ClusterMember;
    followers: ClusterMember[];
    others: (of: ClusterMember) => ClusterMember[];
  }> {
    const leader = await this.cluster.leader();
    const others = (of: ClusterMember) => this.cluster.members.filter((member) => member !== of);
    const followers = others(leader);
    if (this.random.below(2) === 0) followers.reverse();
    return { leader, followers, others };
  }

  /** Measures the write outage that a fault causes on the members that should keep serving. */
  async measure(fault: string, on: readonly ClusterMember[], limitMs: number): Promise<void> {
    const { term } = this.recorder;
    const outage = await probe(this.recorder, () => this.seatsOf(on));
    if (outage === undefined) this.complain(`${fault}: writes did not resume`);
    else this.measured.push({ fault, limitMs, ...outage, splits: Math.max(0, this.recorder.term - term - 1) });
  }

  /** Heals the network, and waits until every member serves reads and has had time to reconnect. */
  async settle(): Promise<void> {
    this.arena.heal();
    await eventually("every member serves reads", async () => {
      for (const { client } of this.cluster.members) {
        const key = Buffer.from("settled");
        await client.call("KV.Range", { key, limit: 1 }, 1_000);
      }
      return true;
    });
    await sleep(settleMs);
  }

  complain(text: string): void {
    this.complaints.push(text);
  }

  /** Kills every member. Their data stays available for inspection until `stop`. */
  async kill(): Promise<void> {
    for (const seat of this.#seats.values()) this.#leave(seat);
    await this.cluster.kill();
  }

  /** Stops the cluster and removes its files. Call it after `kill`. */
  async stop(): Promise<void> {
    await this.cluster.stop();
    this.disk.remove();
    rmSync(this.#dir, { recursive: true, force: true });
  }
}
