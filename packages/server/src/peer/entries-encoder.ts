/**
 * Encodes runs (consecutive log entries) for append streams, once for all followers. A leader sends the same entries to
 * each up-to-date follower in turn, so the most recent runs are cached. Entries never change, so a run is identified by
 * its first entry and its length.
 *
 * The data of a large entry is not copied: it is a piece of the frame as it is.
 */
import { allocateBytes, raftpb, sizeOfVarint32, writeVarint32 } from "@etcd-ts/proto";
import { type Entry, noBytes } from "@etcd-ts/raft";
import { writeUint64 } from "./stream-codec.ts";

/** First byte of a frame of entries: | 1 | count | length, entry | … | */
const entriesFrame = 1;
const frameHeadBytes = 9;
/** The protobuf tag of an entry's data, which is its last field. */
const dataTag = 0x22;
/** Maximum size of an entry's data that is copied. Up to this size, a copy costs less than two more pieces. */
const copiedBytesMax = 1024;
/**
 * Maximum number of cached entries frames. A few are enough, because followers are usually only a message or two apart.
 */
const cachedRunsMax = 4;

interface Run {
  readonly first: Entry;
  readonly count: number;
  readonly pieces: readonly Uint8Array[];
}

const noEntries = [Uint8Array.of(entriesFrame, 0, 0, 0, 0, 0, 0, 0, 0)];

/** Encodes and caches entries frames. All append streams of a member share one instance. */
export class EntriesEncoder {
  readonly #runs: Run[] = [];
  #next = 0;

  /**
   * Returns the pieces of the frame for a run of entries, without the trailing commit index. The caller must not modify
   * them.
   */
  encode(entries: readonly Entry[]): readonly Uint8Array[] {
    const first = entries[0];
    if (first === undefined) return noEntries;
    for (const run of this.#runs) if (run.first === first && run.count === entries.length) return run.pieces;

    const run = { first, count: entries.length, pieces: encodeRun(entries) };
    this.#runs[this.#next] = run;
    this.#next = (this.#next + 1) % cachedRunsMax;
    return run.pieces;
  }
}

function encodeRun(entries: readonly Entry[]): Uint8Array[] {
  let size = frameHeadBytes;
  for (const entry of entries) size += 8 + raftpb.Entry.sizeOf(entry) - (isCopied(entry) ? 0 : entry.data.length);

  const bytes = allocateBytes(size);
  bytes[0] = entriesFrame;
  writeUint64(bytes, 1, entries.length);

  const pieces: Uint8Array[] = [];
  let pieceStart = 0;
  let at = frameHeadBytes;
  for (const entry of entries) {
    writeUint64(bytes, at, raftpb.Entry.sizeOf(entry));
    if (isCopied(entry)) {
      at = raftpb.Entry.encodeInto(entry, bytes, at + 8);
      continue;
    }

    at = encodeUpToData(entry, bytes, at + 8);
    pieces.push(bytes.subarray(pieceStart, at), entry.data);
    pieceStart = at;
  }

  if (pieceStart < size) pieces.push(pieceStart === 0 ? bytes : bytes.subarray(pieceStart));
  return pieces;
}

function isCopied({ data }: Entry): boolean {
  return data.length <= copiedBytesMax;
}

/** Encodes all bytes of an entry that precede its data, and returns the offset after them. */
function encodeUpToData({ type, term, index, data }: Entry, bytes: Uint8Array, offset: number): number {
  const tagAt = raftpb.Entry.encodeInto({ type, term, index, data: noBytes }, bytes, offset);
  const end = tagAt + 1 + sizeOfVarint32(data.length);
  bytes[tagAt] = dataTag;
  writeVarint32(bytes, end, data.length);
  return end;
}
