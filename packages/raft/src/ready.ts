// Defines and builds a `Ready`: the batch of writes, messages and entries to apply that RawNode gives to the
// application. With asynchronous storage writes, the same work is also expressed as messages to two storage threads,
// whose responses take the place of `advance`. Source: Raft thesis, sections 3.8 (what must be durable when) and 10.2
// (writing in parallel).

import type { Raft } from "./core/index.ts";
import { appendThread, applyThread, type Message, MessageType, newMessage } from "./message.ts";
import type { Entry, HardState, ReadState, Snapshot, SoftState } from "./types.ts";
import type { WitnessRequest } from "./witness-record.ts";

/**
 * One batch of work that the application must perform for a Raft node. Everything in it is immutable and stays valid
 * after `advance`.
 */
export interface Ready {
  /** The new leader and role, or undefined if neither has changed. They need not be stored. */
  softState: SoftState | undefined;
  /** The term, vote and commit index to store, or undefined if they have not changed. */
  hardState: HardState | undefined;
  /** Reads that can be served once their index is applied. */
  readStates: ReadState[];
  /** Entries to store. They replace any stored entries from their first index on. */
  entries: Entry[];
  /** A snapshot to store and apply before anything else in this Ready. */
  snapshot: Snapshot | undefined;
  /** Entries to apply, in order. Each is already stored, or is being stored. */
  committedEntries: Entry[];
  /**
   * Messages to send. Without asynchronous storage writes, send them only after the hard state, entries and snapshot
   * are durable.
   */
  messages: Message[];
  /** Whether the writes must be durable before anything else happens. */
  mustSync: boolean;
  /**
   * A request to apply to the witness's record at once, with `stepWitness`. Report its result with
   * `RawNode.reportWitness`.
   */
  witnessRequest?: WitnessRequest | undefined;
}

/**
 * Returns whether a Ready needs an fsync: it has entries, or the term or vote has changed. A changed commit index alone
 * needs none, because it can be recovered.
 */
export function needsSync(ready: { entries: readonly Entry[] }, now: HardState, before: HardState): boolean {
  return ready.entries.length > 0 || now.term !== before.term || now.vote !== before.vote;
}

/** Returns whether two hard states are equal. */
export function sameHardState(a: HardState, b: HardState): boolean {
  return a.term === b.term && a.vote === b.vote && a.commit === b.commit;
}

/**
 * Returns whether a Ready needs a `storageAppend` message: there is something to write, or messages are waiting for
 * earlier writes.
 */
export function needsAppend(raft: Raft, ready: Ready): boolean {
  return (
    ready.entries.length > 0 ||
    ready.hardState !== undefined ||
    ready.snapshot !== undefined ||
    raft.messagesAfterAppend.length > 0
  );
}

/**
 * Returns the `storageAppend` message that makes the append thread write, and then deliver `responses`. Among the
 * responses, the node's own `appResp` precedes the `storageAppendResp`, because handling the `appResp` reads the
 * entries' terms, which are cheaper to look up while the entries are unstable.
 */
export function storageAppend(raft: Raft, ready: Ready): Message {
  const request = newMessage(MessageType.storageAppend, appendThread);
  request.from = raft.id;
  request.entries = ready.entries;
  request.snapshot = ready.snapshot;
  if (ready.hardState !== undefined) {
    request.term = ready.hardState.term;
    request.vote = ready.hardState.vote;
    request.commit = ready.hardState.commit;
  }
  const done = storageAppendDone(raft, ready);
  request.responses = done === undefined ? raft.messagesAfterAppend : [...raft.messagesAfterAppend, done];
  return request;
}

/**
 * Returns the `storageAppendResp` that reports the whole log as durable, or undefined if the log already is. A response
 * is sent whenever anything is unstable, even if the Ready has no new entries. This is because a response from an
 * earlier term is ignored (its entries may have been replaced while they were being written), so without a new response
 * those entries would stay in memory forever.
 */
export function storageAppendDone(raft: Raft, { snapshot }: Ready): Message | undefined {
  const unstable = raft.log.unstable.entries.length > 0;
  if (!unstable && snapshot === undefined) return undefined;
  const done = newMessage(MessageType.storageAppendResp, raft.id);
  done.from = appendThread;
  done.term = raft.term;
  done.snapshot = snapshot;
  if (unstable) {
    done.index = raft.log.lastIndex();
    done.logTerm = raft.log.lastTerm();
  }
  return done;
}

/**
 * Returns the `storageApply` message for the apply thread. It has no term, because committed entries stay committed in
 * every term.
 */
export function storageApply(raft: Raft, entries: Entry[]): Message {
  const request = newMessage(MessageType.storageApply, applyThread);
  request.from = raft.id;
  request.entries = entries;
  request.responses = [storageApplyDone(raft, entries)];
  return request;
}

/** Returns the response that reports entries as applied. */
export function storageApplyDone(raft: Raft, entries: Entry[]): Message {
  const done = newMessage(MessageType.storageApplyResp, raft.id);
  done.from = applyThread;
  done.entries = entries;
  return done;
}
