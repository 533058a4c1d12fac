/**
 * Reads the records of segments in order, and validates their framing, rolling checksum and bounds. A segment is read
 * in chunks (windows), so memory use does not depend on the WAL size. The data of each record is a view into a window.
 *
 * A segment ends at an all-zero frame header or at the end of the file. The rest of that header's sector must be zero
 * too, or the header is corrupt. The last segment may end in a record torn by a power failure. As in etcd, a torn write
 * is distinguished from corruption by zeros: disks write sectors atomically and the space was zeroed, so a torn record
 * contains an all-zero sector or extends beyond the end of the file. Unlike in etcd, the length fields before the data
 * must also match the frame header, so that a corrupt size is not mistaken for a torn write. A segment's initial
 * records are durable before it gets its final name, so they can be corrupt or missing, but not torn.
 */
import { assert } from "../../lib/assert.ts";
import type { DiskFile } from "../../ports/index.ts";
import { updateCrc32c } from "./crc32c.ts";
import { frameHeaderBytes, readFrameHeader, recordBytesMax, recordTypes } from "./frame.ts";
import { type RecordFields, readRecordFields } from "./record-fields.ts";
import { bytesToSectorEnd, tornEvidence } from "./torn-record.ts";
import { WalCorruptionError } from "./wal-errors.ts";

/** The size of a window if a whole segment is read. */
const segmentWindowBytes = 1024 * 1024;

/**
 * Called for every record except checksum records; throw to stop reading. `data` is a view that stays valid while
 * referenced.
 */
export type RecordVisitor = (type: number, data: Uint8Array, at: RecordPlace) => void;

/** The location of a record. One object is reused for all records of a segment, so copy it to retain it. */
export interface RecordPlace {
  readonly file: string;
  offset: number;
}

/** The part of an open file that reading needs. */
export type ReadableFile = Pick<DiskFile, "path" | "sizeBytes" | "read">;

/** Where the valid records of a segment end, and whether a torn one follows. */
export interface SegmentEnd {
  readonly offset: number;
  readonly torn: boolean;
}

/** Where to start and when to stop reading a segment. */
export interface SegmentPart {
  /** The place of the next record. It advances with each valid record, also if the read then fails. */
  readonly place: RecordPlace;
  readonly isLast: boolean;
  /** How much is read, and then decoded without yielding. A larger record gets a window of its own size. */
  readonly windowBytes: number;
  /** Called before each window is read. */
  isDone(): boolean;
}

/** Reads consecutive segments, carrying the rolling checksum from one to the next. */
export class RecordReader {
  #crc = 0;
  /**
   * Whether `#crc` is known. It is false until the first record is read, because the checksum of that record may have
   * any starting value.
   */
  #chained = false;
  readonly #visit: RecordVisitor;
  readonly #fields: RecordFields = { type: 0, crc: 0, dataStart: 0, dataEnd: 0 };

  constructor(visit: RecordVisitor) {
    this.#visit = visit;
  }

  /** The rolling checksum of all records read so far. */
  get crc(): number {
    return this.#crc;
  }

  /**
   * Reads one segment to its end. Only the last segment may end in a torn record; any other fault throws
   * `WalCorruptionError`.
   */
  async readSegment(file: ReadableFile, options: { isLast: boolean }): Promise<SegmentEnd> {
    const place = { file: file.path, offset: 0 };
    const end = await this.readPart(file, { ...options, place, windowBytes: segmentWindowBytes, isDone: () => false });
    assert(end !== undefined, "a whole segment is read to its end");
    return end;
  }

  /** Like `readSegment`, but starts at `part.place`, and returns undefined if it stops before the end. */
  async readPart(file: ReadableFile, part: SegmentPart): Promise<SegmentEnd | undefined> {
    const { place, isLast, windowBytes, isDone } = part;
    const sizeBytes = await file.sizeBytes();
    const segment = { place, sizeBytes, isLast };
    let window = new Uint8Array(0);
    for (;;) {
      const step = this.#readWindow(window, segment);
      if (step.end?.offset === 0) throw corrupt(place, "the records that every segment begins with", "none");
      if (step.end !== undefined) return step.end;
      if (isDone()) return undefined;
      const kept = window.subarray(step.consumed);
      const wantedBytes = Math.min(sizeBytes - place.offset, Math.max(windowBytes, step.neededBytes));
      window = await readMore(file, { kept, place, neededBytes: step.neededBytes, wantedBytes });
    }
  }

  /**
   * Decodes the complete records in `window`, a part of the segment file. Returns either the offset at which the
   * segment ends, or the number of bytes consumed and the number that the next record needs.
   */
  #readWindow(window: Uint8Array, segment: OpenSegment): WindowStep {
    const { place, sizeBytes } = segment;
    for (let at = 0; ; ) {
      const left = sizeBytes - place.offset;
      if (left === 0) return ended(place.offset);
      if (left < frameHeaderBytes) {
        if (!segment.isLast) throw corrupt(place, "a whole frame header", `${left} bytes`);
        return ended(place.offset, true);
      }
      if (window.byteLength - at < frameHeaderBytes) return { consumed: at, neededBytes: frameHeaderBytes };
      const frame = readFrameHeader(window, at);
      if (frame === undefined) {
        const neededBytes = Math.min(left, bytesToSectorEnd(place.offset));
        if (window.byteLength - at < neededBytes) return { consumed: at, neededBytes };
        const isZero = window.subarray(at, at + neededBytes).every((byte) => byte === 0);
        if (!isZero) throw corrupt(place, "zeros to the end of the sector", "data behind a zero frame");
        return ended(place.offset);
      }
      if (frame.recordBytes > recordBytesMax) {
        throw corrupt(place, `a record of at most ${recordBytesMax} bytes`, `${frame.recordBytes}`);
      }
      const wholeBytes = frameHeaderBytes + frame.recordBytes + frame.paddingBytes;
      const visibleBytes = Math.min(wholeBytes, left);
      if (window.byteLength - at < visibleBytes) return { consumed: at, neededBytes: visibleBytes };
      const start = at + frameHeaderBytes;
      const end = start + frame.recordBytes;
      const failure = wholeBytes > left ? `${left}` : this.#readRecord(window, start, end, place);
      if (failure !== undefined) {
        const framed = window.subarray(start, at + visibleBytes);
        return this.#judge(failure, { framed, recordBytes: frame.recordBytes, segment });
      }
      at += wholeBytes;
      place.offset += wholeBytes;
    }
  }

  /**
   * Validates the record in `window[start, end)` and passes it to the visitor. If the record is invalid, returns a
   * description of the problem instead.
   */
  #readRecord(window: Uint8Array, start: number, end: number, place: RecordPlace): string | undefined {
    const fields = this.#fields;
    if (!readRecordFields(window, start, end, fields)) return "not a record";
    if (fields.type === recordTypes.crc) {
      if (this.#chained && fields.crc !== this.#crc) {
        throw corrupt(place, `checksum ${this.#crc} of the segment before`, `${fields.crc}`);
      }
      this.#crc = fields.crc;
      this.#chained = true;
      return undefined;
    }
    const crc = updateCrc32c(this.#crc, window, fields.dataStart, fields.dataEnd);
    if (crc !== fields.crc) return `checksum ${fields.crc}, computed ${crc}`;
    this.#crc = crc;
    this.#chained = true;
    this.#visit(fields.type, window.subarray(fields.dataStart, fields.dataEnd), place);
    return undefined;
  }

  /** Classifies an invalid record: returns the end of the segment if it is torn, and throws if it is corrupt. */
  #judge(failure: string, record: { framed: Uint8Array; recordBytes: number; segment: OpenSegment }): WindowStep {
    const { place, isLast, sizeBytes } = record.segment;
    const dataOffset = place.offset + frameHeaderBytes;
    const reachesBeyond = dataOffset + record.recordBytes > sizeBytes;
    const evidence = tornEvidence(record.framed, { fileOffset: dataOffset, recordBytes: record.recordBytes });
    const torn = isLast && (evidence === "zeros" || (reachesBeyond && evidence === "none"));
    if (!torn) throw corrupt(place, `a record of ${record.recordBytes} bytes with its checksum`, failure);
    return ended(place.offset, true);
  }
}

interface OpenSegment {
  readonly place: RecordPlace;
  readonly sizeBytes: number;
  readonly isLast: boolean;
}

type WindowStep =
  | { readonly end: SegmentEnd; readonly consumed?: undefined; readonly neededBytes?: undefined }
  | { readonly end?: undefined; readonly consumed: number; readonly neededBytes: number };

function ended(offset: number, torn = false): WindowStep {
  return { end: { offset, torn } };
}

/**
 * Returns a new read buffer that holds the unread rest of the previous buffer, followed by the next bytes of the file.
 */
async function readMore(
  file: ReadableFile,
  options: { kept: Uint8Array; place: RecordPlace; neededBytes: number; wantedBytes: number },
): Promise<Uint8Array<ArrayBuffer>> {
  const { kept, place, neededBytes } = options;
  const window = new Uint8Array(options.wantedBytes);
  window.set(kept);
  const count = await file.read(window.subarray(kept.byteLength), place.offset + kept.byteLength);
  const filled = kept.byteLength + count;
  if (filled < neededBytes) throw corrupt(place, `${neededBytes} bytes`, `${filled}: the file became shorter`);
  return window.subarray(0, filled);
}

function corrupt(place: RecordPlace, expected: string, found: string): WalCorruptionError {
  return new WalCorruptionError({ ...place, expected, found });
}
