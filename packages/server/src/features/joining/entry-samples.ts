/**
 * Detects logs that have different entries at one index and term, which Raft takes for equal. That happens when a reverted voter forgets
 * its vote, and helps to elect a second leader for a term.
 *
 * Two leaders of a term either begin it at different indexes, or append different requests after their empty first entries. So a term's
 * first two entries identify its leader. The text form of these samples is a list of `term:index:mark`, each followed by
 * `:first` if it is known to begin its term.
 */
import { DecodeError } from "@etcd-ts/proto";
import { type Entry, EntryType, type MemoryStorage } from "@etcd-ts/raft";
import { readLogRequest } from "../../state/apply/index.ts";
import { type Position, termStartsUpTo } from "./log-summary.ts";

/** The position of an entry, and a short text that identifies its content. */
export interface EntrySample extends Position {
  readonly mark: string;
  /** Whether the entry is known to be the first of its term. A log that begins within a term cannot tell. */
  readonly isFirst?: boolean;
}

/** The number of samples that a member keeps and sends: two for each of its last four terms. */
export const samplesMax = 8;

/** Returns the sample of an entry. It uses the request's ID, because the bytes of an entry depend on the release that has sent it. */
export function sampleOf({ index, term, type, data }: Entry): EntrySample {
  if (type !== EntryType.normal) return { index, term, mark: "change" };
  if (data.length === 0) return { index, term, mark: "empty" };

  try {
    return { index, term, mark: readLogRequest(data).id.toString(16) };
  } catch (error) {
    if (error instanceof DecodeError) return { index, term, mark: "unknown" };
    throw error;
  }
}

/** Returns the samples of the first two entries that the log still has of each recent term, up to `commit`, oldest first. */
export function samplesUpTo(raftLog: MemoryStorage, commit: number): EntrySample[] {
  const indexes = termStartsUpTo(raftLog, commit).flatMap(({ index }) => [index, index + 1]);
  const committed = [...new Set(indexes)].filter((index) => index <= commit).sort((left, right) => left - right);

  const samples = committed.slice(-samplesMax).flatMap((index) => sampleAt(raftLog, index) ?? []);
  return samples.map((sample) => ({ ...sample, isFirst: raftLog.term(sample.index - 1) !== sample.term }));
}

/** Returns whether the log has entries of the sample's term from another leader than the one that has appended the sampled entry. */
export function contradicts(raftLog: MemoryStorage, sample: EntrySample): boolean {
  const own = sampleAt(raftLog, sample.index);
  if (own === undefined) return false;
  if (own.term === sample.term) return own.mark !== sample.mark;

  // A log with a later entry of that term would have had the sampled one too.
  const isOfTerm = ({ term }: Position) => term === sample.term;
  return own.term < sample.term && termStartsUpTo(raftLog, raftLog.lastIndex()).some(isOfTerm);
}

/** Returns whether two samples of committed entries cannot be from one log. */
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
