/**
 * Runs one schedule with hosts, clients and watches on one clock. Then it heals all faults, lets leases expire, reads
 * the state, restarts gracefully and reads it again. Returns the clients' history for the checkers.
 */

import { services } from "@etcd-ts/proto";
import type { Member } from "@etcd-ts/server";
import { describeError } from "../../checks/bugs.ts";
import type { ExcuseCounts } from "../../checks/excuses.ts";
import type { V2History } from "../../checks/v2/v2-history.ts";
import type { History, WatchLog } from "../../checks/v3/history.ts";
import { Cluster } from "../../cluster/cluster.ts";
import { JournalSimulation } from "../../cluster/journal-simulation.ts";
import { memberOptions } from "../../cluster/member-options.ts";
import { linksOf, Network } from "../../cluster/network.ts";
import { type Life, type Mutation, SimulatedHost } from "../../cluster/simulated-host.ts";
import { WitnessSimulation } from "../../cluster/witness-simulation.ts";
import { Aims } from "../../faults/aim.ts";
import { ForcedStart, type ForcedStartCounts, type ForcedStartParts, plainPut } from "../../faults/forced-start.ts";
import { Operator } from "../../faults/operator.ts";
import { AuthSimulation } from "../../load/auth-simulation.ts";
import { Clients } from "../../load/clients.ts";
import { baseOf } from "../../load/request-of.ts";
import { V2Simulation } from "../../load/v2-simulation.ts";
import { WatchClient } from "../../load/watch-client.ts";
import { WritesWithIds } from "../../load/writes-with-ids.ts";
import type { CallSpec, ForcedStartPlan, Plan, RangeSpec, Step, WatchSpec } from "./step.ts";

/** Maximum time that a member may take to serve again after all faults are healed. */
const recoveryMs = 20_000;
/** Maximum time that the operator may take for one membership change once all faults are healed. */
const placingMs = 60_000;
/** Maximum time from the loss of half of the members to the next committed write, in a cluster with a witness. */
const failoverMs = 5_000;
/** Maximum lag of the observer at the end. A statement or an fsync from before the healing can take seconds more. */
const catchUpMs = 5_000;
/** The largest TTL for which a lease must have expired by the end of the schedule. */
export const shortTtlSeconds = 8;

const wholeSpan = { key: "\0", end: "\0" } as const;
const readAll: RangeSpec = {
  kind: "range",
  ...wholeSpan,
  serializable: false,
  limit: 0,
  countOnly: false,
  keysOnly: false,
  sortOrder: 0,
  sortTarget: 0,
};
const watchAll: WatchSpec = { kind: "watch", ...wholeSpan, prevKv: true, filters: [], progressNotify: false, slow: 0 };

/** The result of running a schedule: the v3 and v2 histories to check, the violations so far, and statistics. */
export interface Outcome {
  readonly history: History;
  readonly v2: V2History;
  /** The violations that were reported while the schedule ran. */
  readonly complaints: readonly string[];
  readonly excused: ExcuseCounts;
  /** The simulated time after which no client renewed a lease. */
  readonly lastCallMs: number;
  readonly events: number;
  readonly lives: number;
  /** The pairs of fault and state that occurred, by the names of `pairName`. */
  readonly pairs: readonly string[];
  readonly forced: ForcedStartCounts | undefined;
}

/** Optional settings and dependencies for one run of a schedule. */
export interface SimulationParts {
  /** A deliberate bug to inject into the members. */
  readonly mutation?: Mutation | undefined;
}

/** Runs a schedule to its end. */
export function simulate(plan: Plan, parts: SimulationParts = {}): Promise<Outcome> {
  return new Simulation(plan, parts).run();
}

class Simulation {
  readonly #plan: Plan;
  readonly #world: Cluster = new Cluster((text) => this.#complain(text));
  readonly #complaints: string[] = [];
  readonly #history: History = { calls: [], observer: logOf(-1, watchAll), watches: [] };
  readonly #clients: Clients;
  readonly #writesWithIds: WritesWithIds;
  readonly #network: Network;
  readonly #hosts: SimulatedHost[];
  readonly #operator: Operator;
  readonly #v2: V2Simulation;
  readonly #auth: AuthSimulation;
  readonly #journal: JournalSimulation | undefined;
  readonly #witness: WitnessSimulation | undefined;
  readonly #aims: Aims;
  readonly #watches: { client: WatchClient; host: number }[] = [];
  #lastCallMs = 0;

  constructor(plan: Plan, { mutation }: SimulationParts) {
    this.#plan = plan;
    this.#network = new Network(this.#world, plan.seed);
    this.#network.usesEtcdFormats = plan.usesEtcdFormats;
    this.#network.releases = plan.releases;
    const around = { world: this.#world, hosts: () => this.#hosts, complain: (text: string) => this.#complain(text) };
    this.#writesWithIds = new WritesWithIds({
      ...around,
      network: this.#network,
      seed: plan.seed,
      percent: plan.requestIdPercent,
    });
    this.#clients = new Clients(this.#world, this.#history, this.#writesWithIds);
    this.#journal = plan.journal === true ? new JournalSimulation({ ...around, seed: plan.seed }) : undefined;
    this.#witness = plan.witness === true ? new WitnessSimulation({ ...around, seed: plan.seed }) : undefined;
    this.#clients.onCall = (call) => this.#world.invariants.called(call);
    this.#aims = new Aims({ ...around, network: this.#network, run: (step) => this.#do(step) });

    this.#hosts = Array.from({ length: plan.hosts }, (_, index) => {
      return new SimulatedHost({
        world: this.#world,
        network: this.#network,
        index,
        seed: plan.seed * 16 + index,
        options: index < plan.bootstrapMembers ? memberOptions(plan, index) : undefined,
        v2Dialect: plan.v2Dialect,
        mutation: this.#witness?.connecting(index, mutation) ?? mutation,
        memoryLimitBytes: plan.memoryLimitBytes,
        observers: [this.#aims.observerOf(index)],
        journal: this.#journal,
        onServing: (life) => this.#serving(index, life),
        onEnd: () => this.#ended(index),
        isRemovalExpected: () => this.#operator.removes(index),
      });
    });
    this.#operator = new Operator({
      world: this.#world,
      hosts: this.#hosts,
      options: (index, initialCluster) => {
        return { ...memberOptions(plan, index), initialCluster, initialClusterState: "existing" };
      },
    });
    this.#v2 = new V2Simulation({ world: this.#world, hosts: this.#hosts, dialect: plan.v2Dialect });
    this.#auth = new AuthSimulation(this.#hosts, (text) => this.#complain(text));
    this.#addWatch(watchAll, { host: 0, log: this.#history.observer, from: 1 });
  }

  async run(): Promise<Outcome> {
    const { clock, excuses } = this.#world;
    for (const host of this.#hosts) host.start();
    for (const step of this.#plan.steps) clock.setTimer(step.atMs, () => this.#do(step));
    let history = this.#history;
    let v2 = this.#v2.history;
    let forced: ForcedStartCounts | undefined;
    try {
      await this.#world.runUntil(this.#plan.durationMs);
      await this.#conclude();
      if (this.#journal !== undefined) {
        v2 = { ...structuredClone(v2), isOnJournal: true };
        if (this.#plan.seed % 2 === 1) await this.#loseTail(this.#journal);
      } else if (this.#plan.forcedStart !== undefined && this.#plan.endsEarly !== true && this.#serve()) {
        history = structuredClone(history);
        v2 = structuredClone(v2);
        forced = await this.#forceStart(this.#plan.forcedStart);
      }
    } catch (error) {
      this.#complain(`the simulation ended: ${describeError(error)}`);
    }
    const lives = this.#hosts.reduce((sum, host) => sum + host.lives, 0);
    const { eventCount: events } = this.#world;
    const counts = { excused: excuses.counts, events, lives, pairs: [...this.#aims.pairs], forced };
    return { history, v2, complaints: this.#complaints, lastCallMs: this.#lastCallMs, ...counts };
  }

  async #conclude(): Promise<void> {
    this.#writesWithIds.stop();
    this.#aims.heal();
    this.#network.heal();
    this.#journal?.heal();
    this.#witness?.heal();
    this.#restartAll();
    await this.#placeEverybody();
    if (!(await this.#recovered())) return this.#complain("somebody does not serve although everything was healed");
    if (this.#witness !== undefined) await this.#loseHalf(this.#witness);
    this.#lastCallMs = this.#world.clock.nowMs();
    await this.#readAfterExpiries();
    // A grant that a fault had delayed can be applied during that read.
    if (this.#shortLeases() > 0) await this.#readAfterExpiries();
    if (this.#plan.endsEarly === true) return;
    for (const host of this.#hosts) host.crash("stop", 0);
    await this.#pass(100);
    if (!(await this.#recovered())) return this.#complain("somebody does not serve after an orderly restart");
    await this.#readEverything();
  }

  /**
   * Waits until the leader reports the witness as released, then cuts the power of half of the hosts. The other half
   * must commit a write.
   */
  async #loseHalf(witness: WitnessSimulation): Promise<void> {
    const hosts = this.#hosts;
    // A requested removal of the witness may still be in flight, so check for it again after waiting.
    const isRemoved = () => hosts.some(({ life }) => life?.member?.cluster.witness?.setting === undefined);
    // Wait for a leader first: members can be serving while an election is still running, which takes seconds without
    // pre-vote.
    await this.#holds(() => hosts.some(({ life }) => life?.member?.isLeader === true), recoveryMs);
    await this.#pass(1_000);
    if (hosts.length % 2 === 1) return;
    if (!(await this.#holds(() => witness.isReleased || isRemoved(), recoveryMs)))
      return this.#complain("the witness is not released");
    if (isRemoved()) return;
    const first = this.#plan.seed % hosts.length;
    for (let i = 0; i < hosts.length / 2; i++) hosts[(first + i) % hosts.length]!.crash("power", 2 * failoverMs);
    const host = (first + hosts.length / 2) % hosts.length;
    const { calls } = this.#history;
    const before = calls.length;
    const writes = () => {
      this.#send({ ...plainPut, key: "a", value: `h${calls.length}` }, { host, step: -1 });
      return calls.slice(before).some(({ response }) => response !== undefined);
    };
    if (!(await this.#holds(writes, failoverMs))) this.#complain("half of the members and the witness commit nothing");
    this.#restartAll();
    if (!(await this.#recovered())) this.#complain("somebody does not serve after the loss of a half");
  }

  #restartAll(): void {
    for (const host of this.#hosts) {
      host.heal();
      host.start();
    }
  }

  /**
   * Stops the watches, then makes the journal lose acknowledged entries. This phase is not recorded in the history,
   * because the history checks assume that nothing is lost.
   */
  async #loseTail(journal: JournalSimulation): Promise<void> {
    for (const { client } of this.#watches.splice(0)) client.drop();
    this.#world.invariants.stopCheckingLeases();
    await journal.loseTail();
  }

  /** Destroys all hosts but one, and rebuilds the cluster from it. This phase is not recorded in the history either. */
  #forceStart(plan: ForcedStartPlan): Promise<ForcedStartCounts | undefined> {
    for (const { client } of this.#watches.splice(0)) client.drop();
    const parts: ForcedStartParts = {
      world: this.#world,
      hosts: this.#hosts,
      network: this.#network,
      clients: this.#clients,
      history: this.#history,
      v2: this.#v2,
      readAll,
      holds: (condition) => this.#holds(condition, recoveryMs),
      pass: (ms) => this.#pass(ms),
      regrow: () => this.#placeEverybody().then(() => this.#recovered()),
      complain: (text) => this.#complain(text),
    };
    return new ForcedStart(parts, plan).run();
  }

  /**
   * Waits for the operator's current job to finish, then adds every host that is not a member, because the watchers on
   * each host must be able to catch up.
   */
  async #placeEverybody(): Promise<void> {
    for (const [index, host] of this.#hosts.entries()) {
      if (!(await this.#holds(() => !this.#operator.busy, placingMs))) break;
      if (!host.wanted) this.#operator.place(index, { stays: true, asLearner: index % 2 === 0 });
    }
    if (!(await this.#holds(() => !this.#operator.busy, placingMs))) this.#complain("a change of members never ended");
  }

  /** Waits until all short leases and overdue v2 nodes have expired, then reads everything. */
  async #readAfterExpiries(): Promise<void> {
    const isQuiet = () => this.#serve() && this.#shortLeases() === 0 && this.#v2.overdue() === 0;
    await this.#holds(isQuiet, shortTtlSeconds * 1000 + 2 * recoveryMs);
    await this.#readEverything();
  }

  async #readEverything(): Promise<void> {
    const leases = this.#history.calls.filter(({ kind }) => kind === "grant").length;
    const calls: CallSpec[] = [readAll, { kind: "hashKv", back: 0 }, { kind: "leases" }];
    for (let lease = 1; lease <= leases; lease++) calls.push({ kind: "timeToLive", lease });
    for (const index of this.#hosts.keys()) for (const call of calls) this.#send(call, { host: index, step: -1 });
    this.#v2.readEverything();
    await this.#pass(1000);
    this.#v2.dumpEverything(true);
    this.#auth.compare();
    // Give the observer time to catch up: a write may have committed just now, and journal servers that poll apply it
    // at different times.
    const { latest } = this.#clients;
    if (this.#clients.observed < latest && !(await this.#holds(() => this.#clients.observed >= latest, catchUpMs))) {
      this.#complain(`the observer was told up to ${this.#clients.observed}, but ${latest} was seen`);
    }
  }

  #recovered(): Promise<boolean> {
    return this.#holds(() => this.#serve(), recoveryMs);
  }

  #serve(): boolean {
    return this.#hosts.every((host) => host.life?.serving === true);
  }

  /**
   * Advances the clock until the condition holds, and returns true. Returns false if it does not hold within
   * `patienceMs`.
   */
  async #holds(condition: () => boolean, patienceMs: number): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < patienceMs; waitedMs += 100) {
      if (condition()) return true;
      await this.#pass(100);
    }
    return false;
  }

  /**
   * Counts the leases with a TTL of at most `shortTtlSeconds`, summed over all members. These leases must still expire.
   */
  #shortLeases(): number {
    const lessors = this.#hosts.flatMap(({ life }) => life?.member?.lessor ?? []);
    const isShort = (lessor: Member["lessor"], id: bigint) =>
      (lessor.timeToLive(id)?.grantedTtl ?? 0) <= shortTtlSeconds;
    return lessors.reduce((sum, lessor) => sum + lessor.leases().filter((id) => isShort(lessor, id)).length, 0);
  }

  #pass(ms: number): Promise<void> {
    return this.#world.runUntil(this.#world.clock.nowMs() + ms);
  }

  #do(step: Step): void {
    this.#aims.record(step);
    if (this.#journal?.do(step) === true) return;
    const { what, host: index, number } = step;
    const host = this.#hosts[index]!;
    switch (what.kind) {
      case "watch":
        return this.#watch(what, { host: index, step: number });
      case "progress":
        return this.#each(index, (client) => client.askProgress());
      case "crash":
        return host.crash(what.how, what.downMs);
      case "cutAfter":
        return host.cutPowerAfter(what.operations);
      case "ioError":
        return host.failDiskAfter(what.operations);
      case "idleChange":
        return this.#operator.changeNothing(index, what.change);
      case "pause":
        return host.pause(what.forMs);
      case "slowDisk":
        return host.slowDown(what);
      case "slowCpu":
        return host.life?.clock.slowDown(what);
      case "fullDisk":
        return host.fillUp(what.forMs);
      case "damagedSegments":
        return host.damageSegments(what);
      case "partition":
        return this.#network.cut(what.links, what.forMs);
      case "isolate":
        return this.#network.cut(linksOf(index, { ...what, hosts: this.#hosts.length }), what.forMs);
      case "aim":
        return this.#aims.arm(what, step);
      case "weather":
        return this.#network.change(what.weather, what.forMs);
      case "moveLeader":
        return this.#moveLeader(what.to);
      case "place":
        // Host 0 always rejoins, because it serves the observer, which must see every revision.
        return this.#operator.place(index, { ...what, stays: what.stays || index === 0 });
      case "damage":
        return this.#operator.damage(index, { ...what, stays: true });
      case "jump":
        host.life?.clock.jumpWall(what.byMs);
        return this.#v2.sample();
      case "v2":
      case "v2watch":
      case "v2flood":
        return this.#v2.do(what, { host: index, step: number });
      case "witnessCut":
      case "witnessWeather":
      case "witnessSet":
      case "witnessRemove":
        return this.#witness?.do(what, index);
      case "auth":
      case "authEnable":
      case "intrusion":
        return this.#auth.do(what, index);
      default:
        return this.#send(what, { host: index, step: number });
    }
  }

  #moveLeader(to: number): void {
    const leader = this.#hosts.find(({ life }) => life?.member?.isLeader === true)?.life;
    const targetId = this.#hosts[to]!.life?.member?.memberId;
    if (leader?.serving !== true || targetId === undefined) return;
    leader.clock.enter(() => leader.calls.call(services.Maintenance.MoveLeader, { targetId }, () => {}));
  }

  #send(call: CallSpec, { host: index, step }: { host: number; step: number }): void {
    this.#clients.send(call, { host: this.#hosts[index]!, index, step });
  }

  #watch(spec: WatchSpec, { host, step }: { host: number; step: number }): void {
    const log = logOf(step, spec);
    this.#history.watches.push(log);
    const from = spec.back === undefined ? 0 : Math.max(1, baseOf(spec, this.#clients) - spec.back);
    const client = this.#addWatch(spec, { host, log, from });
    const { life } = this.#hosts[host]!;
    if (life?.serving === true) client.open(life);
  }

  #addWatch(spec: WatchSpec, { host, log, from }: { host: number; log: WatchLog; from: number }): WatchClient {
    const onRevision = (revision: number) => {
      this.#clients.latest = Math.max(this.#clients.latest, revision);
      if (log === this.#history.observer) this.#clients.observed = Math.max(this.#clients.observed, revision);
    };
    const client = new WatchClient({ world: this.#world, spec, log, from, onRevision });
    this.#watches.push({ client, host });
    return client;
  }

  #serving(index: number, life: Life): void {
    this.#each(index, (client) => client.open(life));
    this.#v2.serving(index, life);
  }

  #ended(index: number): void {
    this.#each(index, (client) => client.drop());
    this.#v2.ended(index);
  }

  #each(host: number, run: (client: WatchClient) => void): void {
    for (const watch of this.#watches) if (watch.host === host) run(watch.client);
  }

  #complain(text: string): void {
    this.#complaints.push(`at ${this.#world.clock.nowMs().toFixed(1)} ms: ${text}`);
  }
}

function logOf(step: number, { key, end, prevKv, filters }: WatchSpec): WatchLog {
  return { step, key, end, prevKv, filters, told: [] };
}
