/** Reads the log and the membership of a member that is not running, without changing its data. */
import { etcdserverpb } from "@etcd-ts/proto";
import { EntryType, emptyConfState, MemoryStorage, noBytes } from "@etcd-ts/raft";
import {
  entriesAfter,
  type Identity,
  type MemberOptions,
  type MemberPorts,
  memberPaths,
  type OwnHistory,
} from "../../member/index.ts";
import { type Backend, buckets } from "../../ports/index.ts";
import { decodeCommittedChange } from "../../state/apply/index.ts";
import { Membership } from "../../state/membership/index.ts";
import { encodeRevisionKey, readAppliedIndex, readAppliedTerm, readCompactRevision } from "../../state/mvcc/index.ts";
import { V2Store } from "../../state/v2/index.ts";
import { inspectWal, Wal } from "../../storage/wal/index.ts";
import { readTimelineRecord } from "../backup/index.ts";

/** The data directory of a member, and its WAL directory if that is separate. */
export type Directories = Pick<MemberOptions, "dataDir" | "walDir">;

/** The stored state of the surviving member, from which a quorum recovery would continue. */
export interface Survivor extends Identity, Directories {
  readonly history: OwnHistory & { readonly membership: Pick<Membership, "witness" | "oldWitnesses"> };
  /** The index and term of the last entry that a recovery keeps. */
  readonly index: number;
  readonly term: number;
  /** The last index known to be committed. */
  readonly commit: number;
  /** The revision of the store. The WAL may have later writes. */
  readonly revision: number;
  /** The membership after the last entry that is kept. */
  readonly membership: Membership;
  /** The last witness in the log, unless its removal is known to be committed. */
  readonly witness: Membership["witness"];
  /**
   * Whether the log is intact, no membership change is pending, and every majority of the voters includes this member.
   */
  readonly isInEveryMajority: boolean;
  /**
   * Whether the data directory is quarantined (waiting for an operator), which means that its data may not be its
   * cluster's latest.
   */
  readonly isQuarantined: boolean;
  /** The timeline of the continuous backup, if the cluster has one. */
  readonly timeline: string | undefined;
}

/**
 * Returns the stored state of a stopped member, or undefined if the store or the WAL is missing. The caller must hold
 * the data directory's lock. Rejects if the data is corrupt.
 */
export async function readSurvivor(
  ports: Pick<MemberPorts, "disk" | "openBackend">,
  { dataDir, walDir }: Directories,
): Promise<Survivor | undefined> {
  const { disk } = ports;
  const paths = memberPaths({ dataDir, walDir });
  if ((await disk.stat(paths.store)) === undefined || !(await Wal.exists(disk, paths.wal))) return undefined;

  const { metadata, snapshot, hardState, entries, isEndLost } = await inspectWal(disk, paths.wal);
  const { nodeId: memberId, clusterId } = etcdserverpb.Metadata.decode(metadata);
  const raftLog = new MemoryStorage();
  if (snapshot.index > 0)
    raftLog.applySnapshot({ data: noBytes, metadata: { ...snapshot, confState: emptyConfState() } });
  raftLog.setHardState(hardState);
  if (entries.length > 0) raftLog.append(entries);

  const isQuarantined = (await disk.stat(paths.quarantine)) !== undefined;
  const backend = ports.openBackend(paths.store);
  try {
    const found = survivorIn(backend, { raftLog, identity: { memberId, clusterId }, directories: { dataDir, walDir } });
    const { timeline } = readTimelineRecord(V2Store.open({ backend }));
    return { ...found, timeline, isQuarantined, isInEveryMajority: found.isInEveryMajority && !isEndLost };
  } finally {
    await backend.close();
  }
}

/** Returns the state in an open store and log, without its timeline, which takes reading the whole v2 tree. */
export function survivorIn(
  backend: Backend,
  { raftLog, identity, directories }: { raftLog: MemoryStorage; identity: Identity; directories: Directories },
): Survivor {
  const { dataDir, walDir } = directories;
  const end = followLog(backend, { raftLog, memberId: identity.memberId });
  const revision = readRevision(backend);
  return { ...end, ...identity, dataDir, walDir, revision, timeline: undefined, isQuarantined: false };
}

/** Returns the timeline that a member has last written or followed, unless a quorum recovery has ended it since. */
export function currentTimelineIn(backend: Backend, { membership }: Survivor): string | undefined {
  const { timeline, generationIndex = 0 } = readTimelineRecord(V2Store.open({ backend }));
  return generationIndex < (membership.generations.at(-1)?.index ?? 0) ? undefined : timeline;
}

/** Returns the last revision in a store. It bisects, because a backend cannot be read backwards. */
function readRevision(backend: Backend): number {
  const reaches = (main: number) =>
    backend.slice(buckets.key, { start: encodeRevisionKey({ main, sub: 0, tombstone: false }), limit: 1 }).length > 0;

  let revision = 0;
  for (let step = 2 ** 52; step >= 1; step /= 2) if (reaches(revision + step)) revision += step;
  return Math.max(1, revision, readCompactRevision(backend));
}

/** Applies the membership changes that the store lacks, in memory only, and returns the state at the end of the log. */
function followLog(backend: Backend, { raftLog, memberId }: { raftLog: MemoryStorage; memberId: bigint }) {
  const readOnly = { get: backend.get.bind(backend), slice: backend.slice.bind(backend), put() {}, delete() {} };
  const membership = new Membership({ backend: readOnly, maxLearners: Number.POSITIVE_INFINITY });
  const appliedIndex = readAppliedIndex(backend);
  const { generations, oldWitnesses } = membership;
  const history = { raftLog, appliedIndex, membership: { generations, witness: membership.witness, oldWitnesses } };
  const commit = Math.max(raftLog.initialState().hardState.commit, appliedIndex);

  let index = Math.max(raftLog.lastIndex(), appliedIndex);
  let { witness } = membership;
  let isSettled = raftLog.firstIndex() <= appliedIndex + 1 && appliedIndex <= raftLog.lastIndex();
  for (const entry of entriesAfter(raftLog, appliedIndex)) {
    if (entry.type === EntryType.normal) continue;

    const { change, generation, witness: setting } = decodeCommittedChange(entry);
    const isCommitted = entry.index <= commit;
    isSettled &&= isCommitted;
    if (!isCommitted && change?.type === "remove" && change.id === memberId) {
      index = entry.index - 1;
      break;
    }

    if (generation !== undefined) membership.applyGeneration(generation);
    if (setting !== undefined) membership.applyWitness(setting.change, setting.index);
    if (change !== undefined && membership.validate(change) === undefined) membership.apply(change);
    if (isCommitted || membership.witness !== undefined) witness = membership.witness;
  }

  const logTerm = raftLog.term(index);
  const term = typeof logTerm === "number" ? logTerm : readAppliedTerm(backend);
  const { voters } = membership;
  const isInEveryMajority = isSettled && voters.length <= 2 && voters.some(({ id }) => id === memberId);
  return { history, index, term, commit, membership, witness, isInEveryMajority };
}
