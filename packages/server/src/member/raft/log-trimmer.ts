/**
 * Bounds the applied entries in the in-memory Raft log by bytes. Snapshots bound them only by number, and 15,000 large
 * values are gigabytes.
 *
 * Applied entries serve one purpose: a follower that lacks them can catch up without a snapshot. So a leader keeps what
 * a follower has not acknowledged, up to `laggingBytesMax`. Apart from that, every member keeps a tail in case it
 * becomes the leader. The tail grows with the store, as the cost of a snapshot does. The WAL is not affected.
 *
 * A memory limit caps both at `bytesMax`. While a follower catches up from a snapshot, `catchUpBytes` applies instead.
 */
import { type MemoryStorage, noBytes } from "@etcd-ts/raft";
import { EntryPacker } from "./entry-packer.ts";

const mebibyte = 1024 * 1024;
/** Minimum size of a span, the group of entries that is trimmed from the log at once. */
const spanBytes = mebibyte;
/** Approximate size of an entry's objects on the heap. */
export const entryOverheadBytes = 200;
const tail = { bytesMin: 8 * mebibyte, bytesMax: 64 * mebibyte, shareOfStore: 1 / 64 } as const;
const laggingBytesMax = 256 * mebibyte;

/** Dependencies of `LogTrimmer`: the in-memory Raft log, and the inputs that determine how much of it to retain. */
export interface LogTrimmerParts {
  readonly raftLog: MemoryStorage;
  /** Returns the last index that all followers have acknowledged; infinity unless this member is the leader. */
  replicatedIndex(): number;
  storeBytes(): number;
  /** The log's share of the memory limit, which caps the other size bounds; infinity if there is no memory limit. */
  readonly bytesMax: number;
  /** Returns whether a snapshot is being written. It needs the entry at its index. */
  isSnapshotting(): boolean;
  /**
   * Returns how much to keep, even beyond `bytesMax`, for a follower that needs the entries after a snapshot; 0 if
   * there is no such follower. One that falls further behind gets another snapshot.
   */
  catchUpBytes(): number;
}

/** Consecutive applied entries that are dropped together. */
interface Span {
  readonly lastIndex: number;
  readonly bytes: number;
}

/** Drops applied entries from the in-memory Raft log to bound its size in bytes. */
export class LogTrimmer {
  readonly #parts: LogTrimmerParts;
  /** The runs of applied entries (spans) that the in-memory log still holds, oldest first. */
  readonly #spans: Span[] = [];
  readonly #packer = new EntryPacker();
  #spansBytes = 0;
  /** Size in bytes of the applied entries after the last span. */
  #openBytes = 0;
  #appliedIndex = 0;

  constructor(parts: LogTrimmerParts) {
    this.#parts = parts;
  }

  /**
   * Records that the entries up to `index` were applied, and returns the size of the newly applied ones. Call `trim`
   * afterwards.
   */
  applied(index: number): number {
    const { raftLog } = this.#parts;
    const first = Math.max(this.#appliedIndex + 1, raftLog.firstIndex());
    const entries = first <= index ? raftLog.entries(first, index + 1, Number.POSITIVE_INFINITY) : [];
    this.#appliedIndex = index;
    if (typeof entries === "string") return 0;
    let bytes = 0;
    for (const entry of entries) {
      this.#packer.add(entry);
      const { data, index: lastIndex } = entry;
      bytes += data.length;
      this.#openBytes += data.length + entryOverheadBytes;
      if (this.#openBytes < spanBytes) continue;
      this.#spans.push({ lastIndex, bytes: this.#openBytes });
      this.#spansBytes += this.#openBytes;
      this.#openBytes = 0;
    }
    return bytes;
  }

  /**
   * Drops the entries that are no longer needed. Also call it periodically, since a follower may catch up while nothing
   * is applied.
   */
  trim(): void {
    const { raftLog, storeBytes, bytesMax, isSnapshotting } = this.#parts;
    if (this.#spansBytes <= Math.min(tail.bytesMin, bytesMax)) return;
    while (this.#spans.length > 0 && this.#spans[0]!.lastIndex < raftLog.firstIndex()) this.#dropSpan();
    const tailBytes = Math.min(bytesMax, tail.bytesMax, Math.max(tail.bytesMin, storeBytes() * tail.shareOfStore));
    if (!this.#exceeds(tailBytes) || isSnapshotting()) return;

    const replicatedIndex = this.#parts.replicatedIndex();
    const laggingBytes = Math.min(bytesMax, laggingBytesMax);
    const catchUpBytes = this.#parts.catchUpBytes();
    let through = 0;
    while (this.#exceeds(this.#spans[0]!.lastIndex <= replicatedIndex ? tailBytes : laggingBytes)) {
      if (!this.#exceeds(catchUpBytes)) break;
      through = this.#dropSpan();
    }
    if (through === 0) return;

    // Raft needs a snapshot in place of the dropped entries. This one can be empty, because a snapshot that is sent
    // takes its index, members and content from the store.
    raftLog.createSnapshot(through, { data: noBytes });
    raftLog.compact(through);
  }

  /** Returns whether at least `bytes` would remain in the log after dropping the oldest span. */
  #exceeds(bytes: number): boolean {
    return this.#spansBytes - (this.#spans[0]?.bytes ?? 0) >= bytes;
  }

  /** Forgets the oldest span and returns its last index. */
  #dropSpan(): number {
    const { lastIndex, bytes } = this.#spans.shift()!;
    this.#spansBytes -= bytes;
    return lastIndex;
  }
}
