/**
 * Feeds followers from the WAL if the in-memory log no longer has their entries (ADR 0041). Only committed entries come
 * from there, so a read that outlasts this member's leadership is merely unused.
 */
import type { EarlierLog, EarlierRequest, ProgressStatus } from "@etcd-ts/raft";
import { LaggingFollower, type LaggingFollowerParts } from "./lagging-follower.ts";

/** Dependencies of `LaggingFollowers`: those of each follower, and the state of the peers. */
export interface LaggingFollowersParts extends LaggingFollowerParts {
  /** Returns the progress of all members; empty unless this member is the leader. */
  progress(): ReadonlyMap<bigint, Pick<ProgressStatus, "match">>;
  isConnected(id: bigint): boolean;
  isReceivingSnapshot(id: bigint): boolean;
}

/** The Raft core's source of compacted entries, with one `LaggingFollower` for each member that needs them. */
export class LaggingFollowers implements EarlierLog {
  readonly #parts: LaggingFollowersParts;
  readonly #followers = new Map<bigint, LaggingFollower>();

  constructor(parts: LaggingFollowersParts) {
    this.#parts = parts;
  }

  /** The followers that are connected, by ID. */
  get connected(): ReadonlyMap<bigint, LaggingFollower> {
    return new Map([...this.#followers].filter(([id]) => this.#parts.isConnected(id)));
  }

  read(request: EarlierRequest): ReturnType<EarlierLog["read"]> {
    return this.#followerOf(request.to).read(request);
  }

  findConflict(to: bigint, hint: { readonly index: number; readonly term: number }): number {
    return this.#followers.get(to)?.findConflict(hint) ?? hint.index;
  }

  /** Records that a snapshot at `index` or later is about to be sent, after which its receiver needs the log. */
  snapshotBegan(to: bigint, index: number): void {
    this.#followerOf(to).snapshotBegan(index);
  }

  /** Follows each catch-up, and forgets the members that have caught up or are gone. Call it on every tick. */
  tick(): void {
    if (this.#followers.size === 0) return;

    const { raftLog, isConnected, isReceivingSnapshot } = this.#parts;
    const progress = this.#parts.progress();
    for (const [id, follower] of this.#followers) {
      const match = progress.get(id)?.match;
      if (match === undefined) {
        this.#followers.delete(id);
        continue;
      }

      const uncachedCount = Math.max(0, raftLog.firstIndex() - 1 - match);
      follower.tick({ match, uncachedCount, isReceivingSnapshot: isReceivingSnapshot(id) });
      if (!follower.isIdle) continue;

      if (uncachedCount === 0 || !isConnected(id)) this.#followers.delete(id);
      else follower.report("it has stopped acknowledging entries; check its log and its disk");
    }
  }

  #followerOf(id: bigint): LaggingFollower {
    const follower = this.#followers.get(id) ?? new LaggingFollower(id, this.#parts);
    this.#followers.set(id, follower);
    return follower;
  }
}
