/**
 * The sync mark: a small file beside the segments that records how far the log has been synced. A log that lost its end
 * looks like one whose last write was interrupted; the mark tells them apart, because an interrupted write was never
 * synced.
 *
 * Invariant: the mark is written after the sync that it reports, so it may lag behind the log but is never ahead of it.
 * It therefore needs no sync of its own, and one that is missing or unreadable only means that nothing is known.
 *
 *     0          8             16        24         28
 *     │ sequence │ first index │ offset  │ CRC-32C  │   little endian; the checksum starts with the log's metadata
 */
import type { Clock, Disk, DiskFile, Logger } from "../../ports/index.ts";
import { updateCrc32c } from "./crc32c.ts";
import { formatSegmentName, type SegmentName } from "./segment-name.ts";

/**
 * The name of the sync mark's file. It ends in `.tmp`, because etcd warns about other unknown files in the WAL
 * directory.
 */
const fileName = "synced.tmp";
const checkedBytes = 24;
const markBytes = 28;
/** Minimum interval between two writes of the sync mark, so that a busy WAL does not add a write to every fsync. */
const intervalMs = 10;
/** The delay before retrying after the mark's file could not be created. */
const retryMs = 1000;

/** A position in the log: everything before it is durable. */
export interface SyncedEnd {
  readonly segment: SegmentName;
  readonly offset: number;
}

/**
 * The directory and metadata of a WAL. The metadata seeds the checksum of the sync mark, so that a mark written for
 * another WAL is ignored.
 */
export interface MarkedLog {
  readonly dir: string;
  readonly metadata: Uint8Array;
}

/**
 * Reads a WAL's sync mark, and returns the position up to which the WAL was synced. Returns undefined if there is no
 * valid mark.
 */
export async function readSyncMark(disk: Disk, { dir, metadata }: MarkedLog): Promise<SyncedEnd | undefined> {
  const path = `${dir}/${fileName}`;
  if ((await disk.stat(path)) === undefined) return undefined;
  const bytes = new Uint8Array(markBytes);
  const file = await disk.open(path, "read");
  const count = await file.read(bytes, 0).finally(() => file.close());
  const view = new DataView(bytes.buffer);
  if (count < markBytes || view.getUint32(checkedBytes, true) !== checksumOf(bytes, metadata)) return undefined;
  const numberAt = (at: number) => Number(view.getBigUint64(at, true));
  const sequence = numberAt(0);
  const firstIndex = numberAt(8);
  return { segment: { name: formatSegmentName(sequence, firstIndex), sequence, firstIndex }, offset: numberAt(16) };
}

/** Removes the sync mark durably, if there is one. Call it before continuing a log from an earlier position. */
export async function removeSyncMark(disk: Disk, dir: string): Promise<void> {
  if ((await disk.stat(`${dir}/${fileName}`)) === undefined) return;
  await disk.remove(`${dir}/${fileName}`);
  await disk.syncDirectory(dir);
}

/**
 * Keeps the sync mark of an open WAL up to date. I/O errors only log a warning, because the WAL works without the mark.
 */
export class SyncMark {
  readonly #deps: { readonly disk: Disk; readonly clock: Clock; readonly log: Logger };
  readonly #log: MarkedLog;
  /** The mark's file. It is opened at the first fsync, so that merely reading a log leaves its directory unchanged. */
  #file: DiskFile | undefined;
  #opening: Promise<void> | undefined;
  /** The latest synced position, until it is written to the file. */
  #unwritten: SyncedEnd | undefined;
  #dueMs = Number.NEGATIVE_INFINITY;
  #hasWarned = false;

  constructor(deps: { disk: Disk; clock: Clock; log: Logger }, log: MarkedLog) {
    this.#deps = deps;
    this.#log = log;
  }

  /** Records that the log is durable up to `end`. `flush` writes that position to the file. */
  advance(end: SyncedEnd): void {
    this.#unwritten = end;
  }

  /** Writes the latest position, at most once per `intervalMs`. */
  flush(): void {
    const nowMs = this.#deps.clock.nowMs();
    if (this.#unwritten === undefined || nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + intervalMs;
    if (this.#file === undefined) this.#opening ??= this.#open();
    else this.#write(this.#file);
  }

  /** Writes the latest position and closes the file. */
  async close(): Promise<void> {
    await this.#opening;
    if (this.#file === undefined) return;
    this.#write(this.#file);
    await this.#file.close().catch((error: Error) => this.#warn(error));
  }

  async #open(): Promise<void> {
    const { disk, clock } = this.#deps;
    try {
      this.#file = await disk.open(`${this.#log.dir}/${fileName}`, "create");
      this.#write(this.#file);
    } catch (error) {
      this.#warn(error as Error);
      this.#dueMs = clock.nowMs() + retryMs;
    }
    this.#opening = undefined;
  }

  #write(file: DiskFile): void {
    if (this.#unwritten === undefined) return;
    const { segment, offset } = this.#unwritten;
    const bytes = new Uint8Array(markBytes);
    const view = new DataView(bytes.buffer);
    view.setBigUint64(0, BigInt(segment.sequence), true);
    view.setBigUint64(8, BigInt(segment.firstIndex), true);
    view.setBigUint64(16, BigInt(offset), true);
    view.setUint32(checkedBytes, checksumOf(bytes, this.#log.metadata), true);
    try {
      file.writeNow([bytes], 0);
      this.#unwritten = undefined;
    } catch (error) {
      this.#warn(error as Error);
    }
  }

  #warn(error: Error): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#deps.log.warn("failed to write the WAL's sync mark; retrying with later syncs", { error: error.message });
  }
}

function checksumOf(bytes: Uint8Array, metadata: Uint8Array): number {
  return updateCrc32c(updateCrc32c(0, metadata, 0, metadata.length), bytes, 0, checkedBytes);
}
