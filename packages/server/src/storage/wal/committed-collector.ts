/**
 * Finds the committed entries among WAL records. An entry counts as committed once the commit index of a later hard
 * state record, or a local snapshot, covers it. Until then, a new leader can overwrite the entry, or replace the whole
 * log with a snapshot, which leaves a gap.
 */

import { raftpb, type walpb } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { RecordDecoder } from "./record-decoder.ts";
import { TermRuns } from "./term-runs.ts";

/** Collects consecutive committed entries from an index on, up to the first gap. */
export class CommittedCollector extends RecordDecoder {
  /** The terms of the log as read so far. They are final up to the last committed entry. */
  terms = new TermRuns();
  /** Whether a gap or an implausible record was reached. Later records are ignored. */
  hasEnded = false;
  /** The index of the first entry that `take` returns. */
  nextIndex: number;
  /** The entries from `nextIndex` to the end of the log as read so far. */
  readonly #entries: raftpb.Entry[] = [];
  #commit = 0;

  constructor(firstIndex: number) {
    super();
    this.nextIndex = firstIndex;
  }

  /** The number of entries that `take` would return. */
  get count(): number {
    return Math.max(0, Math.min(this.#entries.length, this.#commit + 1 - this.nextIndex));
  }

  /** Drops the entries before `index`, which must not be below `nextIndex`. */
  skipTo(index: number): void {
    assert(index >= this.nextIndex, "a scan of the WAL only moves forward");
    this.#entries.splice(0, index - this.nextIndex);
    this.nextIndex = index;
  }

  /** Removes and returns the committed entries. */
  take(): raftpb.Entry[] {
    const entries = this.#entries.splice(0, this.count);
    for (const { index } of entries) assert(index === this.nextIndex++, "the collected entries are consecutive");
    return entries;
  }

  protected onEntry(entry: raftpb.Entry): void {
    const position = entry.index - this.nextIndex;
    this.hasEnded ||= position > this.#entries.length || mayBeHardState(entry);
    if (this.hasEnded) return;

    this.terms.add(entry);
    if (position < this.#entries.length) this.#entries.length = Math.max(0, position);
    if (position >= 0) this.#entries.push(entry);
  }

  protected onHardState(): void {
    // An entry whose record type is corrupt decodes as a hard state with a low term, and its index as the commit index.
    const { term, commit } = this.hardState;
    this.hasEnded ||= term < (this.terms.termAt(commit) ?? 0);
    if (!this.hasEnded) this.#commit = Math.max(this.#commit, commit);
  }

  protected onSnapshot(snapshot: walpb.Snapshot): void {
    const { index, term } = snapshot;
    const isFromLeader = index >= Math.min(this.terms.firstIndex, this.nextIndex) && this.terms.termAt(index) !== term;
    this.hasEnded ||= isFromLeader && index >= this.nextIndex;
    if (this.hasEnded) return;

    this.#commit = Math.max(this.#commit, index);
    if (!isFromLeader) return;

    this.#entries.length = 0;
    this.terms = new TermRuns();
    this.terms.add(snapshot);
  }
}

/** Returns whether an entry may be a hard state of term 1 or 2 whose record type is corrupt. etcd writes none such. */
function mayBeHardState({ type, data }: raftpb.Entry): boolean {
  return type !== raftpb.EntryType.EntryNormal && data.length === 0;
}
