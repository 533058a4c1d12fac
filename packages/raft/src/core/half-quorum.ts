// The witness adds a kind of quorum, called a "half": half of the voters, including this node (ADR 0030). A half
// intersects every majority of the same voters, but not every majority after a membership change. So while the log
// holds an unapplied change, which other nodes may already have applied, a half counts only together with a majority of
// the voters after that change.

import { changeMembership, decodeConfChange, isJoint, isWitnessChange } from "../conf-change/index.ts";
import { committedIndex } from "../quorum/index.ts";
import type { Progress } from "../tracker/index.ts";
import { type Entry, EntryType } from "../types.ts";
import type { Raft } from "./raft.ts";
import type { WitnessState } from "./witness-state.ts";

/**
 * A function that returns the number, such as a log index, that one node has acknowledged. For a yes-or-no question it
 * returns 1 or 0.
 */
export type Acknowledged = (progress: Progress) => number;

/**
 * Returns the highest number, such as a log index, that half of the voters (including this node) have acknowledged. The
 * result counts as a quorum's only if the witness has granted this node's request.
 */
export function halfAgreedOn(
  raft: Raft,
  acknowledged: Acknowledged,
  nextVoters = raft.witness?.nextVoters ?? "blocked",
): number {
  if (nextVoters === "blocked") return 0;
  const of = (id: bigint) => {
    const progress = raft.tracker.progress(id);
    return progress === undefined ? 0 : acknowledged(progress);
  };
  const withWitness = committedIndex([...raft.tracker.confState.voters.map(of), Number.POSITIVE_INFINITY]);
  const half = Math.min(of(raft.id), withWitness);
  return nextVoters === "unchanged" ? half : Math.min(half, committedIndex(nextVoters.map(of)));
}

/**
 * Returns the highest number that a quorum has acknowledged. `acknowledged` maps node IDs to numbers; a missing node
 * counts as 0.
 */
export function quorumAgreedOn(raft: Raft, acknowledged: ReadonlyMap<bigint, number>): number {
  const majority = raft.tracker.agreedOn(acknowledged);
  if (raft.witness?.role !== "holding") return majority;
  const half = halfAgreedOn(raft, ({ id }) => acknowledged.get(id) ?? 0);
  return Math.max(majority, half);
}

/** Returns whether a witness can count for this membership: it has an even number of voters, and is not joint. */
export function hasHalves({ tracker: { confState } }: Raft): boolean {
  return confState.voters.length > 0 && confState.voters.length % 2 === 0 && !isJoint(confState);
}

/**
 * Recomputes `witness.nextVoters` from the unapplied entries. A leader or candidate calls it for a new campaign or
 * witness epoch, and a leader again whenever it appends or applies a membership change.
 */
export function findNextVoters(raft: Raft): void {
  const { witness, log } = raft;
  if (witness === undefined) return;
  witness.nextVoters = "blocked";
  // Leave `nextVoters` blocked if this node has not yet applied the membership of the witness epoch. After a restart,
  // the application may set the epoch that early.
  if (witness.epoch > log.cursor.applied) return;
  const changes: Entry[] = [];
  const end = log.lastIndex() + 1;
  for (let at = log.cursor.applied + 1; at < end; ) {
    const page = log.slice(at, end, log.cursor.limitBytes);
    if (typeof page === "string" || page.length === 0) return;
    for (const entry of page) if (entry.type !== EntryType.normal) changes.push(entry);
    at += page.length;
  }
  if (changes.length <= 1) witness.nextVoters = changes[0] === undefined ? "unchanged" : votersAfter(raft, changes[0]);
}

/**
 * Returns the value of `nextVoters` for a membership change: the new voters, "unchanged" or "blocked". "blocked" means
 * that only a majority may commit the change, which applies to a change of the witness and to a joint configuration.
 */
export function votersAfter({ tracker: { confState } }: Raft, entry: Entry): WitnessState["nextVoters"] {
  const change = entry.type === EntryType.confChange ? decodeConfChange(entry.data) : undefined;
  if (change === undefined || isWitnessChange(change)) return "blocked";
  const result = changeMembership(confState, change);
  if (!result.ok) return "blocked";
  return result.confState.voters.length === confState.voters.length ? "unchanged" : result.confState.voters;
}
