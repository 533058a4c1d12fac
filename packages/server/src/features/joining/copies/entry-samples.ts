/**
 * Detects logs that have different entries at the same index and term, which Raft assumes to be equal. That happens
 * when a voter whose disk was reverted forgets its vote, and helps to elect a second leader for a term.
 *
 * Two leaders of a term either begin it at different indexes, or append different requests after their empty first
 * entries. So a term's first two entries identify its leader. The text form of these samples is a list of
 * `term:index:mark`, each followed by `:first` if it is known to begin its term.
 */
import { type Entry, EntryType, type MemoryStorage } from "@etcd-ts/raft";
import { tryReadLogRequest } from "../../../state/apply/index.ts";
import { type Position, termStartsUpTo } from "./log-summary.ts";

/** The position of an entry, and a short text that identifies its content. */
export interface EntrySample extends Position {
  readonly mark: string;
  /**
   * Whether the entry is known to be the first of its term. This is unknown if the log begins in the middle of that
   * term.
   */
  readonly isFirst?: boolean;
}

/** The number of entry samples that a member keeps and sends to its peers: two for each of its last four terms. */
export const samplesMax = 8;

/**
 * Returns the sample that identifies an entry. It holds the request's ID, not a hash, because the bytes of an entry
 * depend on the release that sent it.
 */
export function sampleOf({ index, term, type, data }: Entry): EntrySample {
  if (type !== EntryType.normal) return { index, term, mark: "change" };
  if (data.length === 0) return { index, term, mark: "empty" };

  return { index, term, mark: tryReadLogRequest(data)?.id.toString(16) ?? "unknown" };
}

/**
 * Returns samples of the committed entries up to index `commit`, oldest first. For each recent term, they cover the
 * first two entries that are still in the log.
 */
export function samplesUpTo(raftLog: MemoryStorage, commit: number): EntrySample[] {
  const indexes = termStartsUpTo(raftLog, commit).flatMap(({ index }) => [index, index + 1]);
  const committed = [...new Set(indexes)].filter((index) => index <= commit).sort((left, right) => left - right);

  const samples = committed.slice(-samplesMax).flatMap((index) => sampleAt(raftLog, index) ?? []);
  return samples.map((sample) => ({ ...sample, isFirst: raftLog.term(sample.index - 1) !== sample.term }));
}

/** Returns whether the log's entries of the sample's term come from a different leader than the sampled entry. */
export function contradicts(raftLog: MemoryStorage, sample: EntrySample): boolean {
  const own = sampleAt(raftLog, sample.index);
  if (own === undefined) return false;
  if (own.term === sample.term) return own.mark !== sample.mark;

  // The log has an earlier term at the sampled index. If it also has a later entry of the sample's term, that entry is
  // from another leader: the same leader's log would include the sampled entry.
  const isOfTerm = ({ term }: Position) => term === sample.term;
  return own.term < sample.term && termStartsUpTo(raftLog, raftLog.lastIndex()).some(isOfTerm);
}

/**
 * Returns whether two samples of committed entries contradict each other, so that they cannot come from the same log.
 */
export function areInConflict(left: EntrySample, right: EntrySample): boolean {
  if (left.term !== right.term) return false;
  return left.index === right.index ? left.mark !== right.mark : left.isFirst === true && right.isFirst === true;
}

/** Returns the text form of samples, for a header. */
export function formatSamples(samples: readonly EntrySample[]): string {
  return samples
    .map(({ term, index, mark, isFirst }) => `${term}:${index}:${mark}${isFirst ? ":first" : ""}`)
    .join(",");
}

/** Parses the text form of samples, and leaves out malformed ones. */
export function parseSamples(text = ""): EntrySample[] {
  return text.split(",", samplesMax).flatMap((item) => {
    const [, term, index, mark, first] = /^(\d{1,15}):(\d{1,15}):(\w{1,16})(:first)?$/.exec(item) ?? [];
    return mark === undefined ? [] : { term: Number(term), index: Number(index), mark, isFirst: first !== undefined };
  });
}

function sampleAt(raftLog: MemoryStorage, index: number): EntrySample | undefined {
  if (index < raftLog.firstIndex() || index > raftLog.lastIndex()) return undefined;

  const entries = raftLog.entries(index, index + 1, Number.POSITIVE_INFINITY);
  return typeof entries === "string" || entries[0] === undefined ? undefined : sampleOf(entries[0]);
}
