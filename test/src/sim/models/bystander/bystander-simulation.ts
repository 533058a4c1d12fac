/**
 * Runs well-behaved clients (`bystander.ts`) through disturbances: large deletes and revocations, pauses, slow and hung
 * disks, restarts, leadership transfers and maintenance. Beyond the clients' own checks, health probes of undisturbed
 * members must pass unless an election is due, and a write may fail only if its own member is disturbed or may be cut
 * off.
 *
 * Deleting a key blocks its member for `deleteMs`, so that a few hundred keys stand for millions. Odd seeds have
 * authentication on, every fourth has a single member, and every fifth runs on a journal. With a witness there are two
 * or four members, and half of them or the witness may also fail. Every witness schedule has a partition, and 3,072
 * consecutive seeds cut every set of links.
 */

import {
  authpb,
  errorCodeOfText,
  type MethodInfo,
  PutRequest,
  RangeRequest,
  RequestOp,
  services,
} from "@etcd-ts/proto";
import { buckets, createOpsMember, type MemberPorts } from "@etcd-ts/server";
import { SeededRandom } from "@etcd-ts/server/testing";
import { describeError } from "../../checks/bugs.ts";
import type { Excuses } from "../../checks/excuses.ts";
import { isUnavailable } from "../../checks/v3/outcome.ts";
import { Cluster } from "../../cluster/cluster.ts";
import { JournalSimulation } from "../../cluster/journal-simulation.ts";
import { memberOptions } from "../../cluster/member-options.ts";
import { Network } from "../../cluster/network.ts";
import { type Mutation, SimulatedHost } from "../../cluster/simulated-host.ts";
import { WitnessSimulation } from "../../cluster/witness-simulation.ts";
import { leavesQuorum, waitsForWitness, witnessPartition } from "../../faults/witness-partition.ts";
import { witnessHosts } from "../../faults/witness-plan.ts";
import { forwarding, withFiles } from "../../host/forwarding.ts";
import type { ProcessClock } from "../../host/process-clock.ts";
import { bytesOf } from "../../load/build-request.ts";
import { Bystander, bystanderTtl, bystanderUser, watchedRange } from "./bystander.ts";

const { Auth, KV, Lease, Lock, Maintenance } = services;
const tickMs = 100;
const deleteMs = 10;
const tombstoneKeyBytes = 18;
const putsPerTxn = 100;
/** The timeout of a health probe. It equals the default in Kubernetes. */
const probeMsMax = 1_000;
/** The timeout of the real peer transport. */
const peerTimeoutMs = 5_000;
/** The number of reads that each member receives during a leadership transfer, one per millisecond. */
const transferReadCount = 30;
/** The time for which a leader that reaches only half of the members waits for the witness before it steps down. */
const witnessWaitMs = 2_000;
/** The time that a member has to catch up after a disturbance, possibly by a snapshot. */
const catchUpMs = 1_000;
const calmMs = 4_000;
const recoveryMs = 30_000;

const disturbances = [
  "delete",
  "revoke",
  "shortPause",
  "longPause",
  "slowDisk",
  "hungDisk",
  "restart",
  "moveLeader",
  "maintenance",
] as const;
const witnessDisturbances = ["halfLoss", "halfLoss", "witnessLoss"] as const;
type Disturbance = (typeof disturbances | typeof witnessDisturbances)[number] | "partition";

/**
 * The parameters of one run. By default the seed selects eight disturbances, or, with a witness, two disturbances plus
 * a partition.
 */
export interface BystanderPlan {
  readonly seed: number;
  readonly disturbances?: readonly Disturbance[];
  readonly mutation?: Mutation;
  readonly witness?: boolean;
}

/**
 * Runs a plan and returns its first violation, or undefined if it passes. Adds the failures that were tolerated to
 * `excuses`.
 */
export function simulateBystanders(plan: BystanderPlan, excuses?: Excuses): Promise<string | undefined> {
  return new BystanderSimulation(plan).run(excuses);
}

class BystanderSimulation {
  readonly #plan: BystanderPlan;
  readonly #world: Cluster = new Cluster((text) => this.#complain(text));
  readonly #random: SeededRandom;
  readonly #network: Network;
  readonly #hosts: SimulatedHost[];
  readonly #witness: WitnessSimulation | undefined;
  readonly #bystanders: Bystander[] = [];
  /** The time until which fsync calls hang, by host index. */
  readonly #hungUntilMs: number[] = [];
  /** The hosts whose health probes must currently pass. */
  #healthy: readonly SimulatedHost[] = [];
  /** For each host, the time until which the writes that are sent to it are allowed to fail. */
  readonly #disturbedUntilMs = new Map<SimulatedHost, number>();
  #phase = "the start";
  #complaint: string | undefined;

  constructor(plan: BystanderPlan) {
    const { seed, mutation } = plan;
    this.#plan = plan;
    this.#random = new SeededRandom(seed);
    this.#network = new Network(this.#world, seed, peerTimeoutMs);
    const bootstrapMembers = plan.witness === true ? witnessHosts(seed) : seed % 4 === 0 ? 1 : 3;
    const cluster = { bootstrapMembers, snapshotCount: 50, tickAdvance: true, preVote: true };
    const around = { world: this.#world, hosts: () => this.#hosts, complain: (text: string) => this.#complain(text) };
    this.#witness = plan.witness === true ? new WitnessSimulation({ ...around, seed }) : undefined;
    const journal = seed % 5 === 0 && plan.witness !== true ? new JournalSimulation({ ...around, seed }) : undefined;
    journal?.heal();
    this.#hosts = Array.from({ length: cluster.bootstrapMembers }, (_, index) => {
      const own: Mutation = {
        ...mutation,
        ports: (ports, store) => this.#withHangs(withCostlyDeletes(mutation?.ports?.(ports, store) ?? ports), index),
      };
      return new SimulatedHost({
        world: this.#world,
        network: this.#network,
        index,
        seed: seed * 16 + index,
        options: { ...memberOptions(cluster, index), walTuning: { segmentSizeBytes: 256 * 1024 } },
        v2Dialect: "3.4",
        mutation: this.#witness?.connecting(index, own) ?? own,
        journal,
      });
    });
  }

  async run(excuses: Excuses | undefined): Promise<string | undefined> {
    await this.#runSchedule().catch((error) => this.#complain(describeError(error)));

    excuses?.add(this.#world.excuses.counts);
    return this.#complaint;
  }

  async #runSchedule(): Promise<void> {
    for (const host of this.#hosts) host.start();
    await this.#recover();
    if (this.#plan.seed % 2 === 1) await this.#enableAuth();
    for (const home of this.#hosts.keys()) await this.#addBystander(home);
    for (const name of this.#plan.disturbances ?? this.#draw()) {
      if (this.#complaint !== undefined) break;
      this.#phase = name;
      this.#healthy = this.#hosts;
      await this.#disturb(name);
      await this.#recover();
    }
    await this.#pass(2 * calmMs);
  }

  #draw(): Disturbance[] {
    if (this.#witness === undefined) return Array.from({ length: 8 }, () => this.#pick(disturbances));
    const possible = [...disturbances, ...witnessDisturbances];
    return [this.#pick(possible), this.#pick(possible), "partition"];
  }

  async #disturb(name: Disturbance): Promise<void> {
    const random = this.#random;
    const leader = this.#leader;
    const victim = random.below(2) === 0 ? leader : this.#pick(this.#hosts);
    if (name === "delete" || name === "revoke") return this.#deleteMany(name);
    if (name === "maintenance") return this.#maintain();
    if (name === "halfLoss") return this.#loseHalf(victim);
    if (name === "partition") return this.#partition();
    if (name === "witnessLoss") {
      this.#witness?.do({ kind: "witnessCut", hosts: [...this.#hosts.keys()], forMs: 5_000 }, 0);
      return this.#pass(5_000);
    }
    if (name === "shortPause") {
      leader.pause(200 + random.below(500));
      return this.#pass(1_000);
    }
    if (name === "slowDisk") {
      for (const host of this.#hosts) host.slowDown({ delayMs: 20 + random.below(100), forMs: 5_000 });
      return this.#pass(5_000);
    }
    if (name === "moveLeader") return this.#moveLeader(leader);
    const forMs = name === "hungDisk" ? 9_000 : name === "restart" ? random.below(3_000) : 5_000 + random.below(1_500);
    // Probes may fail if the leader is disturbed, or with two members: the survivor waits an election timeout before it
    // uses the witness.
    this.#healthy = victim === leader || this.#hosts.length === 2 ? [] : this.#hosts.filter((host) => host !== victim);
    if (this.#hosts.length === 1) {
      // Skip the hung disk for a single member: no other member could serve renewals and watches, so the clients would
      // time out.
      if (name === "hungDisk") return;
      for (const bystander of this.#bystanders) bystander.excuse(forMs);
    }
    this.#excuseWrites([victim], forMs);
    if (name === "longPause") victim.pause(forMs);
    else if (name === "restart") victim.crash(this.#pick(["stop", "kill", "power"] as const), forMs);
    else this.#hungUntilMs[this.#hosts.indexOf(victim)] = this.#nowMs + forMs;
    await this.#pass(forMs);
  }

  /** Cuts the power of half of the hosts, starting with `victim`, for longer than the TTL of a bystander's lease. */
  async #loseHalf(victim: SimulatedHost): Promise<void> {
    const hosts = this.#hosts;
    const forMs = 2 * bystanderTtl * 1000;
    this.#healthy = [];
    for (let i = 0; i < hosts.length / 2; i++) hosts[(hosts.indexOf(victim) + i) % hosts.length]!.crash("power", forMs);
    await this.#pass(forMs);
  }

  /**
   * Cuts the links that the seed selects, for longer than a bystander's lease TTL. In some runs, witness responses are
   * also lost or delayed. No lease may be lost, and renewals may pause only while there is no quorum.
   */
  async #partition(): Promise<void> {
    const partition = witnessPartition(this.#hosts.length, Math.floor(this.#plan.seed / 3));
    const forMs = bystanderTtl * 1000 + witnessWaitMs + 1_000;
    const isLossy = this.#random.below(4) === 0;
    this.#healthy = [];
    this.#excuseWrites(this.#hosts, forMs);
    this.#network.cut(partition.links, forMs);
    this.#witness?.do({ kind: "witnessCut", hosts: partition.cutOff, forMs }, 0);
    if (isLossy) this.#witness?.do({ kind: "witnessWeather", lossShare: 200, delayMs: 700, forMs }, 0);
    const reliable = isLossy ? { ...partition, cutOff: [...this.#hosts.keys()] } : partition;
    for (const bystander of this.#bystanders) {
      bystander.partition(forMs);
      if (!leavesQuorum(reliable)) bystander.excuse(forMs);
      else if (waitsForWitness(reliable, this.#hosts.indexOf(this.#leader))) bystander.excuse(witnessWaitMs);
    }
    await this.#pass(forMs);
  }

  /**
   * Transfers leadership while every member receives a health probe, a write and a series of reads. All of them must
   * succeed.
   */
  async #moveLeader(leader: SimulatedHost): Promise<void> {
    const targetId = this.#pick(this.#hosts).life?.member?.memberId ?? 0n;
    let pending = 0;
    const succeeded = () => pending--;
    for (const host of this.#hosts) {
      pending += 1 + transferReadCount;
      this.#probe(host);
      this.#write(host, succeeded);
      for (let ms = 0; ms < transferReadCount; ms++) this.#world.clock.setTimer(ms, () => this.#read(host, succeeded));
    }
    await this.#call(Maintenance.MoveLeader, { targetId }, { host: leader });
    await this.#pass(2_000);
    if (pending > 0) this.#complain(`${pending} requests during a leadership transfer did not succeed`);
  }

  /**
   * Writes many keys under a watched or unwatched prefix, and deletes them in one entry that takes longer than a
   * lease's TTL to apply.
   */
  async #deleteMany(how: "delete" | "revoke"): Promise<void> {
    const prefix = this.#pick(["w/big", "x/big"]);
    const txnCount = Math.ceil((bystanderTtl * 1000) / deleteMs / putsPerTxn) + 1;
    const lease = how === "revoke" ? ((await this.#call(Lease.LeaseGrant, { ttl: 60 }))?.id ?? 0n) : 0n;
    for (let txn = 0; txn < txnCount; txn++) {
      const success = Array.from({ length: putsPerTxn }, (_, at) =>
        RequestOp.create({ requestPut: PutRequest.create({ key: bytesOf(`${prefix}/${txn}/${at}`), lease }) }),
      );
      await this.#call(KV.Txn, { success });
    }
    const range = { key: bytesOf(`${prefix}/`), rangeEnd: bytesOf(`${prefix}0`) };
    const response = await (how === "revoke"
      ? this.#call(Lease.LeaseRevoke, { id: lease }, { mayTimeOut: true })
      : this.#call(KV.DeleteRange, range, { mayTimeOut: true }));
    if (response !== undefined && prefix === "w/big") this.#expect(response.header!.revision, txnCount * putsPerTxn);
  }

  async #maintain(): Promise<void> {
    await this.#pass(2_000);
    const revision = Math.min(...this.#bystanders.map(({ nextRevision }) => nextRevision - 1));
    await this.#call(KV.Compact, { revision, physical: true });
    for (const host of this.#hosts) await this.#call(Maintenance.Defragment, {}, { host });
  }

  async #enableAuth(): Promise<void> {
    for (const name of ["root", bystanderUser]) {
      await this.#call(Auth.UserAdd, { name, options: { noPassword: true } });
      await this.#call(Auth.RoleAdd, { name });
      await this.#call(Auth.UserGrantRole, { user: name, role: name });
    }
    const perm = { permType: authpb.PermissionType.READWRITE, ...watchedRange };
    await this.#call(Auth.RoleGrantPermission, { name: bystanderUser, perm });
    await this.#call(Auth.AuthEnable, {});
  }

  async #addBystander(home: number): Promise<void> {
    const lease = BigInt(home + 1);
    await this.#call(Lease.LeaseGrant, { id: lease, ttl: bystanderTtl });
    await this.#call(Lock.Lock, { name: bytesOf(`w/lock${home}`), lease });
    const complain = (text: string) => this.#complain(`bystander ${home}: ${text}`);
    this.#bystanders.push(new Bystander({ world: this.#world, hosts: this.#hosts, home, lease, complain }));
  }

  async #recover(): Promise<void> {
    await this.#pass(calmMs);
    if (!(await this.#holds(() => this.#hosts.every(({ life }) => life?.serving === true))))
      this.#complain("a member does not serve again");
    if (!(await this.#holds(() => this.#witness?.isReleased !== false))) this.#complain("the witness is not released");
  }

  async #holds(condition: () => boolean): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < recoveryMs && !condition(); waitedMs += tickMs) await this.#pass(tickMs);
    return condition();
  }

  /** Advances the clock by `ms`, while the bystanders run, another client writes, and members are probed. */
  async #pass(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms && this.#complaint === undefined; passedMs += tickMs) {
      for (const bystander of this.#bystanders) bystander.tick();
      if (this.#bystanders.length > 0 && this.#random.below(2) === 0) this.#write(this.#pick(this.#hosts));
      if (this.#random.below(3) === 0) for (const host of this.#healthy) this.#probe(host);
      await this.#world.runUntil(this.#nowMs + tickMs);
    }
  }

  #excuseWrites(hosts: readonly SimulatedHost[], forMs: number): void {
    for (const host of hosts) this.#disturbedUntilMs.set(host, this.#nowMs + forMs + catchUpMs);
  }

  #write(host: SimulatedHost, onAcknowledged?: () => void): void {
    const { life } = host;
    if (life?.serving !== true) return;

    const startedMs = this.#nowMs;
    const failed = (text: string) => {
      const isExcused = startedMs <= (this.#disturbedUntilMs.get(host) ?? 0) && isUnavailable(text);
      if (isExcused) this.#world.excuses.count("failed write on a disturbed member");
      else this.#complain(`a write to member ${this.#hosts.indexOf(host)} failed: ${text}`);
    };

    const request = PutRequest.create({ key: bytesOf(`w/${this.#random.below(10)}`) });
    life.clock.enter(() =>
      life.calls.call(KV.Put, request, (answer) => {
        if (!answer.ok) return failed(answer.text);
        this.#expect(answer.response.header!.revision, 1);
        onAcknowledged?.();
      }),
    );
  }

  #read({ life }: SimulatedHost, onSuccess: () => void): void {
    const request = RangeRequest.create({ key: bytesOf("w/0") });
    life?.clock.enter(() => life.calls.call(KV.Range, request, (answer) => answer.ok && onSuccess()));
  }

  #expect(revision: number, count: number): void {
    for (const bystander of this.#bystanders) bystander.expect(revision, count);
  }

  #probe(host: SimulatedHost): void {
    const { life } = host;
    if (life?.member === undefined) return;
    const ops = createOpsMember(life.member, { setLogLevel() {}, vars: () => ({}) });
    const healthy = this.#healthy;
    let problem: string | undefined = "no response";
    life.clock.enter(() => {
      void ops.read({ serializable: false }).then((outcome) => {
        problem = outcome;
      });
    });
    this.#world.clock.setTimer(probeMsMax, () => {
      if (problem !== undefined && healthy === this.#healthy)
        this.#complain(`the probe of member ${this.#hosts.indexOf(host)} failed: ${problem}`);
    });
  }

  /** Calls a gRPC method as root, and advances the clock until the response arrives. */
  async #call<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Partial<Request>,
    { host = this.#pick(this.#hosts), mayTimeOut = false } = {},
  ): Promise<Response | undefined> {
    const outcome: { response?: Response; error?: string } = {};
    const { life } = host;
    life?.clock.enter(() =>
      life.calls.call(method, method.request.create(request), (answer) => {
        if (answer.ok) outcome.response = answer.response;
        else outcome.error = answer.text;
      }),
    );
    await this.#holds(() => (outcome.response ?? outcome.error) !== undefined);

    const hasTimedOut = outcome.error !== undefined && errorCodeOfText(outcome.error) === "timeout";
    if (mayTimeOut && hasTimedOut) this.#world.excuses.count("timeout of a large delete");
    else if (outcome.response === undefined) this.#complain(`${method.path} failed: ${outcome.error}`);
    return outcome.response;
  }

  #withHangs(ports: MemberPorts, index: number): MemberPorts {
    const leftMs = () => (this.#hungUntilMs[index] ?? 0) - this.#nowMs;
    return withFiles(ports, (file) => ({
      datasync: (done) =>
        leftMs() > 0 ? void ports.clock.setTimer(leftMs(), () => file.datasync(done)) : file.datasync(done),
    }));
  }

  get #leader(): SimulatedHost {
    return this.#hosts.find(({ life }) => life?.member?.isLeader === true) ?? this.#hosts[0]!;
  }

  get #nowMs(): number {
    return this.#world.clock.nowMs();
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)]!;
  }

  #complain(text: string): void {
    this.#complaint ??= `at ${this.#nowMs.toFixed(0)} ms, in ${this.#phase}: ${text}`;
  }
}

function withCostlyDeletes(ports: MemberPorts): MemberPorts {
  const openBackend: MemberPorts["openBackend"] = (...args) => {
    const backend = ports.openBackend(...args);
    return forwarding(backend, {
      put: (bucket, key, value) => {
        if (bucket === buckets.key && key.length === tombstoneKeyBytes) (ports.clock as ProcessClock).block(deleteMs);
        backend.put(bucket, key, value);
      },
    });
  };
  return { ...ports, openBackend };
}
