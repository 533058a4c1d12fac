/** Reads the log and the membership of a member that is not running, without changing its data. */

import { EntryType, type MemoryStorage } from "@etcd-ts/raft";
import {
  entriesAfter,
  followLog,
  type Identity,
  isInEveryMajority,
  type LogEnd,
  type MemberOptions,
  type MemberPorts,
  memberPaths,
  readLog,
  type StoredHistory,
} from "../../member/index.ts";
import { type Backend, unreadMetrics } from "../../ports/index.ts";
import { formatId, Membership, type ReadonlyMember } from "../../state/membership/index.ts";
import { readAppliedIndex, readAppliedTerm, readRevision } from "../../state/mvcc/index.ts";
import { V2Store } from "../../state/v2/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import { type TimelineRecord, timelineRecordsIn } from "../backup/index.ts";
import { replacedIdsOf } from "./recovery-record.ts";

/** The data directory of a member, and its WAL directory if that is separate. */
export type Directories = Pick<MemberOptions, "dataDir" | "walDir">;

/** The stored state of the surviving member, from which a quorum recovery would continue. */
export interface Survivor extends Identity, Directories, LogEnd {
  readonly history: StoredHistory;
  /** The term of the last entry that a recovery keeps. */
  readonly term: number;
  /** The revision of the store. The WAL may have later writes. */
  readonly revision: number;
  /**
   * Whether the log is intact, no membership change is pending, and every majority of the voters includes this member.
   */
  readonly isInEveryMajority: boolean;
  /**
   * Whether the data directory waits for an operator, which means that its data may not be its
   * cluster's latest.
   */
  readonly isWaiting: boolean;
  /** The timeline of the continuous backup, if the cluster has one. */
  readonly timeline: string | undefined;
  /** The record of that timeline, or of a restore before it. Data without one has no place in a backup. */
  readonly branch?: TimelineRecord | undefined;
  /** All timelines that the store or the log names. */
  readonly timelines?: readonly string[] | undefined;
  /** The peer URLs of the server that starts on the data, if there is one. */
  readonly advertisedUrls?: readonly string[];
  /** The clusters that restores have replaced with this one. Only `readSurvivor` reads them. */
  readonly replacedIds?: readonly string[];
}

/**
 * Returns the stored state of a stopped member, or undefined if the store or the WAL is missing. The caller must hold
 * the data directory's lock. Rejects if the data is corrupt.
 */
export async function readSurvivor(
  ports: Pick<MemberPorts, "disk" | "clock" | "log" | "openBackend">,
  directories: Directories,
): Promise<Survivor | undefined> {
  const { disk } = ports;
  const paths = memberPaths(directories);
  if ((await disk.stat(paths.store)) === undefined || !(await Wal.exists(disk, paths.wal))) return undefined;

  const { raftLog, identity, loss } = await readLog({ ...ports, metrics: unreadMetrics }, directories);
  const isWaiting = (await disk.stat(paths.waitRecord)) !== undefined;
  const backend = ports.openBackend(paths.store);
  try {
    const found = survivorIn(backend, { raftLog, identity }, directories);
    const v2 = V2Store.open({ backend });
    const records = { ...timelineFacts(v2, found), replacedIds: replacedIdsOf(v2, identity.clusterId) };
    return { ...found, ...records, isWaiting, isInEveryMajority: found.isInEveryMajority && loss === undefined };
  } finally {
    await backend.close();
  }
}

/** Returns the state in an open store and log, without its timeline, which takes reading the whole v2 tree. */
export function survivorIn(
  backend: Backend,
  { raftLog, identity }: { raftLog: MemoryStorage; identity: Identity },
  { dataDir, walDir }: Directories,
): Survivor {
  const appliedIndex = readAppliedIndex(backend);
  const history = { raftLog, appliedIndex, membership: new Membership({ backend }) };
  const end = followLog(history, identity);

  const logTerm = raftLog.term(end.index);
  const isIntact = raftLog.firstIndex() <= appliedIndex + 1 && appliedIndex <= raftLog.lastIndex();
  const isSettled = entriesAfter(raftLog, end.commit).every(({ type }) => type === EntryType.normal);
  return {
    ...end,
    ...identity,
    dataDir,
    walDir,
    history,
    term: typeof logTerm === "number" ? logTerm : readAppliedTerm(backend),
    revision: readRevision(backend),
    isInEveryMajority: isIntact && isSettled && isInEveryMajority(end.membership, identity.memberId),
    timeline: undefined,
    isWaiting: false,
  };
}

/** Returns what a member's data says of its timeline, unless a quorum recovery has ended that since. */
export function currentTimelineIn(backend: Backend, survivor: Survivor): Partial<Survivor> {
  return timelineFacts(V2Store.open({ backend }), survivor, survivor.membership.generations.at(-1)?.index);
}

/** The store lags behind the log, so after a crash only the log may have the timeline of this generation. */
function timelineFacts(v2: V2Store, { history: { raftLog, appliedIndex } }: Survivor, generationIndex = 0) {
  const records = timelineRecordsIn(v2, entriesAfter(raftLog, appliedIndex));
  const branch = records.find((one) => (one.timeline ?? one.givesUp) && (one.generationIndex ?? 0) >= generationIndex);
  return { branch, timeline: branch?.timeline, timelines: records.flatMap(({ timeline }) => timeline ?? []) };
}

type Listed = Pick<Survivor, "membership" | "memberId">;

/** Returns the peer URLs that the member list has for a running or stopped member; none if it is not listed. */
export function listedUrlsOf({ membership, memberId }: Listed): readonly string[] {
  return membership.member(memberId)?.peerUrls ?? [];
}

/** Returns all members in the member list except this one. */
export function othersOf({ membership, memberId }: Listed): ReadonlyMember[] {
  return membership.members.filter(({ id }) => id !== memberId);
}

/** Returns the text that identifies a survivor's state, in a request and in messages. */
export function stateOf({ memberId, clusterId, index, term }: Survivor): string {
  return `member ${formatId(memberId)} of cluster ${formatId(clusterId)} at index ${index}, term ${term}`;
}
