// The log as Raft sees it: the durable part in the storage, followed (and, after a change of leader, overwritten) by
// the unstable part. `RaftLog` tracks the commit index, and its `ApplyCursor` tracks the applied index. Invariants:
// applied <= committed <= last index; the log has no gap; committed entries never change (Raft paper, 5.3, 5.4).

import { entriesSize, fittingEnd } from "../codec/index.ts";
import { fail, LogMismatchError } from "../invariant.ts";
import type { Entry, Snapshot } from "../types.ts";
import { ApplyCursor } from "./apply-cursor.ts";
import type { Storage, StorageError } from "./storage.ts";
import { UnstableLog } from "./unstable-log.ts";

/** A leader's request to append: entries after (`prevIndex`, `prevTerm`), and how far the leader has committed. */
export interface AppendRequest {
  prevIndex: number;
  prevTerm: number;
  entries: readonly Entry[];
  commit: number;
}

/** A position in a log with the term of its entry, 0 when the term is not known. */
export interface LogPosition {
  index: number;
  term: number;
}

/** The log of one node. */
export class RaftLog {
  readonly storage: Storage;
  readonly unstable: UnstableLog;
  readonly cursor: ApplyCursor;
  committed: number;
  /**
   * The highest index that may be applied or announced as committed, or undefined for no limit; see
   * `RawNode.limitCommit`.
   */
  commitLimit: number | undefined;

  constructor(storage: Storage, maxApplyingBytes: number) {
    const compacted = storage.firstIndex() - 1;
    this.storage = storage;
    this.unstable = new UnstableLog(storage.lastIndex() + 1);
    this.cursor = new ApplyCursor(compacted, maxApplyingBytes);
    this.committed = compacted;
  }

  /**
   * The commit index, capped at `commitLimit`. Entries may be applied up to this index, and a leader sends it to its
   * followers as its commit index.
   */
  get released(): number {
    return this.commitLimit === undefined ? this.committed : Math.min(this.committed, this.commitLimit);
  }

  firstIndex(): number {
    const { snapshot } = this.unstable;
    return snapshot === undefined ? this.storage.firstIndex() : snapshot.metadata.index + 1;
  }

  lastIndex(): number {
    return this.unstable.lastIndex() || this.storage.lastIndex();
  }

  /**
   * Returns the term of the entry at `index`, which may be the last compacted entry, or the reason why it is unknown.
   */
  term(index: number): number | StorageError {
    const unstable = this.unstable.term(index);
    if (unstable !== undefined) return unstable;
    if (index + 1 < this.firstIndex()) return "compacted";
    if (index > this.lastIndex()) return "unavailable";
    return this.storage.term(index);
  }

  lastTerm(): number {
    const term = this.term(this.lastIndex());
    return typeof term === "number" ? term : fail(`term of the last entry ${this.lastIndex()} is ${term}`);
  }

  matchesTerm(index: number, term: number): boolean {
    return this.term(index) === term;
  }

  /** Whether a candidate's log is at least as complete as this one (Raft paper, 5.4.1). */
  isUpToDate(their: LogPosition): boolean {
    const ourTerm = this.lastTerm();
    return their.term > ourTerm || (their.term === ourTerm && their.index >= this.lastIndex());
  }

  /**
   * Appends a leader's entries if the preceding entry matches this log. Returns the last index that the request covers,
   * or undefined on a mismatch.
   */
  maybeAppend(request: AppendRequest): number | undefined {
    const { prevIndex, prevTerm, entries } = request;
    if (!this.matchesTerm(prevIndex, prevTerm)) return undefined;
    const from = this.#firstNew(entries);
    if (from < entries.length) {
      const first = entries[from]!.index;
      if (first <= this.committed)
        throw new LogMismatchError(
          "diverged",
          `entry ${first} conflicts with a committed entry, committed is ${this.committed}`,
        );
      if (first !== prevIndex + 1 + from) fail(`entry ${first} does not follow entry ${prevIndex + from}`);
      this.unstable.append(entries, from);
    }
    const last = prevIndex + entries.length;
    this.commitTo(Math.min(request.commit, last));
    return last;
  }

  /**
   * Throws `LogMismatchError` if the given position in the current leader's log contradicts an entry that this node has
   * committed.
   */
  requireAgreement({ index, term }: LogPosition): void {
    if (index > this.committed) return;

    // Terms never decrease along a log, so the term of the last compacted entry is an upper bound for the terms of all
    // earlier entries.
    const knownIndex = Math.max(index, this.firstIndex() - 1);
    const known = this.term(knownIndex);
    if (typeof known !== "number" || (knownIndex === index ? term === known : term <= known)) return;

    throw new LogMismatchError(
      "diverged",
      `the leader's entry ${index} has term ${term}, but the committed entry ${knownIndex} has term ${known}`,
    );
  }

  /** Appends entries that this node has created as the leader. */
  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const first = entries[0]!.index;
    if (first <= this.committed) fail(`append at ${first}, committed is ${this.committed}`);
    this.unstable.append(entries, 0);
  }

  /**
   * Returns the highest position at or below `index` whose term is at most `term`: the last at which two logs may
   * match.
   */
  findConflict(index: number, term: number): LogPosition {
    for (let at = index; at > 0; at--) {
      const ours = this.term(at);
      if (typeof ours !== "number") return { index: at, term: 0 };
      if (ours <= term) return { index: at, term: ours };
    }
    return { index: 0, term: 0 };
  }

  /** Raises the commit index; never lowers it. */
  commitTo(index: number): void {
    if (index <= this.committed) return;
    if (index > this.lastIndex())
      throw new LogMismatchError(
        "lost",
        `commit ${index} lies beyond the last index ${this.lastIndex()}: entries were lost`,
      );
    this.committed = index;
  }

  /**
   * Commits `index` if its entry has the given term, and returns whether it did. A leader commits by counting replicas
   * only for entries of its current term (Raft paper, 5.4.2).
   */
  maybeCommit(index: number, term: number): boolean {
    if (term === 0 || index <= this.committed || !this.matchesTerm(index, term)) return false;
    this.commitTo(index);
    return true;
  }

  /** Resets the log to a snapshot from the leader. */
  restore(snapshot: Snapshot): void {
    this.committed = snapshot.metadata.index;
    this.unstable.restore(snapshot);
  }

  snapshot(): Snapshot | StorageError {
    return this.unstable.snapshot ?? this.storage.snapshot();
  }

  appliedTo(index: number, sizeBytes: number): void {
    if (index > this.committed || index < this.cursor.applied) {
      fail(`applied ${index}, but applied was ${this.cursor.applied} and committed is ${this.committed}`);
    }
    this.cursor.confirm(index, sizeBytes);
  }

  /** Marks committed entries as handed out for applying. */
  acceptApplying(entries: readonly Entry[], unstableMax: number): void {
    const last = entries[entries.length - 1]!.index;
    const sizeBytes = this.cursor.limited ? entriesSize(entries) : 0;
    this.cursor.accept(last, { sizeBytes, more: last < this.#lastAppliable(unstableMax) });
  }

  /**
   * Returns whether there are committed entries to give to the application. Returns false while a snapshot must be
   * applied first. Here and below, unstable entries count only up to the index `unstableMax`.
   */
  hasNextCommitted(unstableMax: number): boolean {
    if (this.cursor.paused || this.unstable.snapshot !== undefined) return false;
    return this.cursor.applying < this.#lastAppliable(unstableMax);
  }

  /** Returns the next committed entries for the application to apply, or an empty array if there are none. */
  nextCommitted(unstableMax: number): Entry[] {
    if (!this.hasNextCommitted(unstableMax)) return [];
    const lo = this.cursor.applying + 1;
    const entries = this.slice(lo, this.#lastAppliable(unstableMax) + 1, this.cursor.roomBytes);
    return typeof entries === "string" ? fail(`committed entries from ${lo} on are ${entries}`) : entries;
  }

  /**
   * Returns the entries from `index` on: as many as fit `maxSizeBytes`, but at least one. Returns none past the end of
   * the log.
   */
  entriesFrom(index: number, maxSizeBytes: number): Entry[] | StorageError {
    const end = this.lastIndex() + 1;
    return index >= end ? [] : this.slice(index, end, maxSizeBytes);
  }

  /** Returns the entries `[lo, hi)`: as many as fit `maxSizeBytes`, but at least one. */
  slice(lo: number, hi: number, maxSizeBytes: number): Entry[] | StorageError {
    if (lo < this.firstIndex()) return "compacted";
    if (lo > hi || hi > this.lastIndex() + 1) fail(`slice [${lo}, ${hi}) of a log that ends at ${this.lastIndex()}`);
    if (lo === hi) return [];
    const { offset } = this.unstable;
    if (lo >= offset) return this.#unstableSlice(lo, hi, maxSizeBytes);
    const cut = Math.min(hi, offset);
    const stable = this.storage.entries(lo, cut, maxSizeBytes);
    if (typeof stable === "string") {
      return stable === "compacted" ? stable : fail(`entries [${lo}, ${cut}) are ${stable} in the storage`);
    }
    if (hi <= offset || stable.length < cut - lo) return stable;
    return this.#extend(stable, hi, maxSizeBytes);
  }

  /** Returns `stable`, followed by as many unstable entries below `hi` as still fit `maxSizeBytes`. */
  #extend(stable: Entry[], hi: number, maxSizeBytes: number): Entry[] {
    const { offset, entries } = this.unstable;
    if (maxSizeBytes === Number.POSITIVE_INFINITY) return stable.concat(entries.slice(0, hi - offset));
    const room = maxSizeBytes - entriesSize(stable);
    if (room <= 0) return stable;
    const more = this.#unstableSlice(offset, hi, room);
    // `#unstableSlice` always includes its first entry, even if that entry exceeds the limit. Drop such an entry,
    // because the result already has the stable entries.
    if (more.length === 1 && entriesSize(more) > room) return stable;
    return stable.concat(more);
  }

  #unstableSlice(lo: number, hi: number, maxSizeBytes: number): Entry[] {
    const { offset, entries } = this.unstable;
    const end = fittingEnd({ entries, from: lo - offset, to: hi - offset }, maxSizeBytes);
    return entries.slice(lo - offset, end);
  }

  #lastAppliable(unstableMax: number): number {
    return Math.min(this.released, Math.max(unstableMax, this.unstable.offset - 1));
  }

  /**
   * Returns the position in `entries` of the first entry that this log lacks, or `entries.length` if it has them all.
   */
  #firstNew(entries: readonly Entry[]): number {
    for (let i = 0; i < entries.length; i++) {
      const { index, term } = entries[i]!;
      if (!this.matchesTerm(index, term)) return i;
    }
    return entries.length;
  }
}
