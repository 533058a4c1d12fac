/**
 * Implements `--force-new-cluster`, the disaster recovery from permanent quorum loss. It appends membership changes that remove
 * all other members and marks them committed; the Raft core, the store and the membership then apply them as usual. The data,
 * member ID and cluster ID are preserved; a witness is removed. A log that does not contain this member is a backup to which `etcdctl` gave a new
 * identity. The member is then added first, without peer URLs, because another member may still have those URLs.
 *
 * As in etcd, entries not known to be committed are discarded. Entries in the store or covered by a snapshot are known to be
 * committed, even if the WAL's commit index lags behind them. While this member is the only voter, all entries count as
 * committed.
 *
 * Crash safety: the only write is one fsynced append. A torn write leaves an uncommitted tail, and the next attempt starts over.
 * A complete write leaves a single-member cluster, and the next attempt has nothing to do.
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
import { decodeCommittedChange } from "../../apply/index.ts";
import { ended } from "../../lib/ended.ts";
import {
  compareIds,
  encodeConfigChangeContext,
  encodeMember,
  formatId,
  type ReadonlyMember,
  witnessConfChange,
} from "../../membership/index.ts";
import type { Logger } from "../../ports/index.ts";
import type { MemberStorage } from "./open-storage.ts";

/** The stored state to convert into a single-member cluster. */
export interface ForcedStart {
  readonly storage: Pick<MemberStorage, "identity" | "raftLog" | "wal">;
  /** The members recorded in the store. */
  readonly members: readonly ReadonlyMember[];
  /** Whether the store records a witness. */
  readonly hasWitness?: boolean;
  readonly appliedIndex: number;
  /** This member's peer URLs; used only if the log does not contain the member. */
  readonly peerUrls: readonly string[];
  readonly log: Logger;
}

/** Refuses to force a new cluster from a member whose log records its removal. */
export class RemovedMemberError extends Error {}

/** Converts the stored state into a single-member cluster. Throws `RemovedMemberError` before it writes anything. */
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
  const { term, vote } = raftLog.initialState().hardState;
  const entries = [...witnessRemoval(known), ...changesTo(start, known)].map((change, i): Entry => {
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

/** The last index known to be committed, and the membership at that index. */
interface CommittedGroup {
  readonly commit: number;
  readonly standings: ReadonlyMap<bigint, Standing>;
  /** Whether a witness may be set at that index. */
  readonly hasWitness: boolean;
}

function committedGroup({ storage, appliedIndex, hasWitness = false }: ForcedStart): CommittedGroup {
  const { raftLog, identity } = storage;
  const { hardState, confState } = raftLog.initialState();
  if (confState.votersOutgoing.length > 0) {
    throw new Error("--force-new-cluster: the log begins in the middle of a membership change of several members");
  }
  const standings = new Map<bigint, Standing>();
  for (const id of confState.voters) standings.set(id, "voter");
  for (const id of confState.learners) standings.set(id, "learner");
  const firstIndex = raftLog.firstIndex();
  const known = Math.max(hardState.commit, appliedIndex, firstIndex - 1);
  let commit = firstIndex - 1;
  if (raftLog.lastIndex() < firstIndex) return { commit, standings, hasWitness };
  const entries = raftLog.entries(firstIndex, raftLog.lastIndex() + 1, Number.POSITIVE_INFINITY);
  if (typeof entries === "string") throw new Error(`--force-new-cluster: the log cannot be read: ${entries}`);
  let witnessed = hasWitness;
  for (const entry of entries) {
    if (entry.index > known && !isAlone(standings, identity.memberId)) break;
    commit = entry.index;
    if (entry.type === EntryType.normal) continue;
    const { raft, witness } = decodeCommittedChange(entry);
    follow(standings, raft);
    if (witness !== undefined && entry.index > appliedIndex) witnessed = witness.change.type !== "remove";
  }
  return { commit, standings, hasWitness: witnessed };
}

function follow(standings: Map<bigint, Standing>, { changes }: ConfChangeV2): void {
  for (const { type, nodeId } of changes) {
    if (type === ConfChangeType.addNode) standings.set(nodeId, "voter");
    else if (type === ConfChangeType.addLearnerNode) standings.set(nodeId, "learner");
    else if (type === ConfChangeType.removeNode) standings.set(nodeId, "removed");
  }
}

/** Returns whether this member is the only voter. */
function isAlone(standings: ReadonlyMap<bigint, Standing>, self: bigint): boolean {
  const voters = [...standings].filter(([, standing]) => standing === "voter");
  return voters.length === 1 && voters[0]![0] === self;
}

/** The members that are left behind may still use the witness, so the new cluster must not. */
function witnessRemoval({ hasWitness }: CommittedGroup): ConfChange[] {
  return hasWitness ? [{ id: 0n, ...witnessConfChange({ type: "remove" }) }] : [];
}

/** Returns the changes that leave only this member. It becomes a voter first, because a Raft group must always have one. */
function changesTo({ storage, members, peerUrls }: ForcedStart, { standings }: CommittedGroup): ConfChange[] {
  const self = storage.identity.memberId;
  const standing = standings.get(self);
  if (standing === "removed") {
    throw new RemovedMemberError(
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
  return standing === "learner" ? [voting(self, { isPromote: true }), ...removals] : removals;
}

/** Returns a change that promotes a learner (`isPromote`) or adds an unknown member as a voter. */
function voting(id: bigint, { isPromote }: { readonly isPromote: boolean }): ConfChange {
  const context = encodeConfigChangeContext({ member: unnamed(id, []), isPromote });
  return { id: 0n, type: ConfChangeType.addNode, nodeId: id, context };
}

function unnamed(id: bigint, peerUrls: readonly string[]): ReadonlyMember {
  return { id, name: "", peerUrls, clientUrls: [], isLearner: false };
}
