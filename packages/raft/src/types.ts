// The data that Raft nodes exchange and store: entries, hard state, snapshots and the membership inside them.
// Field names and numbers correspond to raftpb (etcd's raft.proto), so that a codec is a plain mapping.
// Indexes and terms are safe integers; ids are unsigned 64-bit bigints, 0n meaning "no node".

/** Kinds of entries; the numbers are raftpb's. */
export const EntryType = { normal: 0, confChange: 1, confChangeV2: 2 } as const;
/** One of the values of `EntryType`. */
export type EntryType = (typeof EntryType)[keyof typeof EntryType];

/**
 * One log entry. It must not be modified once it has been passed to or from Raft. `data` may be a view into a larger
 * buffer, so copy it to keep it for long.
 */
export interface Entry {
  term: number;
  index: number;
  type: EntryType;
  data: Uint8Array;
}

/** State that must be durable before a node sends a response (Raft paper, figure 2: persistent state). */
export interface HardState {
  term: number;
  vote: bigint;
  commit: number;
}

/**
 * A membership: the voters and the learners, with IDs in ascending order. `votersOutgoing` is empty unless the
 * membership is joint.
 */
export interface ConfState {
  voters: bigint[];
  learners: bigint[];
  votersOutgoing: bigint[];
  learnersNext: bigint[];
  autoLeave: boolean;
}

/** A snapshot's position in the log, and the membership in effect there. */
export interface SnapshotMetadata {
  confState: ConfState;
  index: number;
  term: number;
}

/** The state machine's content at one log position; `data` belongs to the application. */
export interface Snapshot {
  data: Uint8Array;
  metadata: SnapshotMetadata;
}

/** The role of a node (Raft paper, figure 4; the pre-candidate is from the thesis, section 9.6). */
export const Role = {
  follower: "follower",
  candidate: "candidate",
  leader: "leader",
  preCandidate: "pre-candidate",
} as const;
/** One of the values of `Role`. */
export type Role = (typeof Role)[keyof typeof Role];

/** The volatile part of a node's state that applications watch. */
export interface SoftState {
  leader: bigint;
  role: Role;
}

/** The response to one `readIndex`: once everything up to `index` is applied, the read is linearizable. */
export interface ReadState {
  index: number;
  context: Uint8Array;
}

/** The ID that means "no node". */
export const noNode = 0n;

/** A shared empty array. Test for emptiness by length, not by identity. */
export const noBytes: Uint8Array = new Uint8Array(0);

/** Returns a membership without voters or learners. */
export function emptyConfState(): ConfState {
  return { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
}

/** Returns whether the term, vote and commit index of a hard state are all zero. */
export function isEmptyHardState(state: HardState): boolean {
  return state.term === 0 && state.vote === noNode && state.commit === 0;
}
