/**
 * Encodes framed, checksummed records consecutively into one reused buffer. An entry's data is copied once, and no
 * object is allocated for it.
 *
 *     frame header | 0x08 type | 0x10 crc | 0x1a size data | padding
 *
 * `crc` is a rolling checksum over the data of all records up to and including this one, across segments. Source:
 * etcd's walpb.Record and raftpb messages.
 */
import { raftpb, sizeOfVarint32, walpb, writeVarint32 } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { updateCrc32c } from "./crc32c.ts";
import {
  frameHeaderBytes,
  paddingOf,
  type RecordType,
  recordBytesMax,
  recordTypes,
  writeFrameHeader,
} from "./frame.ts";

const bufferBytes = 64 * 1024;
/** Maximum size of a buffer that is reused. A larger one is released by `clear`. */
const bufferBytesKept = 8 * 1024 * 1024;
/**
 * Maximum size in bytes of the checksum field (tag and varint), which is also its most common size. This many bytes are
 * reserved for it before the data.
 */
const crcFieldBytes = 6;
const typeFieldBytes = 2;
/** Maximum total size of the frame header, the fields before the data, and the padding. */
const overheadBytesMax = frameHeaderBytes + typeFieldBytes + crcFieldBytes + 6 + 7;

/** A buffer of encoded records, and the rolling checksum after the last one. */
export class RecordEncoder {
  #buffer = new Uint8Array(bufferBytes);
  #length = 0;
  /** Checksum of all data so far; set it to continue an existing log. */
  crc: number;

  constructor(crc: number) {
    this.crc = crc;
  }

  /** Number of bytes encoded and not yet cleared. */
  get length(): number {
    return this.#length;
  }

  /** Returns the records encoded since `clear`, as a view that the next record may invalidate. */
  bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#length);
  }

  /** Empties the buffer but keeps the rolling checksum. */
  clear(): void {
    this.#length = 0;
    if (this.#buffer.length > bufferBytesKept) this.#buffer = new Uint8Array(bufferBytes);
  }

  entry(entry: raftpb.Entry): void {
    const size = raftpb.Entry.sizeOf(entry);
    const at = this.#begin(size);
    raftpb.Entry.encodeInto(entry, this.#buffer, at);
    this.#end(recordTypes.entry, at, size);
  }

  hardState(state: raftpb.HardState): void {
    const size = raftpb.HardState.sizeOf(state);
    const at = this.#begin(size);
    raftpb.HardState.encodeInto(state, this.#buffer, at);
    this.#end(recordTypes.state, at, size);
  }

  snapshot(snapshot: walpb.Snapshot): void {
    const size = walpb.Snapshot.sizeOf(snapshot);
    const at = this.#begin(size);
    walpb.Snapshot.encodeInto(snapshot, this.#buffer, at);
    this.#end(recordTypes.snapshot, at, size);
  }

  metadata(metadata: Uint8Array): void {
    const at = this.#begin(metadata.length);
    this.#buffer.set(metadata, at);
    this.#end(recordTypes.metadata, at, metadata.length);
  }

  /** Encodes the first record of a segment, which has the rolling checksum and no data. */
  chainedCrc(): void {
    this.#end(recordTypes.crc, this.#begin(0), 0);
  }

  /**
   * Reserves space for a record and returns the offset of its data, assuming that the checksum's varint has its maximum
   * length.
   */
  #begin(dataBytes: number): number {
    assert(dataBytes <= recordBytesMax, "a record is larger than any reader accepts");
    const start = this.#length;
    if (start + dataBytes + overheadBytesMax > this.#buffer.length) this.#grow(dataBytes);
    const sizeField = dataBytes === 0 ? 0 : 1 + sizeOfVarint32(dataBytes);
    return start + frameHeaderBytes + typeFieldBytes + crcFieldBytes + sizeField;
  }

  /** Completes the record whose data is at `dataAt`: writes its fields backward, then the frame header and padding. */
  #end(type: RecordType, dataAt: number, dataBytes: number): void {
    const buffer = this.#buffer;
    const dataEnd = dataAt + dataBytes;
    this.crc = updateCrc32c(this.crc, buffer, dataAt, dataEnd);
    let at = dataAt;
    if (dataBytes > 0) {
      at = writeVarint32(buffer, at, dataBytes);
      buffer[--at] = 0x1a;
    }
    at = writeVarint32(buffer, at, this.crc);
    buffer[--at] = 0x10;
    buffer[--at] = type;
    buffer[--at] = 0x08;
    const start = this.#length + frameHeaderBytes;
    if (at !== start) buffer.copyWithin(start, at, dataEnd);
    const recordBytes = dataEnd - at;
    writeFrameHeader(buffer, this.#length, recordBytes);
    let end = start + recordBytes;
    for (let padding = paddingOf(recordBytes); padding > 0; padding--) buffer[end++] = 0;
    this.#length = end;
  }

  #grow(dataBytes: number): void {
    const needed = this.#length + dataBytes + overheadBytesMax;
    const grown = new Uint8Array(Math.max(needed, 2 * this.#buffer.length));
    grown.set(this.bytes());
    this.#buffer = grown;
  }
}
