/** The one rule that chooses how a follower catches up if the in-memory log lacks its entries (ADR 0041). */
import type { BoltSizes } from "../../state/mvcc/index.ts";

const mebibyte = 1024 * 1024;
/** The fixed cost of a snapshot, as the size of the entries that take about as long. */
const snapshotFixedBytes = 16 * mebibyte;
/** The cost of applying an entry of any size, as the bytes of a snapshot that take at most as long. */
const entryFixedBytes = 1024;
/** The store's growth per byte of the WAL, with partly filled pages, if no compaction keeps up with the replay. */
const replayGrowth = 2;

/** A follower's position, as its leader sees it. The optional facts are known only after a read of the WAL. */
export interface FollowerGap {
  /** The index of the last entry that the follower is assumed to have. */
  readonly index: number;
  readonly term?: number | undefined;
  /** The size of the WAL after that entry. */
  readonly missedBytes?: number | undefined;
  /** The number of entries after that entry. Known together with `missedBytes`. */
  readonly missedCount?: number | undefined;
  /** Whether the follower has come this far by a snapshot or from the WAL, and is still making progress. */
  readonly isUnderWay: boolean;
  /** With `--snapshot-catchup-entries`, the index up to which etcd would have compacted its log. */
  readonly compactIndex: number | undefined;
  /** The size of a snapshot. */
  readonly storeBytes: number;
  /** The estimated bytes by which the follower's store can grow before it exceeds its quota. */
  readonly quotaRoomBytes: number;
}

/** Returns why the follower gets a snapshot even if the WAL has its entries; undefined if it gets the entries. */
export function snapshotReason(gap: FollowerGap): string | undefined {
  if (gap.isUnderWay) return undefined;

  // A restored or imported store has state that the log lacks. Members write the entries of term 1 themselves.
  if (gap.index === 0 || gap.term === 1) return "the member is new";

  if (gap.compactIndex !== undefined)
    return gap.index < gap.compactIndex ? "it is further behind than --snapshot-catchup-entries" : undefined;

  const { missedBytes = 0, missedCount = 0 } = gap;
  if (missedBytes + missedCount * entryFixedBytes > worthwhileLogBytes(gap.storeBytes))
    return "the store is much smaller than the missed entries";

  // A follower applies entries faster than it compacts, and its NOSPACE alarm would stop the whole cluster.
  return missedBytes * replayGrowth > gap.quotaRoomBytes ? "the missed entries could exceed its quota" : undefined;
}

/** Returns the size of entries beyond which a snapshot of the store is clearly cheaper. */
export function worthwhileLogBytes(storeBytes: number): number {
  return 2 * storeBytes + snapshotFixedBytes;
}

/** The leader's own quota and store, which are the best guess at a follower's. */
export interface LeaderSpace {
  /** The quota of the store; undefined means no limit. */
  readonly quotaBytes: number | undefined;
  /** The bytes that count against the quota. */
  readonly usedBytes: number;
  readonly fileBytes: number;
  readonly bolt: BoltSizes;
}

/** Estimates a follower's `quotaRoomBytes`. The quota of Go etcd limits the size of the file. */
export function estimateQuotaRoom(space: LeaderSpace, { isGo }: { readonly isGo: boolean }): number {
  const { quotaBytes = Number.POSITIVE_INFINITY, usedBytes, fileBytes, bolt } = space;
  const boltBytes = bolt.currentBytes + bolt.historyBytes + bolt.holeBytesMax;
  return Math.max(0, quotaBytes - (isGo ? Math.max(fileBytes, boltBytes) : usedBytes));
}
