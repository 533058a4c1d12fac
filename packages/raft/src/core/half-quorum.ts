// The witness adds a quorum, called a "half": half of the voters, including this node (ADR 0030). It intersects every majority of the same
// voters, but not every majority after a membership change. So while the log holds an unapplied change, which other nodes may have
// applied, a half counts only together with a majority of the next voters.

import { changeMembership, decodeConfChange, isJoint, isWitnessChange } from "../conf-change/index.ts";
import { committedIndex } from "../quorum/index.ts";
import type { Progress } from "../tracker/index.ts";
import { type Entry, EntryType } from "../types.ts";
import type { Raft } from "./raft.ts";
import type { WitnessState } from "./witness-state.ts";

/** Returns the number, such as an index, that one node has acknowledged. For a yes-or-no question it returns 1 or 0. */
export type Acknowledged = (progress: Progress) => number;

/** Returns the highest number that half of the voters, including this node, acknowledged. It counts only with the witness's grant. */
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

/** Returns the highest number that a quorum has acknowledged. `acknowledged` maps node IDs to numbers; a missing node counts as 0. */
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
 * Recomputes `witness.nextVoters` from the unapplied entries. A leader or candidate calls it for a new campaign or witness epoch,
 * and a leader again whenever it appends or applies a membership change.
 */
export function findNextVoters(raft: Raft): void {
  const { witness, log } = raft;
  if (witness === undefined) return;
  witness.nextVoters = "blocked";
  // After a restart, the application may set a witness epoch before this node has applied the membership of that epoch.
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
 * Returns the value of `nextVoters` for a membership change: the new voters, "unchanged", or "blocked" if only a majority may
 * commit the change, as for a change of the witness or a joint configuration.
 */
export function votersAfter({ tracker: { confState } }: Raft, entry: Entry): WitnessState["nextVoters"] {
  const change = entry.type === EntryType.confChange ? decodeConfChange(entry.data) : undefined;
  if (change === undefined || isWitnessChange(change)) return "blocked";
  const result = changeMembership(confState, change);
  if (!result.ok) return "blocked";
  return result.confState.voters.length === confState.voters.length ? "unchanged" : result.confState.voters;
}
