/**
 * Makes the commit of a membership change durable before the change has any effect. The commit index is normally
 * persisted lazily, because a restarted member learns it again from a leader. After a membership change there may be no
 * leader to learn it from: a member that forgot the removal of its only peer would wait for that peer's vote forever.
 *
 * Invariant: a change is neither applied here nor announced as committed to other members until this member's log
 * durably holds a commit index that covers it. That costs one fsync per change and none for other entries.
 */
import {
  ConfChangeType,
  type Entry,
  EntryType,
  type MemoryStorage,
  type Message,
  MessageType,
  type RawNode,
} from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import { decodeCommittedChange } from "../../state/apply/index.ts";

/** The Raft core of this member, and its log as loaded at startup. */
export interface ChangeCommitsParts {
  readonly node: RawNode;
  readonly memberId: bigint;
  readonly raftLog: MemoryStorage;
}

/**
 * Tracks the membership changes that no durable commit index covers yet, and limits the Raft core's commit index to
 * just below the first such change.
 */
export class ChangeCommits {
  readonly #parts: ChangeCommitsParts;
  /** The membership changes that no durable commit index covers yet, in index order. */
  #pending: Entry[] = [];
  /** The highest commit index that `asCommitting` has put into a message, and the term of that message. */
  #announced: { readonly index: number; readonly term: number } | undefined;

  constructor(parts: ChangeCommitsParts) {
    this.#parts = parts;
    const { raftLog } = parts;
    const from = Math.max(raftLog.initialState().hardState.commit + 1, raftLog.firstIndex());
    if (from > raftLog.lastIndex()) return;
    const entries = raftLog.entries(from, raftLog.lastIndex() + 1, Number.POSITIVE_INFINITY);
    assert(typeof entries !== "string", "the uncommitted entries of the log can be read");
    this.appended(entries);
  }

  /** Records the membership changes among appended entries, which overwrite the log from their first index on. */
  appended(entries: readonly Entry[]): void {
    if (entries.length === 0 || (this.#pending.length === 0 && !entries.some(isChange))) return;
    const kept = this.#pending.filter(({ index }) => index < entries[0]!.index);
    this.#setPending([...kept, ...entries.filter(isChange)]);
  }

  /** Returns whether this commit index covers a pending change, and so must be fsynced. */
  isCoveredBy(commit: number): boolean {
    return this.#pending.length > 0 && this.#pending[0]!.index <= commit;
  }

  /** Releases the pending membership changes up to `commit`. Call it once that commit index is durable. */
  synced(commit: number): void {
    if (this.isCoveredBy(commit)) this.#setPending(this.#pending.filter(({ index }) => index > commit));
  }

  /**
   * Handles a leader that replicates its own removal to the only other voter. The survivor must have the commit index
   * on disk before the leader leaves, and no message acknowledges a commit index. But with two voters, an entry of the
   * current term that is durable on the leader is committed as soon as the follower stores it. So the commit index can
   * travel with the entries, and the follower syncs both before it acknowledges them.
   *
   * Returns such an append with the raised commit index; it must be sent only after the leader's own log is synced.
   * Returns undefined for every other message.
   */
  asCommitting(message: Message): Message | undefined {
    if (this.#pending.length === 0 || message.type !== MessageType.app) return undefined;
    const { node, memberId } = this.#parts;
    const change = this.#pending[0]!;
    const last = message.entries.at(-1) ?? { index: message.index, term: message.logTerm };
    if (last.index < change.index || last.term !== message.term || !removes(change, memberId)) return undefined;
    // The current `confState` is the membership that the change applies to, because a leader has applied every earlier
    // change.
    const { voters, votersOutgoing } = node.status().confState;
    const isPair = voters.length === 2 && votersOutgoing.length === 0 && voters.includes(memberId);
    if (!isPair || !voters.includes(message.to)) return undefined;

    this.#announced = { index: this.readIndexFor(last.index), term: message.term };
    return { ...message, commit: last.index };
  }

  /**
   * Returns the index that a read must wait for, given the Raft core's. After `asCommitting`, the follower may apply
   * entries and respond to their clients before this leader learns that they are committed.
   */
  readIndexFor(index: number): number {
    // A later leader may overwrite the announced entries, and knows its own commit index.
    if (this.#announced !== undefined && this.#announced.term !== this.#parts.node.status().term)
      this.#announced = undefined;

    return Math.max(index, this.#announced?.index ?? 0);
  }

  #setPending(pending: Entry[]): void {
    this.#pending = pending;
    this.#parts.node.limitCommit(pending.length === 0 ? undefined : pending[0]!.index - 1);
  }
}

function isChange({ type }: Entry): boolean {
  return type !== EntryType.normal;
}

function removes(entry: Entry, id: bigint): boolean {
  const { changes } = decodeCommittedChange(entry).raft;
  return changes.some(({ type, nodeId }) => type === ConfChangeType.removeNode && nodeId === id);
}
