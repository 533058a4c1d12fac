/**
 * Reconciles the log with the backend at startup. The store holds only committed entries, so its index is known to be
 * committed:
 *
 * - The log's commit index is synced lazily and may be behind the store. It is raised.
 * - A log that ends before the store has lost entries, and perhaps votes. It continues from a snapshot at the store's
 *   position only with `--force-new-cluster`, which ignores the other members, or with a `Resumption`.
 * - The term is raised to that of a `Resumption`.
 */

import { noBytes } from "@etcd-ts/raft";
import { ended } from "../../lib/ended.ts";
import { formatId } from "../../state/membership/index.ts";
import { readAppliedTerm } from "../../state/mvcc/index.ts";
import { ShortWalError, WalCorruptionError } from "../../storage/wal/index.ts";
import type { MemberOptions, MemberPorts } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { confStateOf } from "../requests/conf-state-record.ts";
import { recordSnapshot } from "../snapshot/snapshot-inbox.ts";
import type { MemberState } from "./member-state.ts";
import type { MemberStorage } from "./open-storage.ts";

/** A member's log and state, opened and not yet running. */
export interface OpenedMember {
  readonly ports: Pick<MemberPorts, "log">;
  readonly options: Pick<MemberOptions, "dataDir" | "walDir" | "forceNewCluster" | "terms">;
  readonly storage: MemberStorage;
  readonly state: MemberState;
}

/**
 * Durably raises the log's commit index to the store's applied index, and its term to that of a resumption. If the log
 * ends before the store, throws `ShortWalError`, unless the options allow replacing the log with a snapshot of the
 * store.
 */
export async function alignLog(opened: OpenedMember): Promise<void> {
  const { options, storage, state } = opened;
  const { raftLog, wal } = storage;
  const { appliedIndex } = state.store;
  if (appliedIndex > raftLog.lastIndex()) {
    if (options.forceNewCluster !== true && options.terms?.isResumed !== true) {
      const expected = `entries up to ${appliedIndex}, which the store holds`;
      const found = `entries up to ${raftLog.lastIndex()}: log segments are missing or truncated`;
      const fault = { file: memberPaths(options).wal, offset: 0, expected, found };
      throw storage.fresh ? new WalCorruptionError(fault) : new ShortWalError(fault);
    }
    await continueFromStore(opened);
  }

  const known = raftLog.initialState().hardState;
  const term = Math.max(known.term, options.terms?.resumption?.term ?? 0);
  if (appliedIndex <= known.commit && term === known.term) return;

  const hardState = { term, vote: term > known.term ? 0n : known.vote, commit: Math.max(known.commit, appliedIndex) };
  await ended((done) => wal.append({ hardState, entries: [], mustSync: true }, done));
  raftLog.setHardState(hardState);
}

/**
 * Replaces the log with a snapshot of the store. The change takes effect when its HardState is fsynced; until then a
 * restart sees the old log.
 */
async function continueFromStore({ ports, storage, state }: OpenedMember): Promise<void> {
  const { raftLog, wal, snapshots: files, identity } = storage;
  const { members } = state.membership;
  if (!members.some(({ id }) => id === identity.memberId)) {
    throw new Error(`member ${formatId(identity.memberId)} does not belong to the cluster in its store`);
  }

  const index = state.store.appliedIndex;
  const term = readAppliedTerm(state.backend);

  ports.log.warn("the WAL ends before the store; continuing from the store, without any later entries", {
    "last-index": raftLog.lastIndex(),
    "applied-index": index,
  });

  const confState = confStateOf(state.membership);
  const snapshot = { data: noBytes, metadata: { index, term, confState } };
  const known = raftLog.initialState().hardState;
  const hardState = term > known.term ? { term, vote: 0n, commit: index } : { ...known, commit: index };

  await recordSnapshot({ wal, files }, snapshot, hardState);
  raftLog.applySnapshot(snapshot);
  raftLog.setHardState(hardState);
}
