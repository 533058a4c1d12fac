/**
 * Encodes runs (consecutive log entries) for append streams, once for all followers. A leader sends the same entries to
 * each up-to-date follower in turn, so the most recent runs are cached. Entries never change, so a run is identified by
 * its first entry and its length.
 */
import { allocateBytes, raftpb } from "@etcd-ts/proto";
import type { Entry } from "@etcd-ts/raft";
import { writeUint64 } from "./stream-codec.ts";

/** First byte of a frame of entries: | 1 | count | length, entry | … | */
const entriesFrame = 1;
/**
 * Maximum number of cached entries frames. A few are enough, because followers are usually only a message or two apart.
 */
const cachedRunsMax = 4;

interface Run {
  readonly first: Entry;
  readonly count: number;
  readonly bytes: Uint8Array;
}

const noEntries = Uint8Array.of(entriesFrame, 0, 0, 0, 0, 0, 0, 0, 0);

/** Encodes and caches entries frames. All append streams of a member share one instance. */
export class EntriesEncoder {
  readonly #runs: Run[] = [];
  #next = 0;

  /** Returns the frame for a run of entries, without the trailing commit index. The caller must not modify it. */
  encode(entries: readonly Entry[]): Uint8Array {
    const first = entries[0];
    if (first === undefined) return noEntries;
    for (const run of this.#runs) if (run.first === first && run.count === entries.length) return run.bytes;
    const run = { first, count: entries.length, bytes: encodeRun(entries) };
    this.#runs[this.#next] = run;
    this.#next = (this.#next + 1) % cachedRunsMax;
    return run.bytes;
  }
}

function encodeRun(entries: readonly Entry[]): Uint8Array {
  let size = 9;
  for (let i = 0; i < entries.length; i++) size += 8 + raftpb.Entry.sizeOf(entries[i]!);
  const bytes = allocateBytes(size);
  bytes[0] = entriesFrame;
  writeUint64(bytes, 1, entries.length);
  let at = 9;
  for (let i = 0; i < entries.length; i++) {
    const end = raftpb.Entry.encodeInto(entries[i]!, bytes, at + 8);
    writeUint64(bytes, at, end - at - 8);
    at = end;
  }
  return bytes;
}
