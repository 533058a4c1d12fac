// A leader's view of one follower: how far its log is known to match, what to send next, and how fast.
//   probe      the follower's last index is unknown: at most one append per heartbeat, to find it
//   replicate  the follower keeps up: appends are sent ahead of their acknowledgements, up to the inflight limit
//   snapshot   the follower needs entries the leader has compacted: nothing is sent until it has the snapshot
// Invariant: 0 <= match < next. Entries in (match, next) are in flight. In snapshot state, next = pendingSnapshot + 1.

import { fail } from "../invariant.ts";
import { Inflights } from "./inflights.ts";

/** The mode in which a leader replicates to a follower. */
export const ProgressState = { probe: "probe", replicate: "replicate", snapshot: "snapshot" } as const;
/** One of the values of `ProgressState`. */
export type ProgressState = (typeof ProgressState)[keyof typeof ProgressState];

/** The initial values and limits of a new `Progress`. */
export interface ProgressStart {
  id: bigint;
  next: number;
  isLearner: boolean;
  recentActive: boolean;
  maxInflightMsgs: number;
  maxInflightBytes: number;
}

/** The replication progress of one node, which is a follower or the leader itself. */
export class Progress {
  readonly id: bigint;
  match = 0;
  next: number;
  /**
   * The highest commit index sent to the follower. It is lowered when a probe or a rejection suggests that the message
   * with that index was lost.
   */
  sentCommit = 0;
  state: ProgressState = ProgressState.probe;
  /** Index of the snapshot in flight, 0 when there is none. */
  pendingSnapshot = 0;
  /** Whether the follower was active since the last quorum check. */
  recentActive: boolean;
  /** Ticks since the follower last responded; counted only with a witness. */
  silentTicks = 0;
  /**
   * Whether appends to this follower are paused. They resume after a heartbeat response, or an append response that
   * changes the progress.
   */
  appendsPaused = false;
  readonly inflights: Inflights;
  isLearner: boolean;

  constructor(start: ProgressStart) {
    this.id = start.id;
    this.next = start.next;
    this.isLearner = start.isLearner;
    this.recentActive = start.recentActive;
    this.inflights = new Inflights(start.maxInflightMsgs, start.maxInflightBytes);
  }

  /** True when no append may be sent now. */
  get paused(): boolean {
    return this.state === ProgressState.snapshot || this.appendsPaused;
  }

  /** Resets the progress for a new term, in which only the leader's own last index is known. */
  reset(lastIndex: number): void {
    this.match = 0;
    this.next = lastIndex + 1;
    this.sentCommit = 0;
    this.recentActive = false;
    this.silentTicks = 0;
    this.#enter(ProgressState.probe);
  }

  /** Enters the probe state, starting after the match index, or after the snapshot that was in flight. */
  becomeProbe(): void {
    const next = Math.max(this.match, this.pendingSnapshot) + 1;
    this.#enter(ProgressState.probe);
    this.next = next;
    this.sentCommit = Math.min(this.sentCommit, next - 1);
  }

  /** Enters the replicate state, starting after the match index. */
  becomeReplicate(): void {
    this.#enter(ProgressState.replicate);
    this.next = this.match + 1;
  }

  /** Enters the snapshot state, in which replication pauses until the follower has the snapshot at `index`. */
  becomeSnapshot(index: number): void {
    this.#enter(ProgressState.snapshot);
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.sentCommit = index;
  }

  /**
   * Records that `count` entries were sent, starting at `next`. Pauses appends if the window is now full, or after a
   * probe.
   */
  sentEntries(count: number, sizeBytes: number): void {
    if (this.state === ProgressState.replicate) {
      if (count > 0) {
        this.next += count;
        this.inflights.add(this.next - 1, sizeBytes);
      }
      this.appendsPaused = this.inflights.full;
    } else if (this.state === ProgressState.probe) {
      if (count > 0) this.appendsPaused = true;
    } else {
      fail(`append sent to ${this.id} in state ${this.state}`);
    }
  }

  /**
   * Returns whether sending the commit index `index` can advance the follower's commit index. That is the case if
   * `sentCommit` is below both `index` and the last entry sent.
   */
  canBumpCommit(index: number): boolean {
    return index > this.sentCommit && this.sentCommit < this.next - 1;
  }

  /** Records an acknowledgement. Returns false if it is outdated. */
  maybeUpdate(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.appendsPaused = false;
    return true;
  }

  /**
   * Handles a rejection of the append at index `rejected` by lowering `next`. `hint` is the highest index worth
   * probing. Returns false if the rejection is stale.
   */
  maybeDecrease(rejected: number, hint: number): boolean {
    if (this.state === ProgressState.replicate) {
      if (rejected <= this.match) return false;
      this.next = this.match + 1;
    } else {
      // Outside the replicate state, only one append is in flight, so a rejection of any other index is stale.
      if (this.next - 1 !== rejected) return false;
      this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
      this.appendsPaused = false;
    }
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
    return true;
  }

  #enter(state: ProgressState): void {
    this.appendsPaused = false;
    this.pendingSnapshot = 0;
    this.state = state;
    this.inflights.reset();
  }
}
