/**
 * The replicated log, as the rest of the member sees it. The member proposes entries and requests read indexes through
 * `ReplicatedLog`, and receives committed entries, read indexes and snapshots as a `LogConsumer`.
 * `raft/raft-replica.ts` is the Raft implementation; operations that exist only under Raft are in
 * `raft/raft-control.ts`.
 */

import type { ConfChangeV2, ConfState, Entry, HardState, ProposeResult, ReadState, Snapshot } from "@etcd-ts/raft";
import type { PeerNetwork } from "../ports/index.ts";
import type { WantedEntries } from "../storage/wal/index.ts";

/** The current leader and term. Changes are announced through `MemberEvents`. */
export interface LeaderView {
  /** The leader's member ID, or 0n if there is no leader. */
  readonly id: bigint;
  /** Whether this member is the leader. */
  readonly isSelf: boolean;
  readonly term: number;
  /** When the current leader was first seen, in Unix milliseconds; undefined if there is no leader. */
  readonly sinceMs: number | undefined;
}

/** Receives the output of the log. Any call to the log may call the consumer before it returns. */
export interface LogConsumer {
  /** Returns the index of the last entry that was applied or installed with a snapshot. */
  appliedIndex(): number;
  /**
   * Applies committed entries. Each is delivered exactly once, in index order, unless an installed snapshot covers it.
   */
  apply(entries: readonly Entry[]): void;
  /**
   * Returns a promise if the last `apply` has not finished. No entries are delivered until it resolves; a rejection is
   * fatal.
   */
  paused?(): Promise<void> | undefined;
  /** Receives the results of `ReplicatedLog.requestReadIndex`. */
  confirmReads(states: readonly ReadState[]): void;
  /** Durably replaces the state with a snapshot. No entries are delivered until it resolves; a rejection is fatal. */
  installSnapshot(snapshot: Snapshot, hardState: HardState): Promise<void>;
  /**
   * Submits queued proposals again. A log that has refused a batch for lack of room calls this method when it may have
   * room again.
   */
  retryProposals?(): void;
}

/** The proposer's side of a batch, through which the log recovers the batch if it is lost. */
export interface Submission {
  /** Whether any proposal of the batch carries a client's request ID, which the leader must check. */
  readonly hasRequestId?: boolean;
  /** Returns whether any proposal of the batch has neither been applied nor timed out. */
  isPending(): boolean;
  /**
   * Returns the entries that clients are still waiting for. The log may resend them only if at most one copy of the
   * batch can commit.
   */
  takeForResend(): Uint8Array[];
  /**
   * Proposes the pending entries again, as a new batch. Call it at most once, and only with proof that they can no
   * longer commit.
   */
  repeat(): void;
}

/** A totally ordered, durable log that all members share. */
export interface ReplicatedLog {
  readonly leader: LeaderView;
  /** The number of entries that are committed but not applied yet. */
  readonly applyLag: number;
  /** Whether this member stores entries that it has not applied yet, committed or not. Absent if it stores no log. */
  readonly hasUnapplied?: boolean;
  /** If applied entries are not on this member's disk yet, resolves once they are, and rejects if the write fails. */
  whenAppliedDurable?(): Promise<void> | undefined;
  /**
   * False while the leader is known not to check request IDs (ADR 0037). Absent if this kind of log never checks them.
   */
  readonly checksRequestIds?: boolean;
  /**
   * Runs `applyRest`, which continues a batch after `LogConsumer.paused`. Implemented only by a log that cannot record
   * its position in the middle of a batch. A member with such a log completes the current batch before it stops.
   */
  resumeBatch?(applyRest: () => void): void;
  /** Sets the consumer. Call it once, before the log is used. */
  attach(consumer: LogConsumer): void;
  /**
   * Proposes consecutive entries, all or none, and takes ownership of the buffers. An accepted proposal can still be
   * lost, for example in a leader change: only `LogConsumer.apply` proves a commit. If `submission` is given, the log
   * resubmits a lost proposal where that is safe.
   *
   * `term` is set for entries that the leader of that term proposes for its own tasks. They never take effect once a
   * later term has begun.
   */
  propose(batch: readonly Uint8Array[], term?: number, submission?: Submission): ProposeResult;
  /** Runs `propose` when the log is ready for its next batch, normally at the end of this event-loop turn. */
  withNextBatch(propose: () => void): void;
  /**
   * Counts a proposal that a callback of `withNextBatch` will make. Absent if the log does not size its batches by this
   * count.
   */
  countProposal?(): void;
  /**
   * Requests an index that covers every entry committed before this call. The result reaches `LogConsumer.confirmReads`
   * with the same `context`. The request can be lost, so the caller must retry.
   */
  requestReadIndex(context: Uint8Array): void;
  /**
   * Runs `input` at the end of this event-loop turn. The requests that such callbacks make in one turn share their I/O.
   */
  atEndOfTurn(input: () => void): void;
  /** Advances the log's timers. Call it once per heartbeat interval. */
  tick(): void;
  /** Stops the log permanently. Later proposals are dropped, and nothing more is delivered. */
  stop(): void;
}

/** The replicated log, and the related operations that the request path needs. */
export interface OpenedLog {
  readonly replicatedLog: ReplicatedLog;
  /**
   * Reports which release each other member runs. `request` is present only if requests to members are cheap enough for
   * polling.
   */
  readonly network: Pick<PeerNetwork, "releaseOf"> & Partial<Pick<PeerNetwork, "request">>;
  /** Puts a committed membership change into effect, and returns the new configuration. */
  applyConfChange(change: ConfChangeV2): ConfState;
  /** Called after each batch of entries is applied, so that a snapshot can start if one is due. */
  onApplied(index: number, confState: () => ConfState): void;
  /**
   * Passes already applied entries to `wanted.consume`, as far as the log still has them. Continuous backup uses it to
   * fill gaps in the archive.
   */
  readonly readEarlier: (wanted: WantedEntries) => Promise<void>;
}
