/**
 * Implements `--force-new-cluster`, the disaster recovery from permanent quorum loss. It appends membership changes
 * that remove all other members and marks them committed; the Raft core, the store and the membership then apply them
 * as usual. The data, member ID and cluster ID are preserved; a witness is removed. A log that does not contain this
 * member is a backup to which `etcdctl` gave a new identity. The member is then added first, without peer URLs, because
 * another member may still have those URLs.
 *
 * The changes begin a new generation (ADR 0033). A write is acknowledged before the commit index is durable, so
 * entries beyond that index are kept wherever commits may have depended on this member: with at most two voters, or
 * with a witness. Otherwise they are discarded, as in etcd, unless `RecoveryTerms.keepsWholeLog` is set.
 *
 * Crash safety: the only write is one fsynced append. A torn write leaves an uncommitted tail, and the next attempt
 * starts over. A complete write leaves a single-member cluster, and the next attempt has nothing to do.
 */
import {
  type ConfChange,
  ConfChangeType,
  type ConfChangeV2,
  type Entry,
  EntryType,
  encodeConfChange,
  type HardState,
  noBytes,
} from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import { ended } from "../../lib/ended.ts";
import type { Logger } from "../../ports/index.ts";
import { decodeCommittedChange } from "../../state/apply/index.ts";
import {
  addressHash,
  compareIds,
  encodeConfigChangeContext,
  encodeMember,
  formatId,
  generationConfChange,
  type ReadonlyMember,
  witnessConfChange,
} from "../../state/membership/index.ts";
import { entriesAfter } from "../cluster/judge-removal.ts";
import type { RecoveryTerms } from "../member-options.ts";
import type { MemberStorage } from "./open-storage.ts";

/** The stored state to convert into a single-member cluster. */
export interface ForcedStart {
  readonly storage: Pick<MemberStorage, "identity" | "raftLog" | "wal">;
  readonly terms: RecoveryTerms;
  /** The members recorded in the store. */
  readonly members: readonly ReadonlyMember[];
  /** Whether the store records a witness. */
  readonly hasWitness?: boolean;
  readonly appliedIndex: number;
  /** This member's advertised peer URLs. */
  readonly peerUrls: readonly string[];
  readonly log: Logger;
}

/** Converts the stored state into a single-member cluster. If this member was removed, throws and writes nothing. */
export async function forceNewCluster(start: ForcedStart): Promise<void> {
  const { raftLog, identity, wal } = start.storage;
  const known = committedGroup(start);
  const lost = raftLog.lastIndex() - known.commit;
  const { log } = start;
  if (lost > 0) {
    log.info("discarding uncommitted WAL entries", {
      "commit-index": known.commit,
      "number-of-discarded-entries": lost,
    });
  }

  const changes = forcedChanges(start, known);
  const { term, vote } = raftLog.initialState().hardState;
  const entries = changes.map((change, i): Entry => {
    return { term, index: known.commit + 1 + i, type: EntryType.confChange, data: encodeConfChange(change) };
  });
  const hardState: HardState = { term, vote, commit: known.commit + entries.length };
  await ended((done) => wal.append({ hardState, entries, mustSync: true }, done));
  raftLog.append(entries);
  raftLog.setHardState(hardState);
  log.info("forcing restart member", {
    "cluster-id": formatId(identity.clusterId),
    "local-member-id": formatId(identity.memberId),
    "commit-index": hardState.commit,
  });
}

type Standing = "voter" | "learner" | "removed";

/** The last index that is kept, and the membership at that index. */
interface CommittedGroup {
  readonly commit: number;
  readonly standings: ReadonlyMap<bigint, Standing>;
  /** Whether the cluster may have a witness as of index `commit`. */
  readonly hasWitness: boolean;
  /** Whether an interrupted attempt has already appended the new generation. */
  readonly hasBegun: boolean;
}

/** Returns the last index known to be committed. The store and the snapshot may be ahead of the WAL's commit index. */
function knownCommit({ storage: { raftLog }, appliedIndex }: ForcedStart): number {
  return Math.max(raftLog.initialState().hardState.commit, appliedIndex, raftLog.firstIndex() - 1);
}

function committedGroup(start: ForcedStart): CommittedGroup {
  const { storage, appliedIndex, terms } = start;
  const { raftLog, identity } = storage;
  const { confState } = raftLog.initialState();
  if (confState.votersOutgoing.length > 0) {
    throw new Error("--force-new-cluster: the log begins in the middle of a membership change of several members");
  }
  const standings = new Map<bigint, Standing>();
  for (const id of confState.voters) standings.set(id, "voter");
  for (const id of confState.learners) standings.set(id, "learner");

  const known = knownCommit(start);
  const group = { commit: raftLog.firstIndex() - 1, standings, hasWitness: start.hasWitness ?? false, hasBegun: false };
  for (const entry of entriesAfter(raftLog, 0)) {
    const change = entry.type === EntryType.normal ? undefined : decodeCommittedChange(entry);
    if (entry.index > known) {
      const isKept = terms.keepsWholeLog || group.hasWitness || isInEveryMajority(standings, identity.memberId);
      const removesSelf = change?.change?.type === "remove" && change.change.id === identity.memberId;
      if (!isKept || removesSelf) break;
    }

    group.commit = entry.index;
    if (change === undefined) continue;
    follow(standings, change.raft);
    if (change.generation?.id === terms.id) group.hasBegun = true;
    if (change.witness !== undefined && entry.index > appliedIndex)
      group.hasWitness = change.witness.change.type !== "remove";
  }

  assert(group.commit >= Math.min(known, raftLog.lastIndex()), "a forced start keeps every committed entry");
  return group;
}

/** Returns all changes of a forced start, in log order. */
function forcedChanges(start: ForcedStart, known: CommittedGroup): ConfChange[] {
  const ofMembers = changesTo(start, known);
  const hasEffect = ofMembers.length > 0 || known.hasWitness || start.terms.oldWitness !== undefined;
  const generation = hasEffect && !known.hasBegun ? [newGeneration(start, known)] : [];

  // Raft rejects every change that leaves no voter, even one that changes nothing. A v2 backup may have no
  // voter, so there the change that adds this member must come first.
  const hasVoter = [...known.standings.values()].includes("voter");
  return ofMembers.toSpliced(hasVoter ? 0 : 1, 0, ...generation, ...witnessRemoval(known));
}

function newGeneration(start: ForcedStart, { commit: index }: CommittedGroup): ConfChange {
  const { raftLog, identity } = start.storage;
  const { id, loss, oldWitness } = start.terms;
  const term = raftLog.term(index);
  assert(typeof term === "number", "the branch point is in the log");
  assert(loss !== "none" || index === raftLog.lastIndex(), "a recovery without loss keeps the whole log");

  const commit = Math.min(knownCommit(start), index);
  const origin = { survivorId: identity.memberId, survivorAddress: addressHash(start.peerUrls) };
  return generationConfChange({ id, index, term, commit, loss, ...origin }, oldWitness);
}

function follow(standings: Map<bigint, Standing>, { changes }: ConfChangeV2): void {
  for (const { type, nodeId } of changes) {
    if (type === ConfChangeType.addNode) standings.set(nodeId, "voter");
    else if (type === ConfChangeType.addLearnerNode) standings.set(nodeId, "learner");
    else if (type === ConfChangeType.removeNode) standings.set(nodeId, "removed");
  }
}

function isInEveryMajority(standings: ReadonlyMap<bigint, Standing>, self: bigint): boolean {
  const voters = [...standings.values()].filter((standing) => standing === "voter");
  return voters.length <= 2 && standings.get(self) === "voter";
}

/**
 * Returns the change that removes the witness, if there is one. It must be removed because the removed members may
 * still use it. The request ID 0 marks the change as forced.
 */
function witnessRemoval({ hasWitness }: CommittedGroup): ConfChange[] {
  return hasWitness ? [{ id: 0n, ...witnessConfChange({ type: "remove" }) }] : [];
}

/**
 * Returns the membership changes that leave this member as the only one. It is made a voter first, because a Raft group
 * must always have a voter.
 */
function changesTo({ storage, members, peerUrls, terms }: ForcedStart, { standings }: CommittedGroup): ConfChange[] {
  const self = storage.identity.memberId;
  const standing = standings.get(self);
  if (standing === "removed") {
    throw new Error(
      `--force-new-cluster: member ${formatId(self)} does not belong to the cluster in its data directory`,
    );
  }

  const others = new Set([...members.map(({ id }) => id), ...standings.keys()]);
  const removals = [...others]
    .filter((id) => id !== self && standings.get(id) !== "removed")
    .sort(compareIds)
    .map((nodeId): ConfChange => ({ id: 0n, type: ConfChangeType.removeNode, nodeId, context: noBytes }));

  const context = encodeMember(unnamed(self, peerUrls));
  const moved: ConfChange = { id: 0n, type: ConfChangeType.updateNode, nodeId: self, context };
  if (standing === undefined) return [voting(self, { isPromote: false }), ...removals, moved];

  const promotion = standing === "learner" ? [voting(self, { isPromote: true })] : [];
  return [...promotion, ...removals, ...(terms.hasNewAddress === true ? [moved] : [])];
}

/** Returns a change that promotes a learner (`isPromote`) or adds an unknown member as a voter. */
function voting(id: bigint, { isPromote }: { readonly isPromote: boolean }): ConfChange {
  const context = encodeConfigChangeContext({ member: unnamed(id, []), isPromote });
  return { id: 0n, type: ConfChangeType.addNode, nodeId: id, context };
}

function unnamed(id: bigint, peerUrls: readonly string[]): ReadonlyMember {
  return { id, name: "", peerUrls, clientUrls: [], isLearner: false };
}
