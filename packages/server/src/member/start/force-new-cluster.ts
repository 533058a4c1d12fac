/**
 * Implements `--force-new-cluster`, the disaster recovery from permanent quorum loss. It appends membership changes
 * that remove all other members and marks them committed; the Raft core, the store and the membership then apply them
 * as usual. The data, member ID and cluster ID are preserved; a witness is removed. A log that does not contain this
 * member is a backup to which `etcdctl` gave a new identity. The member is then added first, without peer URLs, because
 * another member may still have those URLs.
 *
 * The changes begin a new generation (ADR 0033). A write is acknowledged before the commit index is durable, so the
 * entries beyond that index are kept, which etcd discards. The log is cut only before a removal of this member.
 *
 * Crash safety: the only write is one fsynced append. A torn write leaves an uncommitted tail, and the next attempt
 * starts over. A complete write leaves a single-member cluster, and the next attempt has nothing to do.
 */

import {
  type ConfChange,
  ConfChangeType,
  type Entry,
  EntryType,
  encodeConfChange,
  type HardState,
  noBytes,
} from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import { ended } from "../../lib/ended.ts";
import type { Logger } from "../../ports/index.ts";
import {
  addressHash,
  encodeConfigChangeContext,
  encodeMember,
  formatId,
  generationConfChange,
  type Membership,
  type ReadonlyMember,
  witnessConfChange,
} from "../../state/membership/index.ts";
import type { RecoveryTerms } from "../member-options.ts";
import { followLog, type LogEnd } from "./follow-log.ts";
import type { MemberStorage } from "./open-storage.ts";

/** The stored state to convert into a single-member cluster. */
export interface ForcedStart {
  readonly storage: Pick<MemberStorage, "identity" | "raftLog" | "wal">;
  readonly terms: RecoveryTerms;
  /** The membership in the store. */
  readonly membership: Membership;
  readonly maxLearners: number;
  readonly appliedIndex: number;
  /** This member's advertised peer URLs. */
  readonly peerUrls: readonly string[];
  readonly log: Logger;
}

/** Converts the stored state into a single-member cluster. If this member was removed, throws and writes nothing. */
export async function forceNewCluster(start: ForcedStart): Promise<void> {
  const { raftLog, identity, wal } = start.storage;
  const kept = keptLog(start);
  const lost = raftLog.lastIndex() - kept.index;
  const { log } = start;
  if (lost > 0) {
    log.info("discarding uncommitted WAL entries", {
      "commit-index": kept.index,
      "number-of-discarded-entries": lost,
    });
  }

  const changes = forcedChanges(start, kept);
  const { term, vote } = raftLog.initialState().hardState;
  const entries = changes.map((change, i): Entry => {
    return { term, index: kept.index + 1 + i, type: EntryType.confChange, data: encodeConfChange(change) };
  });
  const hardState: HardState = { term, vote, commit: kept.index + entries.length };
  await ended((done) => wal.append({ hardState, entries, mustSync: true }, done));
  raftLog.append(entries);
  raftLog.setHardState(hardState);
  log.info("forcing restart member", {
    "cluster-id": formatId(identity.clusterId),
    "local-member-id": formatId(identity.memberId),
    "commit-index": hardState.commit,
  });
}

function keptLog({ storage, appliedIndex, membership, maxLearners }: ForcedStart): LogEnd {
  const { raftLog } = storage;
  if (raftLog.initialState().confState.votersOutgoing.length > 0) {
    throw new Error("--force-new-cluster: the log begins in the middle of a membership change of several members");
  }

  const { memberId } = storage.identity;
  const kept = followLog({ raftLog, appliedIndex, membership }, { memberId, maxLearners });

  assert(kept.index >= Math.min(kept.commit, raftLog.lastIndex()), "a forced start keeps every committed entry");
  return kept;
}

/** Returns all changes of a forced start, in log order. */
function forcedChanges(start: ForcedStart, kept: LogEnd): ConfChange[] {
  const { membership } = kept;
  const ofMembers = changesTo(start, membership);
  const hasEffect = ofMembers.length > 0 || membership.witness !== undefined || start.terms.oldWitness !== undefined;

  // An interrupted attempt may have appended the new generation already.
  const hasBegun = membership.generations.some(({ id }) => id === start.terms.id);
  const generation = hasEffect && !hasBegun ? [newGeneration(start, kept)] : [];

  // Raft rejects every change that leaves no voter, even one that changes nothing. A v2 backup may have no
  // voter, so there the change that adds this member must come first.
  const isListed = membership.member(start.storage.identity.memberId) !== undefined;
  return ofMembers.toSpliced(isListed ? 0 : 1, 0, ...generation, ...witnessRemoval(membership));
}

function newGeneration(start: ForcedStart, { index, commit: knownCommit }: LogEnd): ConfChange {
  const { raftLog, identity } = start.storage;
  const { id, loss, oldWitness } = start.terms;
  const term = raftLog.term(index);
  assert(typeof term === "number", "the branch point is in the log");
  assert(loss !== "none" || index === raftLog.lastIndex(), "a recovery without loss keeps the whole log");

  const commit = Math.min(knownCommit, index);
  const origin = { survivorId: identity.memberId, survivorAddress: addressHash(start.peerUrls) };
  return generationConfChange({ id, index, term, commit, loss, ...origin }, oldWitness);
}

/**
 * Returns the change that removes the witness, if there is one. It must be removed because the removed members may
 * still use it. The request ID 0 marks the change as forced.
 */
function witnessRemoval({ witness }: Membership): ConfChange[] {
  return witness !== undefined ? [{ id: 0n, ...witnessConfChange({ type: "remove" }) }] : [];
}

/**
 * Returns the membership changes that leave this member as the only one. It is made a voter first, because a Raft group
 * must always have a voter.
 */
function changesTo({ storage, peerUrls, terms }: ForcedStart, membership: Membership): ConfChange[] {
  const self = storage.identity.memberId;
  if (membership.isRemoved(self)) {
    throw new Error(
      `--force-new-cluster: member ${formatId(self)} does not belong to the cluster in its data directory`,
    );
  }

  const removals = membership.members
    .filter(({ id }) => id !== self)
    .map(({ id }): ConfChange => ({ id: 0n, type: ConfChangeType.removeNode, nodeId: id, context: noBytes }));

  const context = encodeMember(unnamed(self, peerUrls));
  const moved: ConfChange = { id: 0n, type: ConfChangeType.updateNode, nodeId: self, context };
  const listed = membership.member(self);
  if (listed === undefined) return [voting(self, { isPromote: false }), ...removals, moved];

  const promotion = listed.isLearner ? [voting(self, { isPromote: true })] : [];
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
