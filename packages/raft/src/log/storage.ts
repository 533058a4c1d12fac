// Raft's read-only view of the durable log. The application does the writing: everything that a Ready asks it to store
// must be visible here before the Ready is advanced, or its storage message is acknowledged.

import type { ConfState, Entry, HardState, Snapshot } from "../types.ts";

/**
 * The reason why a storage read failed: the index is before the log's first entry or after its last, or the snapshot is
 * not ready yet.
 */
export type StorageError = "compacted" | "unavailable" | "snapshot-temporarily-unavailable";

/** The stored state from which a node starts. For a new node, it holds zero values. */
export interface InitialState {
  hardState: HardState;
  confState: ConfState;
}

/** Read access to a node's durable log. All methods are synchronous and cheap; Raft calls some of them per message. */
export interface Storage {
  /** Returns the stored hard state and membership. It is called once, when the node is created. */
  initialState(): InitialState;
  /**
   * Returns entries `[lo, hi)`: as many as fit `maxSizeBytes`, but at least one. The caller owns the array, not the
   * entries.
   */
  entries(lo: number, hi: number, maxSizeBytes: number): Entry[] | StorageError;
  /** The term of an entry in `[firstIndex - 1, lastIndex]`. */
  term(index: number): number | StorageError;
  /** Returns the index of the last entry, or the snapshot's index if the log has no entries. */
  lastIndex(): number;
  /** Returns the index of the first entry that has not been compacted, or `lastIndex + 1` if the log has no entries. */
  firstIndex(): number;
  /** Returns the latest snapshot, or why there is none. */
  snapshot(): Snapshot | StorageError;
}
