// An in-memory group of nodes for tests. Messages arrive immediately and in order, unless their link is cut.

import type { RaftConfig } from "../config.ts";
import { MemoryStorage } from "../log/index.ts";
import type { Message } from "../message.ts";
import { RawNode } from "../raw-node.ts";
import { type Entry, emptyConfState, noBytes, type ReadState } from "../types.ts";
import { stepWitness, type WitnessRequest } from "../witness-record.ts";
import { SeededRandom } from "./seeded-random.ts";

/**
 * Options of a `Group`. `logs` has, for each node, the terms of the entries after the initial snapshot (index 1, term
 * 1).
 */
export interface GroupOptions {
  voters: number;
  logs?: readonly (readonly number[])[];
  config?: Partial<RaftConfig>;
}

/** Drives nodes with the IDs 1 to n, and records what they send and apply. */
export class Group {
  readonly nodes: RawNode[] = [];
  readonly storages: MemoryStorage[] = [];
  /** For each node, all entries that it has applied. */
  readonly applied: Entry[][] = [];
  /** For each node, the read states that its Readys have returned. */
  readonly readStates: ReadState[][] = [];
  /** Every message that the nodes have sent, in order. */
  readonly sent: Message[] = [];
  /** The encoded record that the witness stores. `witnessRequests` lists every request that was sent to the witness. */
  witness = noBytes;
  readonly witnessRequests: WitnessRequest[] = [];
  isWitnessUp = true;
  #queue: Message[] = [];
  #cut = new Set<bigint>();
  #side = new Set<bigint>();

  constructor({ voters, logs = [], config = {} }: GroupOptions) {
    const ids = Array.from({ length: voters }, (_, i) => BigInt(i + 1));
    const confState = { ...emptyConfState(), voters: ids };
    for (const id of ids) {
      const storage = new MemoryStorage();
      storage.applySnapshot({ data: noBytes, metadata: { confState, index: 1, term: 1 } });
      const terms = logs[Number(id) - 1] ?? [];
      storage.append(terms.map((term, i) => ({ term, index: i + 2, type: 0, data: noBytes })));
      storage.setHardState({ term: Math.max(1, ...terms), vote: 0n, commit: 1 });
      const random = new SeededRandom(Number(id));
      this.nodes.push(new RawNode({ electionTick: 10, heartbeatTick: 1, random, ...config, id, storage }));
      this.storages.push(storage);
      this.applied.push([]);
      this.readStates.push([]);
    }
  }

  node(id: number): RawNode {
    return this.nodes[id - 1]!;
  }

  storage(id: number): MemoryStorage {
    return this.storages[id - 1]!;
  }

  /** Returns the term of each entry in a node's log after the initial snapshot. */
  terms(id: number): number[] {
    const storage = this.storage(id);
    return Array.from({ length: storage.lastIndex() - 1 }, (_, i) => Number(storage.term(i + 2)));
  }

  /** Isolates each of the given nodes from every other node. Without arguments, ends the isolation. */
  cut(...ids: number[]): void {
    this.#cut = new Set(ids.map(BigInt));
  }

  /**
   * Partitions the network: cuts the links between the nodes in `ids` and all other nodes, but not the links among
   * `ids`.
   */
  split(...ids: number[]): void {
    this.#side = new Set(ids.map(BigInt));
  }

  /** Starts an election at a node, and delivers all resulting messages. */
  elect(id: number): void {
    this.node(id).campaign();
    this.settle();
  }

  /** Delivers messages and processes pending work until the group is idle. */
  settle(): void {
    for (let round = 0; round < 1000; round++) {
      const busy = this.nodes.filter((node) => node.hasReady());
      for (const node of busy) this.work(node);
      const messages = this.#queue;
      this.#queue = [];
      for (const message of messages) {
        if (this.#side.has(message.from) !== this.#side.has(message.to)) continue;
        if (!this.#cut.has(message.from) && !this.#cut.has(message.to)) this.node(Number(message.to)).step(message);
      }
      if (busy.length === 0 && messages.length === 0) return;
    }
    throw new Error("the group does not settle");
  }

  /** Processes one Ready of a node. */
  work(node: RawNode): void {
    const at = this.nodes.indexOf(node);
    const ready = node.ready();
    const storage = this.storages[at]!;
    if (ready.hardState !== undefined) storage.setHardState(ready.hardState);
    if (ready.snapshot !== undefined) storage.applySnapshot(ready.snapshot);
    storage.append(ready.entries);
    this.#queue.push(...ready.messages);
    this.sent.push(...ready.messages);
    this.applied[at]!.push(...ready.committedEntries);
    this.readStates[at]!.push(...ready.readStates);
    node.advance(ready);
    if (ready.witnessRequest !== undefined) this.#askWitness(node, ready.witnessRequest);
  }

  #askWitness(node: RawNode, request: WitnessRequest): void {
    this.witnessRequests.push(request);
    if (this.isWitnessUp) this.witness = stepWitness(this.witness, request) ?? this.witness;
    node.reportWitness(request, this.isWitnessUp ? this.witness : undefined);
  }

  tickAll(ticks: number): void {
    for (let i = 0; i < ticks; i++) {
      for (const node of this.nodes) node.tick();
      this.settle();
    }
  }
}
