// Handles proposals on the leader. A membership change is accepted only if the previous one has been applied, and if it
// leaves a joint configuration exactly when there is one. Otherwise it is replaced by an empty entry, so the proposer
// sees that the entry was committed but the change was not applied.

import {
  asConfChangeV2,
  type ConfChange,
  type ConfChangeV2,
  decodeConfChange,
  decodeConfChangeV2,
  isJoint,
  removesLastVoter,
} from "../conf-change/index.ts";
import { type Entry, EntryType, noBytes, noNode } from "../types.ts";
import { appendOwnEntries } from "./append-own-entries.ts";
import { findNextVoters } from "./half-quorum.ts";
import type { Raft } from "./raft.ts";
import { broadcastAppend } from "./replication.ts";
import { wouldBlockHalf } from "./witness-policy.ts";

/**
 * Whether a proposal was accepted (appended here or forwarded to the leader), or dropped, so that the proposer must
 * retry.
 */
export type ProposeResult = "accepted" | "dropped";

/**
 * Appends all proposals or none, after dropping those for which `wouldBlockHalf` is true. The log takes ownership of
 * the entries.
 */
export function proposeOnLeader(raft: Raft, proposed: Entry[]): ProposeResult {
  // Drop the proposals if this leader has been removed, because it knows no quorum for new entries, or if it is
  // transferring leadership, during which its log must not grow.
  if (raft.tracker.progress(raft.id) === undefined || raft.transferee !== noNode) return "dropped";
  const entries = raft.witness === undefined ? proposed : proposed.filter((entry) => !wouldBlockHalf(raft, entry));
  if (entries.length === 0) return "dropped";
  const { pendingConfIndex } = raft;
  screenConfChanges(raft, entries);
  if (!appendOwnEntries(raft, entries)) return "dropped";
  if (raft.pendingConfIndex !== pendingConfIndex) findNextVoters(raft);
  broadcastAppend(raft);
  return "accepted";
}

function screenConfChanges(raft: Raft, entries: Entry[]): void {
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i]!;
    if (entry.type === EntryType.normal) continue;
    const problem = confChangeProblem(raft, entry);
    if (problem === undefined) {
      raft.pendingConfIndex = raft.log.lastIndex() + i + 1;
    } else {
      raft.config.logger?.info(`${raft.id} ignores a membership change: ${problem}`);
      entry.type = EntryType.normal;
      entry.data = noBytes;
    }
  }
}

function confChangeProblem(raft: Raft, entry: Entry): string | undefined {
  const change = decodeEntry(entry);
  if (change === undefined) return "it cannot be decoded";
  if (raft.config.disableConfChangeValidation) return undefined;
  const { applied } = raft.log.cursor;
  if (raft.pendingConfIndex > applied) return `one at ${raft.pendingConfIndex} may be unapplied, applied is ${applied}`;
  if (raft.config.keepsLastVoter && removesLastVoter(asConfChangeV2(change), raft.tracker.confState))
    return "it removes the last voter";
  const leaves = asConfChangeV2(change).changes.length === 0;
  if (isJoint(raft.tracker.confState)) return leaves ? undefined : "the joint config must be left first";
  return leaves ? "there is no joint config to leave" : undefined;
}

function decodeEntry({ type, data }: Entry): ConfChange | ConfChangeV2 | undefined {
  return type === EntryType.confChange ? decodeConfChange(data) : decodeConfChangeV2(data);
}
