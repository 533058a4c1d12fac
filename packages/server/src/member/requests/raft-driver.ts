/**
 * Drives the consensus core: hands it ticks, proposals and messages, and carries out what it asks for. Writing, sending and
 * applying run side by side (asynchronous storage writes): entries go to the peers while the local sync is in flight, and the
 * next batch collects meanwhile. The core's own rule keeps this safe: every answer that promises durability is attached to the
 * append it depends on and is delivered only after the sync.
 *
 * A proposal brings three requests of the core: to write its entries (`#append`), to send them to the followers (`#send`), and, when a quorum
 * has them on disk, to apply them (`applier`). A follower's core first asks to send the proposal to the leader, whose entries come back.
 *
 * Invariants: what the core asks for is carried out by one call at a time (`#pumping`); entries reach the applier in index order, once;
 * a membership change takes effect only when its commit index is durable (`change-commits.ts`).
 * Source: Raft thesis, section 10.2.1 (writing to the leader's disk in parallel).
 */
import {
  appendThread,
  applyThread,
  type HardState,
  type MemoryStorage,
  type Message,
  MessageType,
  type RawNode,
  type ReadState,
  type Snapshot,
} from "@etcd-ts/raft";
import type { Clock, PeerNetwork } from "../../ports/index.ts";
import type { LogWriter, WalBatch } from "../../wal/index.ts";
import type { CurrentLeader } from "../election/current-leader.ts";
import type { HeartbeatMonitor } from "../election/heartbeat-monitor.ts";
import type { StallGuard } from "../election/stall-guard.ts";
import type { SnapshotExchange } from "../snapshot/snapshot-exchange.ts";
import { ChangeCommits } from "./change-commits.ts";
import { CommitNotices } from "./commit-notices.ts";
import type { EntryApplier } from "./entry-applier.ts";
import { ProposalBatcher } from "./proposal-batcher.ts";

/** Collaborators of the driver: the consensus core, the log, and those that send and apply for it. */
export interface RaftDriverParts {
  readonly node: RawNode;
  readonly memberId: bigint;
  /** The log in memory, as the consensus core reads it; it follows `wal`. */
  readonly raftLog: MemoryStorage;
  readonly wal: Pick<LogWriter, "append" | "hold">;
  /** The way to the other members; it may drop messages, and never blocks. */
  readonly network: Pick<PeerNetwork, "send" | "flush">;
  readonly heartbeats: Pick<HeartbeatMonitor, "sending">;
  readonly clock: Pick<Clock, "endOfTurn" | "afterTurn" | "nowMs" | "setTimer" | "isBusy">;
  readonly leader: Pick<CurrentLeader, "update" | "updateTerm">;
  /** Hears of every append to the log, to notice a disk that finishes none. */
  readonly stalls: Pick<StallGuard, "appendBegan" | "appendEnded">;
  /** Returns what applies committed entries, in order; it is made after the driver. */
  applier(): Pick<EntryApplier, "apply" | "appliedIndex">;
  /** Returns what sends snapshots, and makes a leader's this member's state, durably: log and store. */
  snapshots(): Pick<SnapshotExchange, "send" | "install">;
  /** Whether clients of this member wait for entries to be applied. */
  hasWaitingWriters(): boolean;
  onReadStates(states: readonly ReadState[]): void;
  /** The log cannot be written any more: nothing further may be promised. */
  onFatal(error: Error): void;
}

/** Runs inputs against the consensus core, then writes, sends and applies what the core asks for. */
export class RaftDriver {
  readonly #parts: RaftDriverParts;
  /** The way of all messages to other members; those of mere commits may wait there. */
  readonly #notices: CommitNotices;
  readonly #batches: ProposalBatcher;
  readonly #changes: ChangeCommits;
  #pumping = false;
  /** Inputs to run against the core together, at the end of this turn. */
  #inputs: (() => void)[] = [];
  /** The last acknowledgement that told the leader anything. */
  #acknowledged: Pick<Message, "to" | "term" | "index"> = { to: 0n, term: 0, index: 0 };
  /** The leader has sent entries or a snapshot since. */
  #owesAnswer = false;
  /** An acknowledgement that tells the leader nothing new. It leaves with the next message to the leader, the answer to a heartbeat at the latest. */
  #late: Message | undefined;
  #again = false;
  #stopped = false;
  /** Work that waits, in order, for a snapshot being installed; undefined while none is. */
  #deferred: Message[] | undefined;
  /** Appends of the current Ready that must not leave before this member's own sync: see `ChangeCommits.asCommitting`. */
  readonly #afterSync: Message[] = [];
  #committedIndex: number;
  /** The log was told a commit index that it may write with the next entries only. */
  #isCommitUnwritten = false;

  constructor(parts: RaftDriverParts) {
    this.#parts = parts;
    this.#notices = new CommitNotices(parts);
    this.#batches = new ProposalBatcher({
      clock: parts.clock,
      node: parts.node,
      onDue: () => this.atEndOfTurn(() => {}),
    });
    this.#changes = new ChangeCommits(parts);
    this.#committedIndex = parts.raftLog.initialState().hardState.commit;
  }

  /** How many entries are known to be committed and are not applied yet. */
  get applyLag(): number {
    return this.#committedIndex - this.#parts.applier().appliedIndex;
  }

  /** Runs `input` against the core, then carries out everything that follows from it. */
  run<T>(input: (node: RawNode) => T): T | undefined {
    if (this.#stopped) return undefined;
    const result = input(this.#parts.node);
    this.#pump();
    return result;
  }

  /**
   * Runs `input` at the end of the event-loop turn, after those handed over before it. Whatever it and they run against
   * the core is carried out together: one append, one sync and one message to each peer for all of it.
   */
  atEndOfTurn(input: () => void): void {
    this.#inputs.push(input);
    if (this.#inputs.length > 1) return;
    this.#parts.clock.endOfTurn(() => {
      const inputs = this.#inputs;
      this.#inputs = [];
      this.#pumping = true;
      try {
        for (let i = 0; i < inputs.length; i++) inputs[i]!();
      } finally {
        this.#pumping = false;
      }
      this.#pump();
    });
  }

  /** Like `atEndOfTurn`, for an input that proposes entries: a busy leader runs it when its last batch is committed (`proposal-batcher.ts`). */
  withNextBatch(input: () => void): void {
    this.atEndOfTurn(() => this.#batches.add(input));
  }

  /** Counts a proposal that an input of `withNextBatch` will make. */
  countProposal(): void {
    this.#batches.countOwn();
  }

  /** Takes messages of other members. */
  step(messages: readonly Message[]): void {
    const { node } = this.#parts;
    this.atEndOfTurn(() => {
      if (this.#stopped) return;
      for (let i = 0; i < messages.length; i++) {
        const message = messages[i]!;
        if (message.type === MessageType.app ? message.entries.length > 0 : message.type === MessageType.snap)
          this.#owesAnswer = true;
        this.#notices.heard(message);
        if (message.type === MessageType.prop) this.#batches.forwarded(message);
        else node.step(message);
      }
    });
  }

  /**
   * To be called at every tick. A commit index that no entries have followed is handed to the system then: it has to survive the end of the process,
   * because `--force-new-cluster` and `etcdctl backup` go by it. While puts follow each other each takes the index of the one before along.
   */
  tick(): void {
    this.run((node) => node.tick());
    if (!this.#isCommitUnwritten || this.#stopped) return;
    this.#isCommitUnwritten = false;
    this.#write({ entries: [], mustSync: false, mustWrite: true }, (error) => {
      if (error !== undefined) this.#fail(error);
    });
  }

  /** Stops for good; appends in flight still finish, their answers are dropped. */
  stop(): void {
    this.#stopped = true;
    this.#notices.stop();
    this.#batches.clear();
  }

  #pump(): void {
    if (this.#pumping) {
      this.#again = true;
      return;
    }
    this.#pumping = true;
    try {
      do {
        this.#again = false;
        this.#batches.release();
        while (!this.#stopped && this.#parts.node.hasReady()) this.#handleReady();
      } while (this.#again && !this.#stopped);
    } finally {
      this.#pumping = false;
    }
  }

  #handleReady(): void {
    const { node, leader } = this.#parts;
    const ready = node.ready();
    if (ready.hardState !== undefined) {
      this.#committedIndex = ready.hardState.commit;
      leader.updateTerm(ready.hardState.term);
    }
    if (ready.softState !== undefined) {
      this.#batches.forget();
      leader.update(ready.softState);
    }
    if (ready.readStates.length > 0) this.#parts.onReadStates(ready.readStates);
    const { messages, entries, committedEntries } = ready;
    this.#changes.appended(entries);
    // A sync may block the loop: answers to what is committed leave before it, so that their clients go on meanwhile.
    // Where there are none the sync goes first, because the leader waits for it.
    const answersFirst = entries.length > 0 && committedEntries.length > 0 && this.#parts.hasWaitingWriters();
    const release = answersFirst ? this.#parts.wal.hold() : undefined;
    // The log may fail on the way: whoever was told of it has closed what the rest would touch.
    for (let i = 0; i < messages.length && !this.#stopped; i++) {
      if (!isRepeated(messages, i)) this.#dispatch(messages[i]!);
    }
    if (this.#afterSync.length > 0) this.#sendAfterSync();
    if (release !== undefined) this.#parts.clock.afterTurn(release);
  }

  /** Sends the appends of `#afterSync` when the log holds their entries durably. */
  #sendAfterSync(): void {
    const messages = this.#afterSync.splice(0);
    if (this.#stopped) return;
    this.#write({ entries: [], mustSync: true }, (error) => {
      if (error !== undefined) return this.#fail(error);
      if (this.#stopped) return;
      for (const message of messages) this.#send(message);
    });
  }

  /** Sends a message to another member, or does what it asks for: `appendThread` and `applyThread` are addresses within this one. */
  #dispatch(message: Message): void {
    const { applier, network } = this.#parts;
    if (message.to !== appendThread && message.to !== applyThread) {
      const committing = this.#changes.asCommitting(message);
      return committing === undefined ? this.#send(message) : void this.#afterSync.push(committing);
    }
    if (this.#deferred !== undefined) return void this.#deferred.push(message);
    // The others go on while this member's disk or store takes its time.
    network.flush();
    if (message.to === applyThread) {
      applier().apply(message.entries);
      this.#deliver(message.responses);
    } else if (message.snapshot === undefined) this.#append(message);
    else this.#install(message, message.snapshot);
  }

  /** Nothing else may be written or applied until the snapshot is in force. */
  #install(message: Message, snapshot: Snapshot): void {
    const { raftLog, snapshots } = this.#parts;
    const hardState = this.#stateOf(message) ?? raftLog.initialState().hardState;
    const deferred: Message[] = [];
    this.#deferred = deferred;
    snapshots()
      .install(snapshot, hardState)
      .then(
        () => {
          if (this.#stopped) return;
          raftLog.applySnapshot(snapshot);
          raftLog.setHardState(hardState);
          this.#deferred = undefined;
          this.#append({ ...message, snapshot: undefined });
          for (const waiting of deferred) this.#dispatch(waiting);
        },
        (error) => this.#fail(error instanceof Error ? error : new Error(String(error))),
      );
  }

  /** Writes entries and syncs them. A commit index by itself waits for the next entries or tick, unless it covers a membership change. */
  #append(message: Message): void {
    const hardState = this.#stateOf(message);
    const mustSync = message.entries.length > 0 || this.#mustSync(hardState);
    if (hardState !== undefined) this.#parts.raftLog.setHardState(hardState);
    this.#isCommitUnwritten = !mustSync;
    this.#write({ hardState, entries: message.entries, mustSync }, (error) => {
      if (error !== undefined) return this.#fail(error);
      if (this.#stopped) return;
      if (message.entries.length > 0) this.#parts.raftLog.append(message.entries);
      if (mustSync && hardState !== undefined) this.#changes.synced(hardState.commit);
      this.#deliver(message.responses);
    });
  }

  #write(batch: WalBatch, done: (error?: Error) => void): void {
    const { wal, stalls } = this.#parts;
    stalls.appendBegan();
    wal.append(batch, (error) => {
      stalls.appendEnded();
      done(error);
    });
  }

  #deliver(responses: readonly Message[]): void {
    for (let i = 0; i < responses.length; i++) {
      if (isRepeated(responses, i)) continue;
      const response = responses[i]!;
      if (response.to === this.#parts.memberId) this.#parts.node.step(response);
      else if (this.#isNews(response)) this.#send(response);
      else this.#late = response;
    }
    this.#pump();
  }

  #send(message: Message): void {
    const { network, heartbeats } = this.#parts;
    const late = this.#late;
    if (late?.to === message.to) {
      this.#late = undefined;
      if (message.type !== MessageType.appResp || message.reject) network.send(late);
    }
    if (message.type === MessageType.snap) return this.#parts.snapshots().send(message);
    if (message.type === MessageType.app && message.entries.length > 0)
      this.#batches.sent(message.index + message.entries.length);
    heartbeats.sending(message);
    this.#notices.send(message);
  }

  /** Whether an answer tells anything new. One to an append without entries, which only tells the commit index, hardly ever does. */
  #isNews({ type, reject, to, term, index }: Message): boolean {
    if (type !== MessageType.appResp || reject) return true;
    const known = this.#acknowledged;
    if (!this.#owesAnswer && known.to === to && known.term === term && index <= known.index) return false;
    this.#acknowledged = { to, term, index };
    this.#owesAnswer = false;
    return true;
  }

  #stateOf(message: Message): HardState | undefined {
    if (message.term === 0 && message.vote === 0n && message.commit === 0) return undefined;
    return { term: message.term, vote: message.vote, commit: message.commit };
  }

  #mustSync(state: HardState | undefined): boolean {
    if (state === undefined) return false;
    const known = this.#parts.raftLog.initialState().hardState;
    return state.term !== known.term || state.vote !== known.vote || this.#changes.isCoveredBy(state.commit);
  }

  #fail(error: Error): void {
    if (this.#stopped) return;
    this.stop();
    this.#parts.onFatal(error);
  }
}

/**
 * Whether a later message to the same member says all that this one says: an append that only tells the commit index, before one with
 * entries in the same place, or an acknowledgement before one of more entries.
 */
function isRepeated(messages: readonly Message[], at: number): boolean {
  const { type, to, term, index, logTerm, entries, reject } = messages[at]!;
  if (type === MessageType.app ? entries.length > 0 : type !== MessageType.appResp || reject) return false;
  for (let i = at + 1; i < messages.length; i++) {
    const later = messages[i]!;
    if (later.type !== type || later.to !== to) continue;
    if (later.term !== term || later.reject) return false;
    return type === MessageType.app ? later.index === index && later.logTerm === logTerm : later.index >= index;
  }
  return false;
}
