/**
 * Reads committed entries from the segments of a WAL that is in use, for backups and for followers. Memory use does not
 * depend on the size of the WAL, and no file stays open between reads.
 */
import type { raftpb } from "@etcd-ts/proto";
import { type Disk, DiskError } from "../../ports/index.ts";
import { CommittedCollector } from "./committed-collector.ts";
import { type RecordPlace, RecordReader } from "./record-reader.ts";
import { listSegments, type SegmentName, segmentsBytes } from "./segment-name.ts";
import type { TermRuns } from "./term-runs.ts";
import { WalCorruptionError } from "./wal-errors.ts";

/** A read that has found entries ends after this many bytes of a segment. */
const batchBytes = 1024 * 1024;
/** The member is serving, and a write needs several turns of the event loop. Each of them may wait for one window. */
const windowBytes = 256 * 1024;
const goneReason = "the WAL does not have the entries";

/** The entries to read, and their consumer. Reading waits while `consume` runs. */
export interface WantedEntries {
  readonly firstIndex: number;
  readonly lastIndex: number;
  consume(entries: readonly raftpb.Entry[]): Promise<void>;
}

/**
 * Reads consecutive committed entries from the WAL, starting at `firstIndex`, and passes them to `consume`. Stops
 * early, possibly before the first entry, if the WAL lacks the next entry or cannot be read. Rejects only if `consume`
 * rejects.
 */
export async function readCommittedEntries(disk: Disk, dir: string, wanted: WantedEntries): Promise<void> {
  const cursor = new CommittedCursor(disk, dir);
  for (let index = wanted.firstIndex; index <= wanted.lastIndex; ) {
    const entries = await cursor.read(index);
    if (typeof entries === "string") return;

    await wanted.consume(entries.slice(0, wanted.lastIndex + 1 - index));
    index += entries.length;
  }
}

/** One pass over consecutive records, which began at the start of a segment. */
interface Scan {
  readonly collector: CommittedCollector;
  readonly reader: RecordReader;
  sequence: number;
  place: RecordPlace;
}

/** A position in a WAL. While the requested indexes ascend, each record is decoded once, even as the WAL grows. */
export class CommittedCursor {
  readonly #disk: Disk;
  readonly #dir: string;
  #scan: Scan | undefined;

  constructor(disk: Disk, dir: string) {
    this.#disk = disk;
    this.#dir = dir;
  }

  /** The terms of the entries that were read last, and of those before them in their segment. */
  get terms(): TermRuns | undefined {
    return this.#scan?.collector.terms;
  }

  /**
   * Returns one or more consecutive committed entries from `index` on, or the reason why there are none. Their data are
   * views into read buffers. Calls must not overlap.
   */
  async read(index: number): Promise<raftpb.Entry[] | string> {
    let scan: Scan | undefined;
    let reason = goneReason;
    try {
      const names = await listSegments(this.#disk, this.#dir);
      scan = this.#seek(names, index);
      if (scan !== undefined) await this.#advance(scan, names);
    } catch (error) {
      if (!(error instanceof WalCorruptionError || error instanceof DiskError)) throw error;
      reason = error instanceof DiskError ? error.message : `${error.file} is corrupt at offset ${error.offset}`;
    }

    return scan !== undefined && scan.collector.count > 0 ? scan.collector.take() : reason;
  }

  /** Returns the size of the segments beyond the last read. Rejects with `DiskError`. */
  async unreadBytes(): Promise<number> {
    const names = await listSegments(this.#disk, this.#dir);
    const rest = names.filter(({ sequence }) => sequence >= (this.#scan?.sequence ?? 0));
    return (await segmentsBytes(this.#disk, this.#dir, rest)) - (this.#scan?.place.offset ?? 0);
  }

  /** Returns the scan that reaches `index` soonest. If it can, it also passes the entry before, for its term. */
  #seek(names: readonly SegmentName[], index: number): Scan | undefined {
    const start =
      names.findLast((name) => name.firstIndex < index) ?? names.findLast((name) => name.firstIndex === index);
    if (start === undefined) return undefined;

    const old = this.#scan;
    if (old?.collector.hasEnded === false && old.collector.nextIndex <= index && old.sequence >= start.sequence) {
      old.collector.skipTo(index);
      return old;
    }

    const collector = new CommittedCollector(index);
    const reader = new RecordReader((type, data, at) => collector.visit(type, data, at));
    this.#scan = { collector, reader, ...this.#startOf(start) };
    return this.#scan;
  }

  /** Reads on until there are committed entries, or the log has a gap or ends. */
  async #advance(scan: Scan, names: readonly SegmentName[]): Promise<void> {
    const { collector, reader } = scan;
    while (collector.count === 0 && !collector.hasEnded) {
      const { place } = scan;
      const next = names.find(({ sequence }) => sequence === scan.sequence + 1);
      const batchEnd = place.offset + batchBytes;
      const isDone = () => collector.hasEnded || (collector.count > 0 && place.offset >= batchEnd);

      const file = await this.#disk.open(place.file, "read");
      const end = await reader
        .readPart(file, { place, isLast: next === undefined, windowBytes, isDone })
        .finally(() => file.close());
      if (end === undefined || next === undefined) return;
      Object.assign(scan, this.#startOf(next));
    }
  }

  #startOf({ name, sequence }: SegmentName): Pick<Scan, "sequence" | "place"> {
    return { sequence, place: { file: `${this.#dir}/${name}`, offset: 0 } };
  }
}
