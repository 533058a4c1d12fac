// One node whose peers are played by a test: the test passes in single messages, and inspects what the node sends.

import { type ConfChange, ConfChangeType } from "../conf-change/index.ts";
import type { RaftConfig } from "../config.ts";
import { MemoryStorage } from "../log/index.ts";
import { type Message, MessageType, newMessage } from "../message.ts";
import { RawNode } from "../raw-node.ts";
import { type ConfState, type Entry, emptyConfState, noBytes, type ReadState, type Snapshot } from "../types.ts";
import type { WitnessRequest } from "../witness-record.ts";

/** The initial state of a `ScriptedNode`. Its log begins with a snapshot at index 1 and term 1. */
export interface ScriptedOptions {
  /** Default: the voters 1, 2 and 3. */
  readonly members?: Partial<ConfState>;
  /** The terms of the entries from index 2 on. The node starts in the last of these terms. */
  readonly terms?: readonly number[];
  readonly commit?: number;
  readonly config?: Partial<RaftConfig>;
}

const typeNames = new Map(Object.entries(MessageType).map(([name, type]) => [type, name]));

/** Node 1 of a group. Its election timeout is exactly ten ticks, and it sends a heartbeat on every tick. */
export class ScriptedNode {
  readonly raw: RawNode;
  readonly storage = new MemoryStorage();
  readonly applied: Entry[] = [];
  readonly reads: ReadState[] = [];
  readonly witnessRequests: WitnessRequest[] = [];
  /** The node's log lines, each with its level in front. */
  readonly logged: string[] = [];

  constructor({ members = {}, terms = [], commit = 1, config = {} }: ScriptedOptions = {}) {
    const { storage } = this;
    storage.applySnapshot(snapshotAt(1, 1, members));
    storage.append(terms.map((term, i) => entryAt(i + 2, term)));
    storage.setHardState({ term: terms.at(-1) ?? 1, vote: 0n, commit });

    const at = (level: string) => (text: string) => void this.logged.push(`${level}: ${text}`);
    const logger = { debug: at("debug"), info: at("info"), warn: at("warn") };
    const random = { below: () => 0 };
    this.raw = new RawNode({ id: 1n, electionTick: 10, heartbeatTick: 1, random, logger, storage, ...config });
    this.drain();
  }

  /** Returns a leader whose first entry has been acknowledged by all other nodes. */
  static leading(options: ScriptedOptions = {}): ScriptedNode {
    const node = new ScriptedNode(options);
    node.win();
    for (const from of node.raw.status().progress.keys()) if (from !== 1n) node.acknowledge(from);
    return node;
  }

  get status(): ReturnType<RawNode["status"]> {
    return this.raw.status();
  }

  /** Campaigns, and grants the votes of the other voters. Returns the messages that follow the last vote. */
  win(): Message[] {
    this.raw.campaign();
    let sent = this.drain();
    for (const [asked, granted] of [
      [MessageType.preVote, "preVoteResp"],
      [MessageType.vote, "voteResp"],
    ] as const) {
      const requests = sent.filter(({ type }) => type === asked);
      if (requests.length > 0) sent = requests.flatMap(({ to, term }) => this.receive(granted, { from: to, term }));
    }
    return sent;
  }

  /**
   * Passes in a message, by default from node 2 and in this node's term. Returns the messages that the node then sends.
   */
  receive(type: keyof typeof MessageType, fields: Partial<Message> = {}): Message[] {
    this.raw.step({ ...newMessage(MessageType[type], 1n), from: 2n, term: this.status.term, ...fields });
    return this.drain();
  }

  /** Passes in a follower's acknowledgement, by default of the whole log. */
  acknowledge(from: bigint, index = this.storage.lastIndex()): Message[] {
    return this.receive("appResp", { from, index });
  }

  /** Calls methods of the node, and returns the messages that it then sends. */
  act(action: (raw: RawNode) => unknown): Message[] {
    action(this.raw);
    return this.drain();
  }

  /** Advances the node's clock, and returns the messages that it sends meanwhile. */
  tick(count = 1): Message[] {
    return Array.from({ length: count }, () => this.act((raw) => raw.tick())).flat();
  }

  /** Processes Readys until there is none, and returns their messages. Membership changes are not put into effect. */
  drain(): Message[] {
    const sent: Message[] = [];
    for (let round = 0; this.raw.hasReady(); round++) {
      if (round === 100) throw new Error("the node does not become idle");

      const ready = this.raw.ready();
      if (ready.hardState !== undefined) this.storage.setHardState(ready.hardState);
      if (ready.snapshot !== undefined) this.storage.applySnapshot(ready.snapshot);
      this.storage.append(ready.entries);

      sent.push(...ready.messages);
      this.applied.push(...ready.committedEntries);
      this.reads.push(...ready.readStates);
      if (ready.witnessRequest !== undefined) this.witnessRequests.push(ready.witnessRequest);
      this.raw.advance(ready);
    }
    return sent;
  }
}

/** Returns the type and recipient of each message, such as `app to 2`. */
export function routes(messages: readonly Message[]): string[] {
  return messages.map(({ type, to }) => `${typeNames.get(type)} to ${to}`);
}

/** Returns a normal entry with `sizeBytes` of data. */
export function entryAt(index: number, term: number, sizeBytes = 0): Entry {
  return { type: 0, term, index, data: new Uint8Array(sizeBytes) };
}

/** Returns a snapshot without data. Its voters are 1, 2 and 3 by default. */
export function snapshotAt(index: number, term: number, members: Partial<ConfState> = {}): Snapshot {
  const confState = { ...emptyConfState(), voters: [1n, 2n, 3n], ...members };
  return { data: noBytes, metadata: { confState, index, term } };
}

/** Returns a membership change of one node. */
export function changeOf(type: keyof typeof ConfChangeType, nodeId: bigint): ConfChange {
  return { id: 0n, type: ConfChangeType[type], nodeId, context: noBytes };
}
