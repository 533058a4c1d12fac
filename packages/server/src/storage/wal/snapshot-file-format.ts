/**
 * The format of a `.snap` file: a snappb.Snapshot that holds an encoded raftpb.Snapshot and its checksum.
 *
 *   08 checksum | 12 length | 0a length data… | 12 length metadata
 *
 * Reading and writing both stream the data, which in etcd is the whole v2 tree. The lengths and the checksum precede
 * the content they describe, so the writer reserves space and fills it in afterwards, as varints zero-padded to five
 * bytes. Every protobuf reader accepts those.
 */
import { DecodeError, raftpb } from "@etcd-ts/proto";
import type { DiskFile } from "../../ports/index.ts";
import { updateCrc32c } from "./crc32c.ts";
import { writeAt } from "./write-at.ts";

/** The metadata of a snapshot file and the location of its data. */
export interface SnapshotFileContent {
  readonly metadata: raftpb.SnapshotMetadata;
  /** Start and end offsets of the data in the file. */
  readonly dataStart: number;
  readonly dataEnd: number;
}

const varintBytes = 5;
/** Size of the outer message's checksum field and length prefix, which precede the inner message. */
const outerHead = 2 * (1 + varintBytes);
const innerHead = 1 + varintBytes;
const chunkBytes = 1024 * 1024;
const tags = { crc: 0x08, snapshot: 0x12, data: 0x0a, metadata: 0x12 } as const;

/** Writes a snapshot into an empty file, without syncing. Errors thrown by `data` propagate. */
export async function writeSnapshotFile(
  file: DiskFile,
  metadata: raftpb.SnapshotMetadata,
  data: AsyncIterable<Uint8Array>,
): Promise<void> {
  let end = outerHead + innerHead;
  for await (const piece of data) {
    await writeAt(file, end, [piece]);
    end += piece.length;
  }
  const dataBytes = end - outerHead - innerHead;
  const encoded = raftpb.SnapshotMetadata.encode(metadata);
  const tail = [Uint8Array.of(tags.metadata), paddedVarint(encoded.length), encoded];
  await writeAt(file, end, tail);
  end += 1 + varintBytes + encoded.length;
  await writeAt(file, outerHead, [Uint8Array.of(tags.data), paddedVarint(dataBytes)]);
  const crc = await crcOf(file, outerHead, end);
  const head = [tags.crc, ...paddedVarint(crc), tags.snapshot, ...paddedVarint(end - outerHead)];
  await writeAt(file, 0, [Uint8Array.from(head)]);
}

/**
 * Validates a snapshot file. Returns its metadata and the location of its data, or a string that says why the file is
 * invalid.
 */
export async function checkSnapshotFile(file: DiskFile): Promise<SnapshotFileContent | string> {
  const endBytes = await file.sizeBytes();
  const scan = new FieldScan(file);
  try {
    const stored = await scan.varint(tags.crc);
    const length = await scan.varint(tags.snapshot);
    if (stored === 0 || length === 0) return "empty snapshot";
    const start = scan.position;
    if (start + length !== endBytes) return `${endBytes} bytes, expected ${start + length}`;
    const computed = await crcOf(file, start, endBytes);
    if (computed !== stored >>> 0) return `checksum ${stored}, computed ${computed}`;
    return await readSnapshot(scan, endBytes);
  } catch (error) {
    if (error instanceof DecodeError || error instanceof RangeError) return error.message;
    throw error;
  }
}

/** Reads the range `[start, end)` of a file; throws `RangeError` on a short read. */
export async function readPart(file: DiskFile, start: number, end: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(end - start);
  const size = await file.read(bytes, start);
  if (size !== bytes.length) throw new RangeError(`ended at ${start + size}, expected ${end} bytes`);
  return bytes;
}

async function readSnapshot(scan: FieldScan, endBytes: number): Promise<SnapshotFileContent | string> {
  let dataStart = 0;
  let dataEnd = 0;
  let metadata: raftpb.SnapshotMetadata | undefined;
  while (scan.position < endBytes) {
    const { tag, start, end } = await scan.bytes(endBytes);
    if (tag === tags.data) [dataStart, dataEnd] = [start, end];
    else if (tag === tags.metadata) metadata = raftpb.SnapshotMetadata.decode(await readPart(scan.file, start, end));
    else return `field ${tag >> 3}, which no snapshot has`;
  }
  return metadata === undefined ? "no metadata" : { metadata, dataStart, dataEnd };
}

/** Scans protobuf fields in a file sequentially, without reading length-delimited values. */
class FieldScan {
  readonly file: DiskFile;
  position = 0;

  constructor(file: DiskFile) {
    this.file = file;
  }

  /** Reads a varint field, which must have this tag. */
  async varint(tag: number): Promise<number> {
    const found = await this.#varint();
    if (found !== tag) throw new RangeError(`tag ${found}, expected ${tag}`);
    return this.#varint();
  }

  /** Skips a length-delimited field and returns its tag and location. */
  async bytes(endBytes: number): Promise<{ tag: number; start: number; end: number }> {
    const tag = await this.#varint();
    const length = await this.#varint();
    const start = this.position;
    const end = start + length;
    if ((tag & 7) !== 2 || end > endBytes) throw new RangeError(`tag ${tag}, length ${length} at ${start}`);
    this.position = end;
    return { tag, start, end };
  }

  async #varint(): Promise<number> {
    const bytes = new Uint8Array(varintBytes);
    const size = await this.file.read(bytes, this.position);
    let value = 0;
    for (let i = 0; i < size; i++) {
      value += (bytes[i]! & 0x7f) * 2 ** (7 * i);
      if (bytes[i]! >= 0x80) continue;
      this.position += i + 1;
      return value;
    }
    throw new RangeError(size < varintBytes ? "ended in a number" : "a number that is too long");
  }
}

async function crcOf(file: DiskFile, start: number, end: number): Promise<number> {
  let crc = 0;
  for (let at = start; at < end; at += chunkBytes) {
    const chunk = await readPart(file, at, Math.min(end, at + chunkBytes));
    crc = updateCrc32c(crc, chunk, 0, chunk.length);
  }
  return crc;
}

function paddedVarint(value: number): Uint8Array {
  const bytes = new Uint8Array(varintBytes);
  for (let i = 0, rest = value; i < varintBytes; i++, rest = Math.floor(rest / 128))
    bytes[i] = (rest % 128) | (i === varintBytes - 1 ? 0 : 0x80);
  return bytes;
}
