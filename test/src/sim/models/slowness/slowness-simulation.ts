/**
 * Checks progress while nothing fails but something is slow. Every member gets writes, reads and the renewals of one
 * lease, and another lease is abandoned. Each schedule ends with a power failure of all members under load.
 */

import { type MethodInfo, services } from "@etcd-ts/proto";
import type { MemberPorts } from "@etcd-ts/server";
import { SeededRandom } from "@etcd-ts/server/testing";
import { describeError } from "../../checks/bugs.ts";
import { Cluster } from "../../cluster/cluster.ts";
import { memberOptions } from "../../cluster/member-options.ts";
import { Network } from "../../cluster/network.ts";
import { SimulatedHost } from "../../cluster/simulated-host.ts";
import { withFiles } from "../../host/forwarding.ts";
import { bytesOf } from "../../load/build-request.ts";

const { KV, Lease } = services;
const stepMs = 100;
const loadMs = 20_000;
const stallMs = 2_200;
const stallEveryMs = 6_000;
const ttlSeconds = 8;
const abandonedLease = 100n;
/** The timeout of the real peer transport. */
const peerTimeoutMs = 5_000;

/** Fast links that keep their messages in order, as TCP does. A reordered append counts as a failure, not slowness. */
const nearby = { oneWayMs: 0.5, bytesPerMs: 131_072 };

/** One way of being slow, and the progress that the cluster must still make. */
interface Slowness {
  readonly name: string;
  readonly disks?: { readonly of: "leader" | "follower" | "all"; readonly are: "slow" | "stalling" };
  readonly distance?: Network["distance"];
  readonly latencyMsMax: number;
  /** The exact number of changes of leader; default: none. */
  readonly elections?: number;
}

/** The kinds of slowness. Consecutive seeds take them in turn. */
export const slownesses: readonly Slowness[] = [
  { name: "a slow leader", disks: { of: "leader", are: "slow" }, latencyMsMax: 30 },
  { name: "a slow follower", disks: { of: "follower", are: "slow" }, latencyMsMax: 30 },
  { name: "slow disks", disks: { of: "all", are: "slow" }, latencyMsMax: 1_000 },
  { name: "a stalling leader", disks: { of: "leader", are: "stalling" }, latencyMsMax: 3_000, elections: 1 },
  { name: "a stalling follower", disks: { of: "follower", are: "stalling" }, latencyMsMax: 30 },
  { name: "stalling shared storage", disks: { of: "all", are: "stalling" }, latencyMsMax: 3_000 },
  { name: "distant members", distance: { oneWayMs: 100, bytesPerMs: 131_072 }, latencyMsMax: 600 },
  { name: "narrow links", distance: { oneWayMs: 5, bytesPerMs: 32 }, latencyMsMax: 600 },
];

/** Runs the schedule of a seed and returns its first violation, or undefined if it passes. */
export function simulateSlowness(seed: number): Promise<string | undefined> {
  return new SlownessSimulation(seed).run();
}

class SlownessSimulation {
  readonly #world: Cluster = new Cluster((text) => this.#complain(text));
  readonly #slowness: Slowness;
  readonly #random: SeededRandom;
  readonly #network: Network;
  readonly #hosts: SimulatedHost[];
  #slowHosts: readonly SimulatedHost[] = [];
  /** The requests that have no response yet. */
  readonly #pending = new Set<{ readonly name: string; readonly sentMs: number }>();
  /** The highest revision in any response. */
  #revision = 0;
  #complaint: string | undefined;

  constructor(seed: number) {
    const world = this.#world;
    const network = new Network(world, seed, peerTimeoutMs);
    this.#slowness = slownesses[seed % slownesses.length]!;
    this.#random = new SeededRandom(seed);
    this.#network = network;

    const cluster = { bootstrapMembers: 3 + (seed % 3), snapshotCount: 100, tickAdvance: true, preVote: true };
    this.#hosts = Array.from(
      { length: cluster.bootstrapMembers },
      (_, index) =>
        new SimulatedHost({
          world,
          network,
          index,
          seed: seed * 16 + index,
          options: { ...memberOptions(cluster, index), snapshotCatchupEntries: 100 },
          v2Dialect: "3.4",
          mutation: { ports: (ports) => this.#withSlowSyncs(ports, index) },
        }),
    );
  }

  async run(): Promise<string | undefined> {
    try {
      for (const host of this.#hosts) host.start();
      await this.#awaitServing();
      await this.#runSlowly();
      await this.#cutPower();
    } catch (error) {
      this.#complain(describeError(error));
    }
    return this.#complaint;
  }

  async #runSlowly(): Promise<void> {
    const { disks, distance = nearby, elections = 0 } = this.#slowness;
    const all = this.#hosts;
    const leader = all.find(({ life }) => life!.member!.isLeader)!;
    const member = leader.life!.member!;
    const { term } = member;

    for (const id of [abandonedLease, ...all.map((_, index) => leaseOf(index))])
      this.#call(leader, Lease.LeaseGrant, { id, ttl: ttlSeconds });
    await this.#pass(stepMs);

    const follower = all.filter((host) => host !== leader).slice(0, 1);
    this.#slowHosts = disks === undefined ? [] : { leader: [leader], follower, all }[disks.of];
    this.#network.distance = distance;

    const steps = (loadMs + this.#random.below(stallEveryMs)) / stepMs;
    for (let step = 0; step < steps; step++) {
      const key = bytesOf(`k${step % 10}`);
      this.#call(all[this.#random.below(all.length)]!, KV.Put, { key, value: new Uint8Array(1_024) });
      this.#call(all[this.#random.below(all.length)]!, KV.Range, { key });
      if (step % 20 === 0) for (const index of all.keys()) void this.#renew(index);
      await this.#pass(stepMs);
    }

    if (member.term !== term + elections) this.#complain(`${member.term - term} elections, not ${elections}`);
    if (member.lessor.leases().includes(abandonedLease)) this.#complain("the abandoned lease has not expired");
  }

  async #cutPower(): Promise<void> {
    for (const host of this.#hosts) host.crash("power", this.#random.below(1_000));
    this.#pending.clear();
    this.#slowHosts = [];
    await this.#awaitServing();

    for (const host of this.#hosts) this.#call(host, KV.Range, { key: bytesOf("k0") });
    await this.#pass(this.#slowness.latencyMsMax + stepMs);
  }

  async #awaitServing(): Promise<void> {
    for (let seconds = 0; this.#hosts.some(({ life }) => life?.serving !== true); seconds++) {
      if (seconds === 30) throw new Error("a member does not serve");
      await this.#pass(1_000);
    }
    await this.#pass(1_000);
  }

  async #renew(index: number): Promise<void> {
    const end = this.#begin("a renewal");
    const ttl = await this.#hosts[index]!.life!.member!.cluster.leases.renew(leaseOf(index));
    end();
    if (ttl !== ttlSeconds) this.#complain(`a renewal at member ${index} returned ${ttl}`);
  }

  #call<Request, Response extends { header?: { revision: number } | undefined }>(
    { life }: SimulatedHost,
    method: MethodInfo<Request, Response>,
    request: Partial<Request>,
  ): void {
    const end = this.#begin(method.path);
    const known = this.#revision;

    life?.calls.call(method, method.request.create(request), (answer) => {
      end();
      if (!answer.ok) return this.#complain(`${method.path} failed: ${answer.text}`);

      const { revision } = answer.response.header!;
      if (revision < known) this.#complain(`${method.path} returned revision ${revision} after ${known}`);
      this.#revision = Math.max(this.#revision, revision);
    });
  }

  /** Starts to time a request, and returns the function to call with its response. */
  #begin(name: string): () => void {
    const request = { name, sentMs: this.#world.clock.nowMs() };
    this.#pending.add(request);
    return () => {
      this.#checkLatency();
      this.#pending.delete(request);
    };
  }

  async #pass(ms: number): Promise<void> {
    await this.#world.runUntil(this.#world.clock.nowMs() + ms);
    this.#checkLatency();
  }

  #checkLatency(): void {
    const { latencyMsMax } = this.#slowness;
    const [oldest] = this.#pending;
    if (oldest !== undefined && this.#world.clock.nowMs() - oldest.sentMs > latencyMsMax)
      this.#complain(`${oldest.name} takes more than ${latencyMsMax} ms`);
  }

  #withSlowSyncs(ports: MemberPorts, index: number): MemberPorts {
    return withFiles(ports, (file) => ({
      datasync: (done) => void ports.clock.setTimer(this.#syncDelayMs(index), () => file.datasync(done)),
    }));
  }

  #syncDelayMs(index: number): number {
    if (!this.#slowHosts.includes(this.#hosts[index]!)) return 0;
    if (this.#slowness.disks?.are === "slow") return 60 + this.#random.below(80);

    // A stall ends at a slightly different time for each member.
    const leftMs = stallMs - (this.#world.clock.nowMs() % stallEveryMs);
    return leftMs > 0 ? leftMs + this.#random.below(150) : 0;
  }

  #complain(text: string): void {
    this.#complaint ??= `at ${this.#world.clock.nowMs().toFixed(0)} ms, with ${this.#slowness.name}: ${text}`;
  }
}

/** Returns the lease that is renewed at the host with this index. */
function leaseOf(index: number): bigint {
  return BigInt(index + 1);
}
