/**
 * Reads, from outside a running member, the part of its WAL that is certain to survive a power cut: the synced records
 * of the segments whose names are synced. It shares only the framing with the member's own reader, so that a bug in
 * that reader does not hide itself. Each call reads only the records that have become durable since the last.
 */
import { raftpb, walpb } from "@etcd-ts/proto";
import type { FakeDisk } from "../../../ports/testing/index.ts";
import { updateCrc32c } from "../crc32c.ts";
import { frameHeaderBytes, readFrameHeader, recordTypes } from "../frame.ts";
import { type RecordFields, readRecordFields } from "../record-fields.ts";

/** The position of an entry in a Raft log. */
interface Position {
  readonly index: number;
  readonly term: number;
}

interface DurableFile {
  readonly sizeBytes: number;
  readDurable(into: Uint8Array, position: number): number;
}

/** The Raft state that a member would restart with after a power cut. */
export class DurableLog {
  hardState: raftpb.HardState = { term: 0, vote: 0n, commit: 0 };
  /** The newest snapshot that the member may restart from. */
  snapshot: Position = { index: 0, term: 0 };
  /** Consecutive entries. They may begin before the snapshot. */
  entries: raftpb.Entry[] = [];

  /** The position of the last entry, or of the snapshot if no entry follows it. */
  get last(): Position {
    const entry = this.entries.at(-1);
    return entry === undefined || entry.index < this.snapshot.index ? this.snapshot : entry;
  }

  /** Returns the term at an index; undefined if the log ends before it, or if only the snapshot covers it. */
  termAt(index: number): number | undefined {
    if (index === this.snapshot.index) return this.snapshot.term;
    return this.entries[index - (this.entries[0]?.index ?? 0)]?.term;
  }

  /** Returns whether the log has this entry, or a snapshot beyond it. Without a term, any entry at the index counts. */
  holds(index: number, term: number | undefined): boolean {
    const own = this.termAt(index);
    if (own === undefined) return index < this.snapshot.index;
    return term === undefined || own === term;
  }

  /** Returns a copy that later records do not change. */
  copy(): DurableLog {
    return Object.assign(new DurableLog(), this, { entries: [...this.entries] });
  }
}

/** Follows the durable records of one WAL on a fake disk. */
export class DurableWal {
  readonly #disk: FakeDisk;
  readonly #dir: string;
  readonly #log = new DurableLog();
  readonly #header = new Uint8Array(frameHeaderBytes);
  readonly #fields: RecordFields = { type: 0, crc: 0, dataStart: 0, dataEnd: 0 };
  #segment: { readonly name: string; readonly file: DurableFile; offset: number } | undefined;
  #crc = 0;
  /** The snapshot records whose index no durable commit index covers yet. */
  #uncommitted: Position[] = [];

  constructor(disk: FakeDisk, dir: string) {
    this.#disk = disk;
    this.#dir = dir;
  }

  /** Returns the durable state as of now. The result is one object, which later calls update. */
  read(): DurableLog {
    do {
      while (this.#readRecord());
    } while (this.#openNextSegment());
    return this.#log;
  }

  /** The segment and the offset at which the durable records ended at the last `read`. */
  get end(): { readonly name: string; readonly offset: number } {
    return this.#segment ?? { name: "", offset: 0 };
  }

  /** Moves to the oldest segment after the current one. Returns false if there is none. */
  #openNextSegment(): boolean {
    const current = this.#segment?.name ?? "";
    let next: { name: string; file: DurableFile; offset: number } | undefined;
    for (const [name, file] of this.#disk.durableEntries(this.#dir) ?? []) {
      const isLater = name > current && name.endsWith(".wal") && file.kind === "file";
      if (isLater && (next === undefined || name < next.name)) next = { name, file, offset: 0 };
    }

    if (next !== undefined) this.#segment = next;
    return next !== undefined;
  }

  /** Replays the next record of the current segment. Returns false if it is missing or torn. */
  #readRecord(): boolean {
    const segment = this.#segment;
    if (segment === undefined || segment.file.readDurable(this.#header, segment.offset) < frameHeaderBytes)
      return false;
    const frame = readFrameHeader(this.#header, 0);
    if (frame === undefined || frame.recordBytes > segment.file.sizeBytes) return false;

    const record = new Uint8Array(frame.recordBytes);
    const fields = this.#fields;
    segment.file.readDurable(record, segment.offset + frameHeaderBytes);
    if (!readRecordFields(record, 0, record.length, fields)) return false;

    const { type, crc, dataStart, dataEnd } = fields;
    if (type !== recordTypes.crc && crc !== updateCrc32c(this.#crc, record, dataStart, dataEnd)) return false;

    this.#crc = crc;
    segment.offset += frameHeaderBytes + frame.recordBytes + frame.paddingBytes;
    this.#replay(type, record.subarray(dataStart, dataEnd));
    return true;
  }

  #replay(type: number, data: Uint8Array): void {
    if (type === recordTypes.entry) return this.#append(raftpb.Entry.decode(data));

    if (type === recordTypes.state) this.#log.hardState = raftpb.HardState.decode(data);
    if (type === recordTypes.snapshot) this.#uncommitted.push(walpb.Snapshot.decode(data));
    if (this.#uncommitted.length > 0) this.#acceptSnapshots();
  }

  /** Appends an entry, which overwrites the log from its index on. After a gap, the log begins with it. */
  #append(entry: raftpb.Entry): void {
    const { entries } = this.#log;
    const position = entry.index - (entries[0]?.index ?? entry.index);
    entries.length = position < 0 || position > entries.length ? 0 : position;
    entries.push(entry);
  }

  /**
   * Puts the committed snapshots into effect. One that contradicts the log came from the leader, and replaces the log.
   */
  #acceptSnapshots(): void {
    const log = this.#log;
    const { commit } = log.hardState;

    for (const { index, term } of this.#uncommitted) {
      if (index > commit || index <= log.snapshot.index) continue;
      const followsSnapshot = (log.entries[0]?.index ?? 0) > index;
      if (!followsSnapshot && log.termAt(index) !== term) log.entries = [];
      log.snapshot = { index, term };
    }
    this.#uncommitted = this.#uncommitted.filter(({ index }) => index > commit);
  }
}
