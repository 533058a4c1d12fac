/**
 * The summary of its log that a member sends to its peers, and how two summaries compare. The text form is a list of
 * `term:index`: first the end of the log, then committed entries, newest first.
 */
import type { MemoryStorage } from "@etcd-ts/raft";
import { assert } from "../../../lib/assert.ts";

/** The index and term of a log entry. */
export interface Position {
  readonly index: number;
  readonly term: number;
}

/** A summary of a Raft log: its end, its commit position, and the first position of each recent term. */
export interface LogSummary {
  readonly end: Position;
  /** The last entry that is known to be committed. */
  readonly commit: Position;
  /** The first known committed entry of each recent term, newest first. */
  readonly termStarts: readonly Position[];
}

/** The maximum number of terms that a summary covers. */
export const termStartsMax = 16;

/** Returns whether a log that ends at `left` is less up to date than one that ends at `right`, as in an election. */
export function isBehind(left: Position, right: Position): boolean {
  return left.term === right.term ? left.index < right.index : left.term < right.term;
}

/**
 * Returns a committed entry of `summary` that cannot be in the same log as `position`, because terms never decrease
 * along a log. Returns undefined if there is none.
 */
export function findConflict(summary: LogSummary, position: Position): Position | undefined {
  return [...summary.termStarts, summary.commit].findLast(({ index, term }) =>
    term > position.term ? index <= position.index : term < position.term && index >= position.index,
  );
}

/** Returns the position of an entry, which must be in the log or be the last one compacted. */
export function positionAt(raftLog: MemoryStorage, index: number): Position {
  const term = raftLog.term(index);
  assert(typeof term === "number", "a log knows the terms from its last compacted entry to its end");
  return { index, term };
}

/**
 * Returns the first position of each recent term up to `index`, newest first. The last compacted entry counts as part
 * of the log.
 */
export function termStartsUpTo(raftLog: MemoryStorage, index: number): Position[] {
  const compacted = raftLog.firstIndex() - 1;
  const starts: Position[] = [];

  for (let high = index; high >= compacted && starts.length < termStartsMax; high--) {
    const { term } = positionAt(raftLog, high);
    for (let low = compacted; low < high; ) {
      const middle = Math.floor((low + high) / 2);
      if (positionAt(raftLog, middle).term < term) low = middle + 1;
      else high = middle;
    }
    starts.push({ index: high, term });
  }
  return starts;
}

/** Returns the text form of a summary, for a header. */
export function formatLogSummary({ end, commit, termStarts }: LogSummary): string {
  return [end, commit, ...termStarts].map(({ term, index }) => `${term}:${index}`).join(",");
}

/** Parses the text form of a summary. Returns undefined if it is missing or malformed. */
export function parseLogSummary(text: string | undefined): LogSummary | undefined {
  const positions: Position[] = [];
  for (const item of text?.split(",", 2 + termStartsMax) ?? []) {
    const match = /^(\d{1,15}):(\d{1,15})$/.exec(item);
    if (match === null) return undefined;
    positions.push({ term: Number(match[1]), index: Number(match[2]) });
  }

  const [end, commit, ...termStarts] = positions;
  return end && commit && { end, commit, termStarts };
}
