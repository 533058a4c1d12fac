/**
 * Implements the replicated log with Raft. It owns the Raft core and its driver, which no code outside this folder
 * accesses.
 */
import {
  type BasicStatus,
  type BootstrapPeer,
  type ConfChange,
  type ConfChangeV2,
  type ConfState,
  type Message,
  MessageType,
  noBytes,
  type ProposeResult,
  type RaftConfig,
  RawNode,
  type Status,
  type WitnessRequest,
  type WitnessRole,
} from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import type { LeaderView, LogConsumer, ReplicatedLog, Submission } from "../replicated-log.ts";
import type { RaftControl } from "./raft-control.ts";
import { RaftDriver, type RaftDriverParts } from "./raft-driver.ts";

/** Dependencies of `RaftReplica`: those of the driver, except for the Raft core and the consumer. */
export interface RaftReplicaParts extends Omit<RaftDriverParts, "node" | "consumer" | "askWitness"> {
  readonly leader: RaftDriverParts["leader"] & LeaderView;
  /** Called with an index up to which entries are late: they were stored before this start, or arrive committed. */
  onLate?(index: number): void;
}

/** This member's replica of the Raft log. `ReplicatedLog` and `RaftControl` document its methods. */
export class RaftReplica implements ReplicatedLog, RaftControl {
  readonly leader: LeaderView;
  readonly #node: RawNode;
  readonly #driver: RaftDriver;
  readonly #raftLog: RaftReplicaParts["raftLog"];
  readonly #onLate: RaftReplicaParts["onLate"];
  #consumer: LogConsumer | undefined;
  #askWitness: ((request: WitnessRequest) => void) | undefined;
  #probeIndex = 0;

  constructor(parts: RaftReplicaParts, config: RaftConfig) {
    this.leader = parts.leader;
    this.#raftLog = parts.raftLog;
    this.#onLate = parts.onLate;

    this.#node = new RawNode(config);
    this.#driver = new RaftDriver({
      ...parts,
      node: this.#node,
      askWitness: (request) => this.#askWitness?.(request),
      consumer: () => {
        assert(this.#consumer !== undefined, "a consumer is attached before the log is used");
        return this.#consumer;
      },
    });
  }

  get applyLag(): number {
    return this.#driver.applyLag;
  }

  get hasUnapplied(): boolean {
    return this.#raftLog.lastIndex() > (this.#consumer?.appliedIndex() ?? 0);
  }

  get checksRequestIds(): boolean {
    return this.#driver.checksRequestIds;
  }

  attach(consumer: LogConsumer): void {
    this.#consumer = consumer;
  }

  propose(batch: readonly Uint8Array[], term?: number, submission?: Submission): ProposeResult {
    // Ask the Raft core, because `leader` is updated only at the end of the turn. A deposed leader would forward the
    // batch.
    if (term !== undefined && this.#node.basicStatus().term !== term) return "dropped";

    return this.#driver.propose(batch, submission);
  }

  /**
   * Appends an empty entry on a leader, and returns its index. Returns undefined if it is dropped, or if the log
   * already ends with a probe: on a slow disk, each probe would otherwise cause the next.
   */
  appendProbe(): number | undefined {
    const { lastIndex } = this.#node;
    if (lastIndex === this.#probeIndex || this.propose([noBytes], this.leader.term) !== "accepted") return undefined;

    this.#probeIndex = lastIndex + 1;
    return this.#probeIndex;
  }

  whenAppliedDurable(): Promise<void> | undefined {
    return this.#driver.whenAppliedDurable();
  }

  withNextBatch(propose: () => void): void {
    this.#driver.withNextBatch(propose);
  }

  countProposal(): void {
    this.#driver.countProposal();
  }

  requestReadIndex(context: Uint8Array): void {
    this.#driver.run((node) => node.readIndex(context));
  }

  atEndOfTurn(input: () => void): void {
    this.#driver.atEndOfTurn(input);
  }

  tick(): void {
    this.#driver.tick();
  }

  stop(): void {
    this.#driver.stop();
  }

  start(peers: readonly BootstrapPeer[]): void {
    this.#onLate?.(this.#raftLog.lastIndex());
    this.#driver.run((node) => {
      if (peers.length > 0) node.bootstrap(peers);
    });
  }

  proposeConfChange(change: ConfChange): ProposeResult {
    return this.#driver.run((node) => node.proposeConfChange(change)) ?? "dropped";
  }

  applyConfChange(change: ConfChangeV2): ConfState {
    // Bypass `driver.run`: the driver is applying entries, and processes the resulting output when it has finished.
    return this.#node.applyConfChange(change);
  }

  campaign(): void {
    this.#driver.run((node) => node.campaign());
  }

  advanceTick(): void {
    this.#driver.run((node) => node.tick());
  }

  forgetLeader(): void {
    this.#driver.run((node) => node.forgetLeader());
  }

  transferLeader(target: bigint): void {
    this.#driver.run((node) => node.transferLeader(target));
  }

  step(messages: readonly Message[]): void {
    // A follower that keeps up gets each entry before it is committed.
    for (const { type, entries, index, commit } of messages) {
      if (type === MessageType.app && entries.length > 0 && commit > index) this.#onLate?.(commit);
    }
    this.#driver.step(messages);
  }

  /** Continues replication to a follower whose entries have been read from the WAL. */
  resumeAppends(id: bigint): void {
    this.#driver.run((node) => node.resumeAppends(id));
  }

  reportUnreachable(id: bigint): void {
    this.#driver.run((node) => node.reportUnreachable(id));
  }

  reportSnapshot(id: bigint, ok: boolean): void {
    this.#driver.run((node) => node.reportSnapshot(id, ok));
  }

  setWitness(epoch: number): void {
    // Bypass `driver.run`, because `setWitness` produces no output: the core acts on a new epoch at its next tick.
    this.#node.setWitness(epoch);
  }

  onWitnessRequest(listener: (request: WitnessRequest) => void): void {
    this.#askWitness = listener;
  }

  reportWitness(request: WitnessRequest, payload: Uint8Array | undefined): void {
    this.#driver.run((node) => node.reportWitness(request, payload));
  }

  announceDeparture(id: bigint): boolean {
    return this.#node.announceDeparture(id);
  }

  get witnessRole(): WitnessRole {
    return this.#node.witnessRole;
  }

  status(): Status {
    return this.#node.status();
  }

  basicStatus(): BasicStatus {
    return this.#node.basicStatus();
  }
}
