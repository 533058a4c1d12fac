/**
 * Reconciles the log with the backend at startup. The store holds only committed entries, so its index is known to be committed:
 *
 * - The log's commit index is synced lazily and may be behind the store. It is raised.
 * - A log that ends before the store has lost entries, and perhaps votes, so the member must not rejoin its cluster. Only with
 *   `--force-new-cluster`, which ignores the other members, does the log continue from a snapshot at the store's position.
 */
import { emptyConfState, noBytes } from "@etcd-ts/raft";
import { ended } from "../../lib/ended.ts";
import { formatId } from "../../state/membership/index.ts";
import { readAppliedTerm } from "../../state/mvcc/index.ts";
import { WalCorruptionError } from "../../storage/wal/index.ts";
import type { MemberOptions, MemberPorts } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { recordSnapshot } from "../snapshot/snapshot-inbox.ts";
import type { MemberState } from "./member-state.ts";
import type { MemberStorage } from "./open-storage.ts";

/** A member's log and state, opened and not yet running. */
export interface OpenedMember {
  readonly ports: Pick<MemberPorts, "log">;
  readonly options: Pick<MemberOptions, "dataDir" | "walDir" | "forceNewCluster">;
  readonly storage: MemberStorage;
  readonly state: MemberState;
}

/**
 * Durably raises the log's commit index to the store's applied index. If the log ends before the store, throws
 * `WalCorruptionError`, or with `--force-new-cluster` replaces the log with a snapshot of the store.
 */
export async function alignLog(opened: OpenedMember): Promise<void> {
  const { options, storage, state } = opened;
  const { raftLog, wal } = storage;
  const { appliedIndex } = state.store;
  if (appliedIndex > raftLog.lastIndex()) {
    if (options.forceNewCluster === true) return continueFromStore(opened);
    const expected = `entries up to ${appliedIndex}, which the store holds`;
    const found = `entries up to ${raftLog.lastIndex()}: log segments are missing or truncated`;
    throw new WalCorruptionError({ file: memberPaths(options).wal, offset: 0, expected, found });
  }

  const known = raftLog.initialState().hardState;
  if (appliedIndex <= known.commit) return;

  const hardState = { ...known, commit: appliedIndex };
  await ended((done) => wal.append({ hardState, entries: [], mustSync: true }, done));
  raftLog.setHardState(hardState);
}

/**
 * Replaces the log with a snapshot of the store. The change takes effect when its HardState is fsynced; until then a restart sees
 * the old log.
 */
async function continueFromStore({ ports, storage, state }: OpenedMember): Promise<void> {
  const { raftLog, wal, snapshots: files, identity } = storage;
  const { members } = state.membership;
  if (!members.some(({ id }) => id === identity.memberId)) {
    throw new Error(
      `--force-new-cluster: member ${formatId(identity.memberId)} does not belong to the cluster in its store`,
    );
  }

  const index = state.store.appliedIndex;
  const term = readAppliedTerm(state.backend);

  ports.log.warn("the WAL ends before the store; continuing from the store, without any later entries", {
    "last-index": raftLog.lastIndex(),
    "applied-index": index,
  });

  const idsOf = (isLearner: boolean) => members.filter((one) => one.isLearner === isLearner).map(({ id }) => id);
  const confState = { ...emptyConfState(), voters: idsOf(false), learners: idsOf(true) };
  const snapshot = { data: noBytes, metadata: { index, term, confState } };
  const known = raftLog.initialState().hardState;
  const hardState = term > known.term ? { term, vote: 0n, commit: index } : { ...known, commit: index };

  await recordSnapshot({ wal, files }, snapshot, hardState);
  raftLog.applySnapshot(snapshot);
  raftLog.setHardState(hardState);
}
