// The part of the log that is not known to be durable: new entries and perhaps a snapshot. They stay here while they
// are being written, so that the log as a whole never has a gap, and are removed when the write is confirmed.
//
// `entries[i]` has index `offset + i`. Entries below `offsetInProgress` have been given to the application for writing.
// If `offset` is below the end of the storage, the next write truncates the storage first. An array that was returned
// to a caller is never modified afterwards.

import { fail } from "../invariant.ts";
import type { Entry, Snapshot } from "../types.ts";

/** Entries and a snapshot that are not yet durable in the storage. */
export class UnstableLog {
  entries: Entry[] = [];
  offset: number;
  offsetInProgress: number;
  snapshot: Snapshot | undefined = undefined;
  snapshotInProgress = false;

  constructor(offset: number) {
    this.offset = offset;
    this.offsetInProgress = offset;
  }

  /**
   * Returns the last index in the unstable log, or 0 if the unstable log is empty, in which case the caller must ask
   * the storage.
   */
  lastIndex(): number {
    if (this.entries.length > 0) return this.offset + this.entries.length - 1;
    return this.snapshot === undefined ? 0 : this.snapshot.metadata.index;
  }

  /** Returns the term at `index`, or undefined if neither an unstable entry nor the snapshot has that index. */
  term(index: number): number | undefined {
    if (index >= this.offset) return this.entries[index - this.offset]?.term;
    if (this.snapshot !== undefined && this.snapshot.metadata.index === index) return this.snapshot.metadata.term;
    return undefined;
  }

  /** True if there are entries that have not yet been given to the application for writing. */
  get hasNextEntries(): boolean {
    return this.offset + this.entries.length > this.offsetInProgress;
  }

  /** Returns the unstable entries that have not yet been given to the application for writing. */
  nextEntries(): Entry[] {
    return this.entries.slice(this.offsetInProgress - this.offset);
  }

  /** Returns the unstable snapshot, or undefined if there is none or it is already being written. */
  nextSnapshot(): Snapshot | undefined {
    return this.snapshotInProgress ? undefined : this.snapshot;
  }

  /** Marks all unstable entries and the snapshot as being written. */
  acceptInProgress(): void {
    this.offsetInProgress = Math.max(this.offsetInProgress, this.offset + this.entries.length);
    if (this.snapshot !== undefined) this.snapshotInProgress = true;
  }

  /**
   * Drops the entries up to `index` from memory, because they are durable. Does nothing if the entry at `index` has
   * since been replaced.
   */
  stableTo(index: number, term: number): void {
    if (index < this.offset || this.term(index) !== term) return;
    this.entries = this.entries.slice(index + 1 - this.offset);
    this.offset = index + 1;
    this.offsetInProgress = Math.max(this.offsetInProgress, this.offset);
  }

  /** Drops the unstable snapshot from memory, once the storage holds the snapshot at `index`. */
  stableSnapshotTo(index: number): void {
    if (this.snapshot === undefined || this.snapshot.metadata.index !== index) return;
    this.snapshot = undefined;
    this.snapshotInProgress = false;
  }

  /** Discards the entries, and resets the log to a snapshot. */
  restore(snapshot: Snapshot): void {
    this.offset = snapshot.metadata.index + 1;
    this.offsetInProgress = this.offset;
    this.entries = [];
    this.snapshot = snapshot;
    this.snapshotInProgress = false;
  }

  /**
   * Adds entries, replacing any existing ones from their first index on. `from` skips that many of the given entries.
   */
  append(entries: readonly Entry[], from: number): void {
    const first = entries[from]!.index;
    if (first <= this.offset) this.#restart(first);
    else if (first < this.offset + this.entries.length) this.#truncate(first);
    else if (first > this.offset + this.entries.length) {
      fail(`append starts at ${first}, unstable log ends before ${this.offset + this.entries.length}`);
    }
    for (let i = from; i < entries.length; i++) this.entries.push(entries[i]!);
  }

  #restart(first: number): void {
    if (this.entries.length > 0) this.entries = [];
    this.offset = first;
    this.offsetInProgress = first;
  }

  #truncate(first: number): void {
    this.entries = this.entries.slice(0, first - this.offset);
    this.offsetInProgress = Math.min(this.offsetInProgress, first);
  }
}
