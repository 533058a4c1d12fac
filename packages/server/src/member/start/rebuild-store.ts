/**
 * Rebuilds a corrupt store. The WAL is kept, so the member keeps its id, its vote and every entry that it has
 * acknowledged, and Raft's guarantees hold throughout.
 *
 * `etcdutl rebuild` moves the store aside. While that copy exists, a start rebuilds the store before Raft runs: by
 * replaying the WAL if it begins at the first entry, otherwise from a snapshot of another member. The copy is removed
 * last, so an interrupted rebuild resumes.
 */
import { EntryType, type MemoryStorage, noNode, type Snapshot } from "@etcd-ts/raft";
import type { Backend, Disk, PeerNetwork } from "../../ports/index.ts";
import { readAppliedIndex } from "../../state/mvcc/index.ts";
import type { MemberOptions, MemberPorts } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";
import { recordSnapshot, type SnapshotInbox } from "../snapshot/snapshot-inbox.ts";
import { fetchSnapshot } from "./fetch-snapshot.ts";
import type { MemberStorage } from "./open-storage.ts";

/** A member that is starting, with its storage open and its network not started. */
export interface StartingMember {
  readonly ports: Pick<MemberPorts, "disk" | "clock" | "log">;
  readonly options: Pick<MemberOptions, "dataDir" | "walDir" | "forceNewCluster">;
  readonly storage: MemberStorage;
  readonly network: PeerNetwork;
  readonly inbox: SnapshotInbox;
  readonly backend: Backend;
}

/** Returns the path where a corrupt store is kept until it has been rebuilt. */
export function damagedStorePath(dataDir: string): string {
  return memberPaths({ dataDir }).damagedStore;
}

/**
 * Moves the store of a stopped member aside, so that its next start rebuilds it. The caller has locked the directory.
 */
export async function scheduleRebuild(disk: Disk, dataDir: string): Promise<void> {
  const { member, store } = memberPaths({ dataDir, walDir: undefined });
  const damaged = damagedStorePath(dataDir);
  if ((await disk.stat(damaged)) !== undefined) await disk.remove(store);
  else if ((await disk.stat(store)) !== undefined) await disk.rename(store, damaged);
  else await disk.mkdir(damaged);
  await disk.syncDirectory(member);
}

/**
 * Rebuilds the store if that was scheduled, waiting indefinitely for a peer if necessary. Returns the storage and
 * network to continue with.
 */
export async function rebuildStore(starting: StartingMember): Promise<Pick<StartingMember, "storage" | "network">> {
  const { ports, options, storage, backend } = starting;
  const damaged = damagedStorePath(options.dataDir);
  if ((await ports.disk.stat(damaged)) === undefined) return starting;

  const neededIndex = storage.raftLog.firstIndex() - 1;
  const rebuilt = readAppliedIndex(backend) < neededIndex ? await installFromPeer(starting, neededIndex) : starting;
  await ports.disk.remove(damaged);
  await ports.disk.syncDirectory(memberPaths(options).member);
  ports.log.info("rebuilt the store; replaying the WAL from its applied index", {
    "applied-index": readAppliedIndex(backend),
  });
  return rebuilt;
}

async function installFromPeer(starting: StartingMember, neededIndex: number): ReturnType<typeof rebuildStore> {
  const { ports, options, storage, inbox, backend } = starting;
  const { raftLog, wal, snapshots: files, identity } = storage;
  if (options.forceNewCluster === true || isAlone(raftLog)) {
    throw new Error(
      `the store cannot be rebuilt: the WAL begins after entry ${neededIndex}, ` +
        'and there is no other member to copy from. Restore a backup with "etcdutl snapshot restore". ' +
        `The damaged store is kept in ${damagedStorePath(options.dataDir)}`,
    );
  }

  const { memberId } = identity;
  const { snapshot, network } = await fetchSnapshot({
    ...ports,
    memberId,
    network: starting.network,
    inbox,
    neededIndex,
  });

  const { index, term } = snapshot.metadata;
  if (index > neededIndex) {
    const old = raftLog.initialState().hardState;
    const voted = term > old.term ? { term, vote: noNode } : old;
    const hardState = { term: voted.term, vote: voted.vote, commit: Math.max(old.commit, index) };
    await recordSnapshot({ wal, files }, snapshot, hardState);
    raftLog.setHardState(hardState);
    beginLogAt(raftLog, snapshot);
  }

  await inbox.install(snapshot, backend);
  return { storage: { ...storage, snapshot }, network };
}

/** Returns whether the Raft log has at most one member in its ConfState and contains no membership changes. */
function isAlone(raftLog: MemoryStorage): boolean {
  const { voters, learners } = raftLog.initialState().confState;
  const entries = raftLog.entries(raftLog.firstIndex(), raftLog.lastIndex() + 1, Number.POSITIVE_INFINITY);
  const hasChanges = typeof entries !== "string" && entries.some(({ type }) => type !== EntryType.normal);
  return voters.length + learners.length <= 1 && !hasChanges;
}

/**
 * Makes the log start at the snapshot. Later entries are kept if the log matches it, because the leader may have
 * counted them toward a quorum.
 */
function beginLogAt(raftLog: MemoryStorage, snapshot: Snapshot): void {
  const { index, term, confState } = snapshot.metadata;
  if (raftLog.term(index) !== term) return void raftLog.applySnapshot(snapshot);
  raftLog.createSnapshot(index, { confState, data: snapshot.data });
  raftLog.compact(index);
}
