/** Builds the `DataCopy` of a running member, and of a data directory whose member is stopped. */

import { entriesAfter, type Member, type MemberOptions, memberPaths, type OwnHistory } from "../../../member/index.ts";
import { type Disk, readTextFile } from "../../../ports/index.ts";
import { membershipAfter } from "../../../state/apply/index.ts";
import { formatId, formatLineage, type ReadonlyMember } from "../../../state/membership/index.ts";
import { timelineRecordsIn } from "../../backup/index.ts";
import type { Survivor } from "../../recovery/index.ts";
import { readLastWrite } from "../files/last-write.ts";
import type { DataCopy, ListedMember } from "./data-copy.ts";
import { parseSamples, samplesMax, samplesUpTo } from "./entry-samples.ts";
import { positionAt, termStartsUpTo } from "./log-summary.ts";

/** The notes that a member keeps beside its log: the text of the term samples, and the time of the last write. */
export interface StoredNotes {
  readonly samples: string;
  readonly lastWriteMs: number;
}

/** The facts about a running member that the member itself does not keep. */
export interface RunningLog extends Pick<DataCopy, "log" | "samples" | "isChosen" | "lastWriteMs"> {
  readonly raftLog: OwnHistory["raftLog"];
}

/** Returns the copy that a running member has. */
export function copyOfMember(member: Member, { raftLog, ...facts }: RunningLog): DataCopy {
  const { membership, appliedIndex } = member;

  // A voter that is being added or promoted may already take part in a quorum elsewhere, and one that is being removed
  // may still do so.
  const unapplied = entriesAfter(raftLog, appliedIndex);
  const next = membershipAfter(membership, unapplied);
  const leaving = membership.members.filter(({ id }) => next.isRemoved(id));

  return {
    ...facts,
    memberId: formatId(member.memberId),
    clusterId: formatId(member.clusterId),
    generation: formatLineage(next.generations),
    term: member.term,
    revision: member.store.currentRevision,
    members: [...next.members, ...leaving].map(listed),
    timelines: timelineRecordsIn(member.v2, unapplied).flatMap(({ timeline }) => timeline ?? []),
  };
}

/** Reads the notes in a data directory. Missing ones are empty. */
export async function readStoredNotes(disk: Disk, options: MemberOptions): Promise<StoredNotes> {
  const samples = (await readTextFile(disk, memberPaths(options).termSamples)) ?? "";
  return { samples, lastWriteMs: await readLastWrite(disk, options.dataDir) };
}

/** Returns the copy in a stopped member's data directory. */
export function copyOfSurvivor(survivor: Survivor, notes: StoredNotes): DataCopy {
  const { raftLog } = survivor.history;
  const end = { index: survivor.index, term: survivor.term };

  // The store is ahead of the log if it was copied after the WAL. Its last entry then ends the history.
  const loggedCommit = Math.min(Math.max(survivor.commit, raftLog.firstIndex() - 1), raftLog.lastIndex());
  const isStoreAhead = survivor.commit > loggedCommit;
  const trusted = isStoreAhead
    ? Math.max(raftLog.initialState().hardState.commit, raftLog.firstIndex() - 1)
    : loggedCommit;
  const commit = isStoreAhead ? end : positionAt(raftLog, trusted);
  const compacted = parseSamples(notes.samples).filter(({ index }) => index < raftLog.firstIndex());

  return {
    memberId: formatId(survivor.memberId),
    clusterId: formatId(survivor.clusterId),
    generation: formatLineage(survivor.membership.generations),
    term: Math.max(raftLog.initialState().hardState.term, end.term),
    revision: survivor.revision,
    lastWriteMs: notes.lastWriteMs,
    log: { end, commit, termStarts: termStartsUpTo(raftLog, trusted) },
    samples: [...compacted, ...samplesUpTo(raftLog, trusted)].slice(-samplesMax),
    members: survivor.membership.members.map(listed),
    isChosen: false,
    timelines: [...(survivor.timelines ?? [])],
  };
}

function listed({ id, name, peerUrls, isLearner }: ReadonlyMember): ListedMember {
  return { id: formatId(id), name, peerUrls, isVoter: !isLearner };
}
