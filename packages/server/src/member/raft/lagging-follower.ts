/** A leader's state for one follower that needs, or has recently needed, entries from before the in-memory log. */

import type { EarlierLog, EarlierRequest, Storage } from "@etcd-ts/raft";
import { asError } from "../../lib/as-error.ts";
import { assert } from "../../lib/assert.ts";
import { type Clock, DiskError, type Logger } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { type FollowerGap, snapshotReason } from "./log-or-snapshot.ts";
import type { WalFeed } from "./wal-feed.ts";

/** Time without progress after which a follower counts as stalled. It matches etcd's `releaseDelayAfterSnapshot`. */
const progressMs = 30_000;

/** Dependencies of `LaggingFollower`: the WAL, the leader's own state, and the Raft core. */
export interface LaggingFollowerParts {
  readonly clock: Clock;
  readonly log: Logger;
  openFeed(): WalFeed;
  readonly raftLog: Pick<Storage, "firstIndex" | "lastIndex">;
  leaderFacts(id: bigint): Pick<FollowerGap, "compactIndex" | "storeBytes" | "quotaRoomBytes">;
  /** Makes the Raft core repeat a request that was pending. */
  resume(id: bigint): void;
  onFatal(error: Error): void;
}

/** The state of a follower at one tick. */
export interface FollowerState {
  readonly match: number;
  /** The number of entries that it lacks and that are no longer in memory. */
  readonly uncachedCount: number;
  readonly isReceivingSnapshot: boolean;
}

/** Answers the Raft core's requests for one follower, and watches whether that follower makes progress. */
export class LaggingFollower {
  /** Why the follower does not catch up; undefined while nothing suggests that. */
  obstacle: string | undefined;
  readonly #id: bigint;
  readonly #parts: LaggingFollowerParts;
  readonly #feed: WalFeed;
  #isLoading = false;
  #isAnnounced = false;
  /** The last index for which a snapshot was chosen, so that a failed transfer does not repeat the read. */
  #refusedIndex: number | undefined;
  /** The index after which the follower gets the log; undefined unless a catch-up is under way. */
  #startIndex: number | undefined;
  #match = 0;
  #transferBeganMs = 0;
  #deadlineMs: number;
  /** An earlier distance from the in-memory log, with which the present one is compared. */
  #sample: { readonly atMs: number; readonly uncachedCount: number } | undefined;

  constructor(id: bigint, parts: LaggingFollowerParts) {
    this.#id = id;
    this.#parts = parts;
    this.#feed = parts.openFeed();
    this.#deadlineMs = parts.clock.nowMs() + progressMs;
  }

  /** Whether the catch-up has made no progress for a while, be it stalled or complete. */
  get isIdle(): boolean {
    return this.#parts.clock.nowMs() > this.#deadlineMs;
  }

  /** The first index that the WAL should keep for this follower, if any. */
  get neededIndex(): number | undefined {
    return this.#startIndex === undefined || this.isIdle ? undefined : Math.max(this.#startIndex, this.#match);
  }

  read(request: EarlierRequest): ReturnType<EarlierLog["read"]> {
    const index = request.next - 1;
    if (this.#isLoading) return "pending";
    if (index === this.#refusedIndex) return "compacted";

    const found = this.#feed.find(request);
    if (found !== undefined) return found;

    const isUnderWay = index >= (this.neededIndex ?? Number.POSITIVE_INFINITY);
    const gap = { ...this.#parts.leaderFacts(this.#id), index, isUnderWay };
    const reason = snapshotReason(gap);
    if (reason !== undefined) {
      this.#refuse(index, reason);
      return "compacted";
    }

    this.#load(gap, request.isProbing).catch((error: unknown) => this.#parts.onFatal(asError(error)));
    return "pending";
  }

  findConflict(hint: { readonly index: number; readonly term: number }): number {
    return this.#feed.cursor.terms?.findConflict(hint) ?? hint.index;
  }

  /** Records that a snapshot at `index` or later is about to be sent. */
  snapshotBegan(index: number): void {
    this.#startIndex = index;
    this.#transferBeganMs = this.#parts.clock.nowMs();
    this.#deadlineMs = this.#transferBeganMs + progressMs;
    this.#sample = undefined;
  }

  /** Follows the progress of the catch-up. Call it on every tick. */
  tick({ match, uncachedCount, isReceivingSnapshot }: FollowerState): void {
    const nowMs = this.#parts.clock.nowMs();
    const hasAdvanced = match > this.#match;
    this.#match = match;

    if (isReceivingSnapshot) {
      // The installation may take as long as the transfer.
      this.#deadlineMs = nowMs + Math.max(progressMs, nowMs - this.#transferBeganMs);
    } else if (uncachedCount === 0) {
      this.#finish();
    } else if (hasAdvanced) {
      this.#deadlineMs = nowMs + progressMs;
      this.#compareDistance(uncachedCount);
    }
  }

  /** Records and logs why the follower does not catch up. */
  report(obstacle: string): void {
    if (obstacle === this.obstacle) return;

    this.obstacle = obstacle;
    this.#parts.log.warn("a follower cannot catch up", { "remote-peer-id": formatId(this.#id), reason: obstacle });
  }

  async #load(gap: FollowerGap, isProbing: boolean): Promise<void> {
    const { index } = gap;
    assert(!this.#isLoading, "a follower has one read of the WAL at a time");
    this.#isLoading = true;
    const reason = (await this.#feed.load(index + 1)) ?? (await this.#judgeLoaded(gap, isProbing));
    this.#isLoading = false;

    if (reason !== undefined) this.#refuse(index, reason);
    else if (!gap.isUnderWay) this.#begin(index);

    if (reason === undefined && !this.#isAnnounced) {
      this.#isAnnounced = true;
      const fields = { "remote-peer-id": formatId(this.#id), "next-index": index + 1 };
      this.#parts.log.info("sending a follower entries from the WAL", fields);
    }
    this.#parts.resume(this.#id);
  }

  /** Applies the rule again, with what the read has shown. A follower that merely lags has missed nothing. */
  async #judgeLoaded(gap: FollowerGap, isProbing: boolean): Promise<string | undefined> {
    const { cursor } = this.#feed;
    try {
      const missedBytes = isProbing ? await cursor.unreadBytes() : 0;
      const missedCount = isProbing ? this.#parts.raftLog.lastIndex() - gap.index : 0;
      return snapshotReason({ ...gap, term: cursor.terms?.termAt(gap.index), missedBytes, missedCount });
    } catch (error) {
      if (error instanceof DiskError) return error.message;
      throw error;
    }
  }

  #begin(index: number): void {
    this.#startIndex = index;
    this.#deadlineMs = this.#parts.clock.nowMs() + progressMs;
  }

  #refuse(index: number, reason: string): void {
    this.#refusedIndex = index;
    this.#feed.unload();
    this.#parts.log.info("a follower needs a snapshot", { "remote-peer-id": formatId(this.#id), reason });
  }

  /** Ends the catch-up, but keeps the cursor, because a slow follower may soon fall behind again. */
  #finish(): void {
    this.#feed.unload();
    this.#startIndex = undefined;
    this.#sample = undefined;
    this.obstacle = undefined;
  }

  #compareDistance(uncachedCount: number): void {
    const atMs = this.#parts.clock.nowMs();
    const before = this.#sample;
    if (before !== undefined && atMs - before.atMs < progressMs) return;

    this.#sample = { atMs, uncachedCount };
    if (before === undefined) return;
    if (uncachedCount < before.uncachedCount) this.obstacle = undefined;
    else this.report("clients write faster than it stores entries; check its disk and network, or reduce the writes");
  }
}
