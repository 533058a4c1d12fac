/**
 * Prepares the last segment for appending: everything after its last complete record is truncated and zeroed, because
 * readers take the first zero header as the end. A segment with a torn record is first copied to a `.broken` file. Only
 * unsynced data may be truncated: a WAL that ends before its sync mark is rejected, unless the caller accepts that.
 */
import { type Disk, DiskError, type DiskFile, type Logger } from "../../ports/index.ts";
import { frameHeaderBytes, readFrameHeader } from "./frame.ts";
import type { SegmentEnd } from "./record-reader.ts";
import type { Segment } from "./segment.ts";
import { readSyncMark, removeSyncMark, type SyncedEnd } from "./sync-mark.ts";
import { bytesToSectorEnd } from "./torn-record.ts";
import { ShortWalError, WalCorruptionError } from "./wal-errors.ts";
import { writeAt } from "./write-at.ts";
import { pageBytes, sizeAfterZeroing } from "./zeroed-space.ts";

const copyBytes = 1024 * 1024;

/** The state of a WAL after all its records were read, as input to `makeWritable`. */
export interface ReadLog {
  readonly dir: string;
  readonly metadata: Uint8Array;
  /** The last segment, and where its valid records end. */
  readonly tail: Segment;
  readonly end: SegmentEnd;
  readonly segmentSizeBytes: number;
  readonly acceptsLostEnd?: boolean | undefined;
  readonly acceptsShortWal?: boolean | undefined;
}

/**
 * Truncates the last segment after its last record and preallocates it again. If the space after that record is already
 * zeroed, as after a clean shutdown and most crashes, it is left as it is. Resolves, once the segment and its records
 * are durable, with the size of its file in bytes. Rejects with `WalCorruptionError` or
 * `ShortWalError`, and changes nothing, if synced records are missing and the caller does not accept that.
 */
export async function makeWritable(deps: { disk: Disk; log: Logger }, read: ReadLog): Promise<number> {
  const { disk, log } = deps;
  const { tail, dir, end, segmentSizeBytes } = read;
  const { file } = tail;
  const synced = await readSyncMark(disk, read);
  const loss = await findLoss(synced, read);
  const isAccepted = read.acceptsLostEnd === true || (read.acceptsShortWal === true && loss instanceof ShortWalError);
  if (loss !== undefined && !isAccepted) throw loss;
  if (end.torn || (loss !== undefined && read.acceptsLostEnd === true)) await keepBroken(deps, { file, dir });
  if (loss !== undefined) {
    log.warn("the end of the WAL is lost; continuing without it", { path: loss.file, offset: loss.offset });
    await removeSyncMark(disk, dir);
  } else if (end.torn) {
    log.warn("repaired a torn record at the end of the WAL", { path: file.path, offset: end.offset });
  }
  // Rewrite everything after the sync mark, so that it reaches the disk. After a failed fsync, Linux keeps the pages
  // readable but marks them clean, so another fsync alone would not write them. Without a mark, that may be any part of
  // the segment.
  const from = synced === undefined || synced.segment.sequence < tail.name.sequence ? 0 : synced.offset;
  await copy(file, file, { from, to: end.offset });

  if (end.torn || !(await isZeroBetween(file, end.offset, await file.sizeBytes()))) {
    await file.truncate(end.offset);
    await file.preallocate(sizeAfterZeroing(end.offset, segmentSizeBytes));
  }
  await file.sync();
  return file.sizeBytes();
}

type LogEnd = Pick<ReadLog, "dir" | "tail" | "end">;

/** Returns the error for a log that ends before its sync mark: a `ShortWalError` if it is merely an older copy. */
export async function findLoss(synced: SyncedEnd | undefined, read: LogEnd): Promise<WalCorruptionError | undefined> {
  const loss = synced && lossBefore(synced, read);
  if (loss === undefined) return undefined;

  return (await isEarlierState(read.tail.file, read.end)) ? new ShortWalError(loss) : new WalCorruptionError(loss);
}

/** Describes the synced records that the log lacks; undefined if it has all of them. */
function lossBefore({ segment, offset }: SyncedEnd, { dir, tail, end }: LogEnd) {
  const file = `${dir}/${segment.name}`;
  if (tail.name.sequence < segment.sequence) {
    return { file, offset: 0, expected: "a segment with synced records", found: "no such file" };
  }
  if (tail.name.sequence > segment.sequence || end.offset >= offset) return undefined;
  const found = end.torn ? "a damaged or truncated record" : "no more records";
  return { file, offset: end.offset, expected: `synced records up to offset ${offset}`, found };
}

/**
 * Returns whether the segment looks as it did at some earlier moment: records, perhaps the beginning of one more, and
 * then only unwritten space. Data behind a gap is damage. So is a file that is cut within a record, unless it ends
 * with a page: a backup tool copies a growing file only up to the size that it had when the copy began.
 */
async function isEarlierState(file: DiskFile, end: SegmentEnd): Promise<boolean> {
  const sizeBytes = await file.sizeBytes();
  if (!end.torn) return isZeroBetween(file, end.offset, sizeBytes);
  if (sizeBytes % pageBytes === 0 && (await endOfRecord(file, end.offset)) > sizeBytes) return true;

  for (let at = end.offset + bytesToSectorEnd(end.offset); at < sizeBytes; at += bytesToSectorEnd(at)) {
    const sector = new Uint8Array(bytesToSectorEnd(at));
    if (isZero(sector, await file.read(sector, at))) return isZeroBetween(file, at, sizeBytes);
  }
  return false;
}

/** Returns the offset at which the record at `offset` ends, according to its frame header. */
async function endOfRecord(file: DiskFile, offset: number): Promise<number> {
  const header = new Uint8Array(frameHeaderBytes);
  await file.read(header, offset);

  const { recordBytes = 0, paddingBytes = 0 } = readFrameHeader(header, 0) ?? {};
  return offset + frameHeaderBytes + recordBytes + paddingBytes;
}

/** Returns whether a range of the file is all zeros. Checking is faster than zeroing the range again. */
async function isZeroBetween(file: DiskFile, from: number, to: number): Promise<boolean> {
  const piece = new Uint8Array(copyBytes);
  for (let at = from; at < to; ) {
    const count = await file.read(piece, at);
    if (count === 0 || !isZero(piece, count)) return false;
    at += count;
  }
  return true;
}

function isZero(bytes: Uint8Array, count: number): boolean {
  const words = new Int32Array(bytes.buffer, 0, count >>> 2);
  const whole = words.length & ~3;
  let found = 0;
  // Unrolled by four, because startup scans up to 64 MB.
  for (let i = 0; i < whole; i += 4) found |= words[i]! | words[i + 1]! | words[i + 2]! | words[i + 3]!;
  for (let i = whole * 4; i < count; i++) found |= bytes[i]!;
  return found === 0;
}

/**
 * Copies the segment to a file with the suffix `.broken` for inspection. If the disk has no room for the copy, the
 * member still starts.
 */
async function keepBroken(
  { disk, log }: { disk: Disk; log: Logger },
  { file, dir }: { file: DiskFile; dir: string },
): Promise<void> {
  const path = `${file.path}.broken`;
  try {
    const broken = await disk.open(path, "create");
    try {
      await copy(file, broken, { from: 0, to: await file.sizeBytes() });
      await broken.sync();
    } finally {
      await broken.close();
    }
    await disk.syncDirectory(dir);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    log.warn("failed to keep a copy of the torn WAL segment", { path, error: error.message });
    await disk.remove(path);
  }
}

/** Copies a range of bytes to the same position in the target, which may be the source itself. */
async function copy(source: DiskFile, target: DiskFile, { from, to }: { from: number; to: number }): Promise<void> {
  for (let at = from; at < to; at += copyBytes) {
    const piece = new Uint8Array(Math.min(copyBytes, to - at));
    const count = await source.read(piece, at);
    await writeAt(target, at, [piece.subarray(0, count)]);
  }
}
