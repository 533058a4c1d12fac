// One simulation run: a group of nodes, and a random sequence of requests and faults. The seed determines the entire
// run.

import {
  type ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  changeMembership,
} from "../../conf-change/index.ts";
import { type Message, MessageType } from "../../message.ts";
import { emptyConfState, noBytes, type Snapshot } from "../../types.ts";
import { SeededRandom } from "../seeded-random.ts";
import { SafetyChecker } from "./safety-checker.ts";
import { type Mutation, SimulatedDisk } from "./simulated-disk.ts";
import { SimulatedNetwork } from "./simulated-network.ts";
import { SimulatedNode, type Surroundings } from "./simulated-node.ts";
import { SimulatedWitness } from "./simulated-witness.ts";

/** Counts of what happened during one simulation run. */
export interface SimulationResult {
  applied: number;
  leaders: number;
  reads: number;
  memberships: number;
  crashes: number;
  /** Number of `vote` and `hold` requests that a witness granted. */
  holds: number;
}

/** Settings of one simulated schedule. */
export interface SimulationOptions {
  /** The seed, which determines the whole schedule. */
  seed: number;
  /** A deliberate bug that the checker must detect. */
  mutation?: Mutation;
  /** Whether nodes constantly crash and campaign. By default, the seed decides. */
  restless?: boolean;
  /** Whether the group begins with two or four voters and a witness. */
  witness?: boolean;
}

const noCrash = 9;

/** Runs one group of nodes through one random schedule of requests and faults. */
export class Simulation {
  readonly #random: SeededRandom;
  readonly #network: SimulatedNetwork;
  readonly #checker = new SafetyChecker();
  readonly #nodes: SimulatedNode[] = [];
  /** Whether this schedule has constant elections, with crashes during them. */
  readonly #restless: boolean;
  readonly #witness: SimulatedWitness | undefined;
  #names = 0;
  #memberships = 0;
  #crashes = 0;

  constructor({ seed, mutation = "none", restless, witness }: SimulationOptions) {
    this.#random = new SeededRandom(seed);
    this.#network = new SimulatedNetwork(this.#random, (message) => this.#report(message, false));
    this.#restless = restless ?? this.#random.percent(25);
    this.#witness = witness === true ? new SimulatedWitness(this.#random, mutation === "roll-back-witness") : undefined;
    const count = 3 + this.#random.below(witness === true ? 3 : 5);
    const first = this.#firstSnapshot(count);
    const config = this.#drawConfig();
    for (let i = 1; i <= count; i++) {
      const isMember = first.metadata.confState.voters.includes(BigInt(i));
      const disk = new SimulatedDisk(isMember ? first : undefined, mutation);
      const send = (message: Message) => this.#network.send(message);
      this.#nodes.push(
        new SimulatedNode(BigInt(i), {
          config,
          disk,
          checker: this.#checker,
          random: this.#random,
          send,
          witness: this.#witness,
        }),
      );
    }
  }

  /** Runs random actions, and throws a SafetyViolation as soon as a safety property is violated. */
  run(actions: number): SimulationResult {
    // Most schedules start with a leader, because electing one under faults takes long.
    if (!this.#restless && this.#random.percent(80)) this.#nodes[0]!.raw.campaign();
    this.#settle();
    for (let i = 0; i < actions; i++) this.#act();
    return {
      applied: this.#checker.highestApplied,
      leaders: this.#checker.leaderCount,
      reads: this.#checker.readsAnswered,
      memberships: this.#memberships,
      crashes: this.#crashes,
      holds: this.#witness?.holds ?? 0,
    };
  }

  /**
   * Ends all faults, and returns whether the group commits a new entry on all members within `rounds`. Also returns
   * true if a node knows that it is not a voter while another still counts it: that node's vote may be needed, and it
   * may refuse the vote because its log is longer. The README explains how to avoid this.
   */
  recovers(rounds: number): boolean {
    this.#network.cut(new Set());
    for (const node of this.#nodes) if (!node.running) node.restart();
    const goal = this.#checker.highestApplied + 1;
    for (let round = 0; round < rounds; round++) {
      for (const node of this.#nodes) node.raw.tick();
      this.#settle();
      this.#deposeVotedOut();
      const leader = this.#nodes.find((node) => node.leads);
      leader?.raw.propose(this.#newName("after"));
      this.#settle();
      if (leader !== undefined && this.#allReached(goal, leader)) return true;
    }
    return this.#nodes.some((out) => !out.counts(out.id) && this.#nodes.some((other) => other.counts(out.id)));
  }

  /**
   * Returns the initial snapshot, whose voters may be only some of the `count` nodes. The rest can join by a membership
   * change.
   */
  #firstSnapshot(count: number): Snapshot {
    const drawn = this.#restless ? 3 : 1 + this.#random.below(count);
    const members = this.#witness === undefined ? drawn : Math.max(2, drawn - (drawn % 2));
    const voters = Array.from({ length: members }, (_, i) => BigInt(i + 1));
    return { data: noBytes, metadata: { confState: { ...emptyConfState(), voters }, index: 1, term: 1 } };
  }

  #drawConfig(): Surroundings["config"] {
    const random = this.#random;
    return {
      electionTick: 5,
      heartbeatTick: 1,
      random,
      asyncStorageWrites: random.percent(40),
      preVote: random.percent(40),
      checkQuorum: random.percent(40),
      stepDownOnRemoval: random.percent(50),
      maxInflightMsgs: 1 + random.below(4),
      maxSizePerMsg: random.pick([0, 20, 1000]),
      maxCommittedSizePerReady: random.pick([1, 30, 1000]),
      forwardsTermWithReads: random.percent(50),
    };
  }

  #act(): void {
    const random = this.#random;
    const kind = random.below(1000);
    if (this.#witness !== undefined) this.#actOnWitness(this.#witness);
    if (this.#restless && kind < 100) this.#stirElection();
    else if (kind < 430) this.#deliverSome();
    else if (kind < 750) this.#workOne();
    else if (kind < 830) this.#tick();
    else if (kind < 890) this.#propose();
    else if (kind < 915) this.#changeMembership();
    else if (kind < 930) this.#network.lose();
    else if (kind < 955) this.#crashOrRestart();
    else if (kind < 963) this.#network.cut(new Set(this.#nodes.filter(() => random.percent(40)).map(({ id }) => id)));
    else if (kind < 975) this.#network.cut(new Set());
    else if (kind < 982) this.#running()?.compact();
    else if (kind < 992) this.#read();
    else this.#disturb();
  }

  /**
   * Runs the extra actions of a schedule with a witness. They include more ticks and partitions, because the witness is
   * needed only after a timeout.
   */
  #actOnWitness(witness: SimulatedWitness): void {
    if (this.#random.percent(20)) witness.advance({ faulty: true });
    if (this.#random.percent(10)) this.#tick();
    if (this.#random.percent(50)) this.#workOne();
    if (this.#random.percent(1))
      this.#network.cut(new Set(this.#nodes.filter(() => this.#random.percent(50)).map(({ id }) => id)));
    for (const node of this.#nodes) if (node.running) node.observe();
  }

  #tick(): void {
    for (const node of this.#nodes) if (node.running && this.#random.percent(70)) node.raw.tick();
  }

  #deliverSome(): void {
    for (let i = this.#random.below(5); i >= 0; i--) this.#deliver({ faulty: true });
  }

  #deliver({ faulty }: { faulty: boolean }): void {
    const message = this.#network.take({ faulty });
    if (message === undefined) return;
    const node = this.#nodes[Number(message.to) - 1];
    if (node?.running) node.step(message);
    this.#report(message, node?.running ?? false);
  }

  /** Reports the result of a snapshot transfer to its sender, as a transport must. */
  #report({ type, from, to }: Message, ok: boolean): void {
    const sender = this.#nodes[Number(from) - 1];
    if (type === MessageType.snap && sender?.running) sender.raw.reportSnapshot(to, ok);
  }

  #workOne(): void {
    const busy = this.#nodes.filter((node) => node.running && node.hasWork);
    if (busy.length === 0) {
      this.#tick();
      return;
    }

    const node = this.#random.pick(busy);
    const crash = this.#random.percent(2) ? this.#random.below(3) : noCrash;
    node.work(crash);
    if (!node.running) this.#crashes++;
  }

  #propose(): void {
    const node = this.#leaderOrAny();
    node?.raw.propose(this.#newName("p"));
  }

  /**
   * Proposes a random membership change that is valid for the membership that the leader has applied, because applying
   * an invalid change is fatal.
   */
  #changeMembership(): void {
    const leader = this.#nodes.find((node) => node.leads);
    if (leader === undefined) return;
    if (this.#witness !== undefined && this.#random.percent(90)) return this.#changeOne(leader, this.#witness);
    const { confState } = leader;
    const changes: ConfChangeSingle[] = [];
    if (confState.votersOutgoing.length === 0) {
      for (let i = this.#random.pick([1, 1, 2, 3]); i > 0; i--) changes.push(this.#randomChange());
    }
    const explicit = this.#random.percent(30) && changes.length > 0;
    const transition = explicit ? ConfChangeTransition.jointExplicit : ConfChangeTransition.auto;
    const change = { transition, changes, context: noBytes };
    if (!changeMembership(confState, change).ok) return;
    if (leader.raw.proposeConfChange(change) === "accepted") this.#memberships++;
  }

  /**
   * Proposes a change of a single node or of the witness, as a server does. Only these kinds of change can be committed
   * with the witness.
   */
  #changeOne(leader: SimulatedNode, witness: SimulatedWitness): void {
    const { confState } = leader;
    const isIdle = leader.raw.witnessRole === "none" && confState.voters.length % 2 === 0;
    const change =
      isIdle || this.#random.percent(10) ? witness.drawChange() : { ...this.#randomChange(), id: 0n, context: noBytes };
    if (!changeMembership(confState, change).ok || this.#random.percent(isIdle ? 0 : 50)) return;
    if (leader.raw.proposeConfChange(change) === "accepted") this.#memberships++;
  }

  #randomChange(): ConfChangeSingle {
    const { addNode, removeNode, addLearnerNode } = ConfChangeType;
    const type = this.#random.pick([addNode, addNode, removeNode, addLearnerNode]);
    return { type, nodeId: BigInt(1 + this.#random.below(this.#nodes.length)) };
  }

  /** Starts two elections at once, or restarts a node immediately, to provoke split votes and double votes. */
  #stirElection(): void {
    if (this.#random.percent(10)) {
      this.#running()?.raw.campaign();
      this.#running()?.raw.campaign();
      return;
    }
    const node = this.#anyNode();
    if (node.running) node.crash();
    node.restart();
  }

  #crashOrRestart(): void {
    const node = this.#anyNode();
    if (!node.running) node.restart();
    else if (this.#random.percent(25)) {
      node.crash();
      this.#crashes++;
    }
  }

  #read(): void {
    const node = this.#leaderOrAny();
    if (node === undefined) return;
    const context = this.#newName("r");
    this.#checker.asksRead(new TextDecoder().decode(context));
    node.raw.readIndex(context);
  }

  #disturb(): void {
    const node = this.#leaderOrAny();
    const other = this.#anyNode().id;
    if (node === undefined) return;
    const kind = this.#random.below(6);
    if (kind === 0) node.raw.transferLeader(other);
    else if (kind === 1) node.raw.reportUnreachable(other);
    else if (kind === 2) node.raw.reportSnapshot(other, this.#random.percent(50));
    else if (kind === 3) node.raw.forgetLeader();
    else this.#running()?.raw.campaign();
  }

  /**
   * Delivers all messages and does all work, without faults, until the group is idle. The rounds are bounded, and
   * reaching the bound is not an error.
   */
  #settle(): void {
    for (let i = 0; i < 400; i++) {
      for (let n = this.#network.size; n > 0; n--) this.#deliver({ faulty: false });
      while (this.#witness?.isIdle === false) this.#witness.advance({ faulty: false });
      const busy = this.#nodes.filter((node) => node.hasWork);
      for (const node of busy) node.work(noCrash);
      if (busy.length === 0 && this.#network.size === 0) return;
    }
  }

  /** Restarts each leader that is no longer a voter, because it keeps leading unless it is configured to step down. */
  #deposeVotedOut(): void {
    for (const node of this.#nodes) {
      if (!node.leads || node.counts(node.id)) continue;
      node.crash();
      node.restart();
    }
  }

  #allReached(index: number, { confState }: SimulatedNode): boolean {
    const members = new Set([...confState.voters, ...confState.votersOutgoing, ...confState.learners]);
    return this.#nodes.every((node) => !members.has(node.id) || node.applied >= index);
  }

  #anyNode(): SimulatedNode {
    return this.#nodes[this.#random.below(this.#nodes.length)]!;
  }

  #running(): SimulatedNode | undefined {
    const node = this.#anyNode();
    return node.running ? node : undefined;
  }

  #leaderOrAny(): SimulatedNode | undefined {
    const leader = this.#random.percent(80) ? this.#nodes.find((node) => node.leads) : undefined;
    return leader ?? this.#running();
  }

  #newName(prefix: string): Uint8Array {
    return new TextEncoder().encode(`${prefix}${++this.#names}`);
  }
}
