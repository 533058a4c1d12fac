/**
 * Tests quotas under crashes, power cuts, partitions and snapshots. Clients put, delete, run nested transactions and
 * revoke leases below nested prefixes, while an operator changes one quota and some rate limits. Every 20 ms, each
 * serving member is checked for the following. A member that has just sent a successful response is also checked for
 * the first two.
 *
 * - The fixed quotas, which were set before the first write, are never exceeded.
 * - The usage that a member tracks equals the total size and number of its keys.
 * - Any two members, across all restarts, have the same limits, usage and revision at the same log index.
 */

import { Compare, KeyValue, type MethodInfo, RangeRequest, RequestOp, services, type TxnRequest } from "@etcd-ts/proto";
import type { Member } from "@etcd-ts/server";
import { SeededRandom } from "@etcd-ts/server/testing";
import { describeError } from "../../checks/bugs.ts";
import type { ExcuseCounts } from "../../checks/excuses.ts";
import { Cluster } from "../../cluster/cluster.ts";
import { memberOptions } from "../../cluster/member-options.ts";
import { Network } from "../../cluster/network.ts";
import { type Mutation, SimulatedHost } from "../../cluster/simulated-host.ts";
import type { Answer } from "../../host/local-calls.ts";
import { bytesOf } from "../../load/build-request.ts";

const { KV, Lease, Quota } = services;
const fixedQuotas = [
  { prefix: "a/", maxBytes: 400, maxKeys: 9 },
  { prefix: "a/1/", maxBytes: 120, maxKeys: 0 },
  { prefix: "b", maxBytes: 0, maxKeys: 4 },
];
const directories = ["a/", "a/1/", "a/2/", "b", "b/", "c/"];
const everything = RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
const recoveryMs = 30_000;

/** The violations that a schedule found, and counts of what it exercised. */
export interface QuotaOutcome {
  readonly complaints: string[];
  readonly excused: ExcuseCounts;
  accepted: number;
  rejected: number;
  /** The number of snapshots that members installed. */
  snapshots: number;
  lives: number;
}

/** Runs the schedule of one seed for the given number of simulated seconds. */
export function simulateQuotas(seed: number, seconds: number, mutation?: Mutation): Promise<QuotaOutcome> {
  return new QuotaSimulation(seed, mutation).run(seconds * 1000);
}

class QuotaSimulation {
  readonly #world: Cluster = new Cluster((text) => this.#complain(text));
  readonly #random: SeededRandom;
  readonly #network: Network;
  readonly #hosts: SimulatedHost[];
  readonly #outcome: QuotaOutcome = {
    complaints: [],
    excused: this.#world.excuses.counts,
    accepted: 0,
    rejected: 0,
    snapshots: 0,
    lives: 0,
  };
  /** Map from log index to the quota state of the first member that was checked at that index. */
  readonly #states = new Map<number, string>();
  readonly #checkedIndexes = new WeakMap<Member, number>();

  constructor(seed: number, mutation: Mutation | undefined) {
    this.#random = new SeededRandom(seed);
    this.#network = new Network(this.#world, seed);
    const plan = { bootstrapMembers: seed % 4 === 0 ? 5 : 3, snapshotCount: 20, tickAdvance: true, preVote: true };
    const member: Mutation["member"] = (started, life) => {
      this.#countSnapshots(started);
      mutation?.member?.(started, life);
    };
    this.#hosts = Array.from({ length: plan.bootstrapMembers }, (_, index) => {
      return new SimulatedHost({
        world: this.#world,
        network: this.#network,
        index,
        seed: seed * 16 + index,
        options: memberOptions(plan, index),
        v2Dialect: "3.4",
        mutation: { ...mutation, member },
      });
    });
  }

  async run(durationMs: number): Promise<QuotaOutcome> {
    await this.#runSchedule(durationMs).catch((error) => this.#complain(describeError(error)));
    return this.#outcome;
  }

  async #runSchedule(durationMs: number): Promise<void> {
    for (const host of this.#hosts) host.start();
    await this.#converge();
    for (const { prefix, ...limits } of fixedQuotas) {
      this.#call(Quota.QuotaSet, { prefix: bytesOf(prefix), ...limits });
      await this.#pass(500);
    }
    const known = this.#hosts[0]!.life?.member?.state.quotas.prefixes.size;
    if (known !== fixedQuotas.length) this.#complain(`${known} quotas were set in a healthy cluster`);
    for (let atMs = 0; atMs < durationMs; atMs += 20) {
      for (let burst = this.#random.below(12) === 0 ? 8 : this.#random.below(2); burst > 0; burst--) this.#request();
      if (this.#random.below(100) === 0) this.#fault();
      await this.#pass(20);
    }
    this.#network.heal();
    for (const host of this.#hosts) {
      host.heal();
      host.start();
    }
    await this.#converge();
    for (const host of this.#hosts) host.crash("power", 0);
    await this.#converge();
    this.#outcome.lives = this.#hosts.reduce((sum, host) => sum + host.lives, 0);
  }

  /**
   * Waits until all members are serving and have the same applied index, so that `#check` has compared their state at
   * that index.
   */
  async #converge(): Promise<void> {
    for (let waitedMs = 0; waitedMs < recoveryMs; waitedMs += 100) {
      await this.#pass(100);
      const indexes = this.#hosts.map(({ life }) => (life?.serving === true ? life.member?.appliedIndex : undefined));
      if (indexes.every((index) => index !== undefined && index === indexes[0])) return;
    }
    this.#complain("the members do not converge");
  }

  async #pass(ms: number): Promise<void> {
    await this.#world.runUntil(this.#world.clock.nowMs() + ms);
    for (const { life } of this.#hosts)
      if (life?.serving === true && life.member !== undefined) this.#check(life.member);
  }

  #fault(): void {
    const random = this.#random;
    const index = random.below(this.#hosts.length);
    const dice = random.below(5);
    const others = [...this.#hosts.keys()].filter((other) => other !== index);
    const links = others.flatMap((other) => [[index, other] as const, [other, index] as const]);
    if (dice === 0) this.#network.cut(links, 500 + random.below(3_000));
    else if (dice === 1) this.#hosts[index]!.cutPowerAfter(1 + random.below(10));
    else this.#hosts[index]!.crash((["power", "kill", "stop"] as const)[dice - 2]!, random.below(3_000));
  }

  #request(): void {
    const random = this.#random;
    const dice = random.below(100);
    const lease = BigInt(1 + random.below(2));
    if (dice < 50) this.#call(KV.Put, { ...this.#put(), lease: random.below(6) === 0 ? lease : 0n });
    else if (dice < 58) this.#call(KV.DeleteRange, this.#delete());
    else if (dice < 85) this.#call(KV.Txn, this.#txn(2));
    else if (dice < 89) this.#call(Lease.LeaseGrant, { id: lease, ttl: 2 });
    else if (dice < 91) this.#call(Lease.LeaseRevoke, { id: lease });
    else if (dice < 93) this.#call(KV.Compact, { revision: this.#hosts[0]!.life?.member?.store.currentRevision ?? 1 });
    else if (dice < 96) this.#call(Quota.QuotaSet, { prefix: bytesOf("c/"), maxKeys: 1 + random.below(5) });
    else if (dice < 97) this.#call(Quota.QuotaDelete, { prefix: bytesOf("c/") });
    else if (dice < 99) this.#call(Quota.RateLimitSet, { name: `u${lease}`, writes: 1 + random.below(100) });
    else this.#call(Quota.RateLimitDelete, { name: `u${lease}` });
  }

  #directory(): string {
    return directories[this.#random.below(directories.length)]!;
  }

  #key(): Uint8Array {
    return bytesOf(this.#directory() + this.#random.below(6));
  }

  #put(): { key: Uint8Array; value: Uint8Array } {
    return { key: this.#key(), value: new Uint8Array(this.#random.below(80)) };
  }

  #delete(): { key: Uint8Array; rangeEnd: Uint8Array } {
    const directory = this.#directory();
    const rangeEnd = this.#random.below(3) === 0 ? bytesOf(`${directory}3`) : new Uint8Array(0);
    return { key: rangeEnd.length > 0 ? bytesOf(directory) : this.#key(), rangeEnd };
  }

  #txn(depth: number): TxnRequest {
    const { Txn, Put, DeleteRange } = KV;
    const operation = (): RequestOp => {
      const dice = this.#random.below(depth > 0 ? 5 : 4);
      if (dice === 4) return RequestOp.create({ requestTxn: this.#txn(depth - 1) });
      if (dice === 3) return RequestOp.create({ requestDeleteRange: DeleteRange.request.create(this.#delete()) });
      return RequestOp.create({ requestPut: Put.request.create(this.#put()) });
    };
    const branch = () => Array.from({ length: 1 + this.#random.below(3) }, operation);
    const isAbsent = Compare.create({ key: this.#key(), version: 0 });
    return Txn.request.create({ compare: [isAbsent], success: branch(), failure: branch() });
  }

  #call<Request>(method: MethodInfo<Request, unknown>, request: Partial<Request>): void {
    const { life } = this.#hosts[this.#random.below(this.#hosts.length)]!;
    if (life?.serving !== true) return;
    const done = (response: Answer<unknown>) => {
      if (response.ok) this.#outcome.accepted++;
      else if (response.text.startsWith("etcdserver: quota exceeded")) this.#outcome.rejected++;
      if (response.ok) this.#checkUse(life.member!);
    };
    life.clock.enter(() => life.calls.call(method, method.request.create(request), done));
  }

  #check(member: Member): void {
    const { appliedIndex, currentRevision } = member.store;
    if (this.#checkedIndexes.get(member) === appliedIndex) return;
    this.#checkedIndexes.set(member, appliedIndex);
    const limits = [...member.state.quotas.rateLimits.values()].map(({ name, writes }) => `${name}=${writes}`).sort();
    const state = `revision ${currentRevision}, ${[...this.#checkUse(member), ...limits].join(", ")}`;
    const first = this.#states.get(appliedIndex) ?? state;
    this.#states.set(appliedIndex, first);
    if (state !== first) this.#complain(`members differ at index ${appliedIndex}: ${first} and ${state}`);
  }

  /** Checks each quota's tracked usage against the stored keys, and returns each quota's limits and usage as text. */
  #checkUse({ store, state: { quotas } }: Member): string[] {
    const range = store.rangeAt(store.currentRevision, everything);
    const records = "kvs" in range ? range.kvs.map((record) => KeyValue.decode(record)) : [];
    return quotas.prefixes.list().map(({ prefix: bytes, maxBytes, maxKeys, usedBytes, usedKeys }) => {
      const prefix = String.fromCharCode(...bytes);
      const below = records.filter(({ key }) => String.fromCharCode(...key).startsWith(prefix));
      const size = below.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
      const text = `${prefix} has ${size} of ${maxBytes} bytes and ${below.length} of ${maxKeys} keys`;
      if (size !== usedBytes || below.length !== usedKeys)
        this.#complain(`${text}, but ${usedBytes} bytes and ${usedKeys} keys are tracked`);
      const isOver = (maxBytes > 0 && size > maxBytes) || (maxKeys > 0 && below.length > maxKeys);
      if (isOver && fixedQuotas.some((fixed) => fixed.prefix === prefix))
        this.#complain(`a quota is exceeded: ${text}`);
      return text;
    });
  }

  /** Counts installed snapshots by hooking the store's `reload`, which nothing else calls. */
  #countSnapshots({ store }: Member): void {
    const reload = store.reload.bind(store);
    store.reload = () => {
      this.#outcome.snapshots++;
      reload();
    };
  }

  #complain(text: string): void {
    this.#outcome.complaints.push(`at ${this.#world.clock.nowMs().toFixed(1)} ms: ${text}`);
  }
}
