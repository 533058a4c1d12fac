/**
 * Reads committed entries from the segments of a WAL that is in use, in constant memory. An entry counts as committed
 * once the commit index of a later hard state record, or a local snapshot, covers it. Until then, a new leader can
 * overwrite the entry, or replace the whole log with a snapshot.
 */
import { DecodeError, raftpb, walpb } from "@etcd-ts/proto";
import { type Disk, DiskError, type DiskFile } from "../../ports/index.ts";
import { recordTypes } from "./frame.ts";
import { type ReadableFile, RecordReader } from "./record-reader.ts";
import { listSegments, segmentsFrom } from "./segment-name.ts";
import { WalCorruptionError } from "./wal-errors.ts";

/** The entries to read, and their consumer. Reading waits while `consume` runs. */
export interface WantedEntries {
  readonly firstIndex: number;
  readonly lastIndex: number;
  consume(entries: readonly raftpb.Entry[]): Promise<void>;
}

/** Thrown to stop reading a segment early. */
class Finished extends Error {}

/**
 * Reads consecutive committed entries from the WAL, starting at `firstIndex`, and passes them to `consume`. Stops
 * early, possibly before the first entry, if the WAL lacks the next entry or cannot be read. Rejects only if `consume`
 * rejects.
 */
export async function readCommittedEntries(disk: Disk, dir: string, wanted: WantedEntries): Promise<void> {
  const collector = new CommittedCollector(wanted);
  const reader = new RecordReader((type, data) => collector.visit(type, data));
  const flush = async () => {
    const entries = collector.takeCommitted();
    if (entries.length > 0) await wanted.consume(entries);
  };
  try {
    const names = segmentsFrom(await listSegments(disk, dir), dir, wanted.firstIndex);
    for (const [at, { name }] of names.entries()) {
      const file = await disk.open(`${dir}/${name}`, "read");
      await reader.readSegment(pausing(file, flush), { isLast: at === names.length - 1 }).finally(() => file.close());
    }
  } catch (error) {
    if (![Finished, WalCorruptionError, DiskError, DecodeError].some((kind) => error instanceof kind)) throw error;
  }
  await flush();
}

/** Returns a file that awaits `pause` before each read. */
function pausing(file: DiskFile, pause: () => Promise<void>): ReadableFile {
  return {
    path: file.path,
    sizeBytes: () => file.sizeBytes(),
    read: (into, position) => pause().then(() => file.read(into, position)),
  };
}

class CommittedCollector {
  readonly #lastIndex: number;
  /** The log index of the first element of `#entries`. */
  #nextIndex: number;
  /** The entries from `#nextIndex` to the end of the log as read so far. */
  readonly #entries: raftpb.Entry[] = [];
  #commit = 0;

  constructor({ firstIndex, lastIndex }: WantedEntries) {
    this.#nextIndex = firstIndex;
    this.#lastIndex = lastIndex;
  }

  visit(type: number, data: Uint8Array): void {
    if (type === recordTypes.entry) {
      const entry = raftpb.Entry.decode(data);
      const position = entry.index - this.#nextIndex;
      if (position > this.#entries.length) throw new Finished();
      this.#entries.length = Math.max(0, position);
      if (position >= 0) this.#entries.push(entry);
    } else if (type === recordTypes.snapshot) {
      const { index, term } = walpb.Snapshot.decode(data);
      const isFromLeader = index >= this.#nextIndex && this.#entries[index - this.#nextIndex]?.term !== term;
      if (isFromLeader) throw new Finished();
      this.#commitTo(index);
    } else if (type === recordTypes.state) this.#commitTo(raftpb.HardState.decode(data).commit);
  }

  takeCommitted(): raftpb.Entry[] {
    const entries = this.#entries.splice(0, Math.min(this.#commit, this.#lastIndex) + 1 - this.#nextIndex);
    this.#nextIndex += entries.length;
    return entries;
  }

  #commitTo(index: number): void {
    this.#commit = Math.max(this.#commit, index);
    if (this.#commit >= this.#lastIndex) throw new Finished();
  }
}
