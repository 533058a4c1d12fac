/** Derives the membership of a stopped member from its store and the rest of its log, without changing either. */
import type { MemoryStorage } from "@etcd-ts/raft";
import { membershipAfter, withLearnerLimit } from "../../state/apply/index.ts";
import type { Membership } from "../../state/membership/index.ts";
import { entriesAfter } from "../cluster/judge-removal.ts";

/** A member's log, and the applied index and membership of its store. */
export interface StoredHistory {
  readonly raftLog: MemoryStorage;
  readonly appliedIndex: number;
  readonly membership: Membership;
}

/** The member whose log is followed. */
export interface Following {
  readonly memberId: bigint;
  /** The member's `--max-learners`, if it is known. */
  readonly maxLearners?: number;
}

/** The end of the entries that are kept. */
export interface LogEnd {
  readonly index: number;
  readonly membership: Membership;
  /** The last index known to be committed. The store and the snapshot may be ahead of the WAL's commit index. */
  readonly commit: number;
  /** The last witness in the log, unless its removal is known to be committed. */
  readonly witness: Membership["witness"];
}

/** Follows the log to its end, or up to an uncommitted removal of the member. */
export function followLog(history: StoredHistory, following: Following): LogEnd {
  const { raftLog, appliedIndex } = history;
  const { memberId, maxLearners = Number.MAX_SAFE_INTEGER } = following;
  let index = Math.max(appliedIndex, raftLog.firstIndex() - 1);
  let { membership } = history;
  let { witness } = membership;
  const commit = Math.max(raftLog.initialState().hardState.commit, index);

  for (const entry of entriesAfter(raftLog, appliedIndex)) {
    const next = membershipAfter(membership, [withLearnerLimit(entry, maxLearners)]);
    const isCommitted = entry.index <= commit;
    if (!isCommitted && next.isRemoved(memberId)) break;

    index = entry.index;
    membership = next;
    if (isCommitted || next.witness !== undefined) witness = next.witness;
  }

  return { index, membership, commit, witness };
}

/** Returns whether every majority of the voters includes this member. */
export function isInEveryMajority({ voters }: Membership, memberId: bigint): boolean {
  return voters.length <= 2 && voters.some(({ id }) => id === memberId);
}
