// Raft's read-only view of the durable log. The application does the writing: everything that a Ready asks it to store
// must be visible here before the Ready is advanced, or its storage message is acknowledged.

import type { ConfState, Entry, HardState, Snapshot } from "../types.ts";

/** The reason why a storage has nothing to return: the index is below the log, above it, or a snapshot is still being made. */
export type StorageError = "compacted" | "unavailable" | "snapshot-temporarily-unavailable";

/** The state in which a node stopped: zero values for a new node. */
export interface InitialState {
  hardState: HardState;
  confState: ConfState;
}

/** Read access to a node's durable log. All methods are synchronous and cheap; Raft calls some of them per message. */
export interface Storage {
  /** Called once, when the node is created. */
  initialState(): InitialState;
  /** Returns entries `[lo, hi)`: as many as fit `maxSizeBytes`, but at least one. The caller owns the array, not the entries. */
  entries(lo: number, hi: number, maxSizeBytes: number): Entry[] | StorageError;
  /** The term of an entry in `[firstIndex - 1, lastIndex]`. */
  term(index: number): number | StorageError;
  /** The index of the last entry, or of the snapshot when there is none. */
  lastIndex(): number;
  /** The index of the first entry that has not been compacted, `lastIndex + 1` when there is none. */
  firstIndex(): number;
  /** Returns the latest snapshot, or why there is none. */
  snapshot(): Snapshot | StorageError;
}
