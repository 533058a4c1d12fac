/**
 * Completes the entries with which Go etcd and releases before 1.4 add a learner. They lack the learner limit, because
 * each of those members takes it from its own flag. The state machine reads no flag, so whoever passes it such an entry
 * first writes the limit or the known verdict into it (ADR 0039).
 */
import { ConfChangeType, type Entry, EntryType, encodeConfChange } from "@etcd-ts/raft";
import { encodeLearnerAddition, type ReadonlyMember } from "../membership/index.ts";
import { decodeCommittedChange } from "./membership-change.ts";

/** Returns the learner that an entry adds without stating a limit; undefined for every other entry. */
export function learnerWithoutLimit(entry: Entry): ReadonlyMember | undefined {
  if (entry.type === EntryType.normal) return undefined;

  const { change } = decodeCommittedChange(entry);
  const lacksLimit = change?.type === "add" && change.member.isLearner && change.maxLearners === undefined;
  return lacksLimit ? change.member : undefined;
}

/** Returns the entry with this learner limit if it lacks one, and otherwise the entry itself. */
export function withLearnerLimit(entry: Entry, maxLearners: number): Entry {
  const learner = learnerWithoutLimit(entry);
  if (learner === undefined) return entry;

  const { id } = decodeCommittedChange(entry);
  const context = encodeLearnerAddition(learner, maxLearners);
  return { ...entry, data: encodeConfChange({ id, type: ConfChangeType.addLearnerNode, nodeId: learner.id, context }) };
}

/** Like `withLearnerLimit`, with a limit that reproduces the cluster's verdict on the learner. */
export function withLearnerVerdict(entry: Entry, wasAdded: () => boolean): Entry {
  if (entry.type === EntryType.normal) return entry;

  return withLearnerLimit(entry, wasAdded() ? Number.MAX_SAFE_INTEGER : 0);
}
