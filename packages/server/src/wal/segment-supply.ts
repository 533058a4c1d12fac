/**
 * Makes the next segment's file while the current one fills: created, locked, preallocated and synced under a
 * temporary name, `0.tmp` and `1.tmp` by turns as etcd has it. A leftover of an earlier process is overwritten.
 * Whoever takes a file renames it before taking the next but one. At most one file waits.
 *
 * A file that is taken before it is whole stays as short as it is, and grows with its records: the log stands still until it has the file,
 * and the zeros of a whole segment can take longer than an election timeout.
 */
import { waitMs } from "../lib/wait.ts";
import { type Clock, type Disk, DiskError, type DiskFile, diskErrorCodes } from "../ports/index.ts";
import type { Segment } from "./segment.ts";
import { formatSegmentName } from "./segment-name.ts";

/** Room that is made at a time, and so the most that anybody waits for. */
const stepBytes = 4 * 1024 * 1024;

/** Free space that a spare file leaves to the store; it stays shorter instead. */
const reserveBytes = 32 * 1024 * 1024;
/** How often, and at what intervals, a directory sync is tried while no file descriptor is free. */
const syncTriesMax = 200;
const syncPauseMs = 50;

/** A prepared file and the name it has for now. */
export interface SpareSegment {
  readonly file: DiskFile;
  readonly path: string;
}

/** Prepares segments in one directory. */
export class SegmentSupply {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #dir: string;
  readonly #sizeBytes: number;
  #count = 0;
  /** The file that is being made was taken. */
  #isAwaited = false;
  #next: Promise<SpareSegment> | undefined;
  /** The preparation that ended last, well or not. */
  #ended: Promise<SpareSegment> | undefined;

  constructor({ disk, clock }: { disk: Disk; clock: Clock }, options: { dir: string; sizeBytes: number }) {
    this.#disk = disk;
    this.#clock = clock;
    this.#dir = options.dir;
    this.#sizeBytes = options.sizeBytes;
  }

  /** Begins to prepare a file unless one waits; a failure shows when it is taken. */
  prepare(): void {
    if (this.#next !== undefined) return;
    this.#isAwaited = false;
    const next = this.#make();
    this.#next = next;
    const end = () => {
      this.#ended = next;
    };
    next.then(end, end);
  }

  /** Whether `take` can be answered at once, with a file or a failure. */
  get isReady(): boolean {
    return this.#next !== undefined && this.#next === this.#ended;
  }

  /** The prepared file, now the caller's. Rejects with `DiskError`; the next call then tries anew. */
  async take(): Promise<SpareSegment> {
    this.prepare();
    this.#isAwaited = true;
    const next = this.#next;
    this.#next = undefined;
    return (await next)!;
  }

  /** Gives a prepared file its place in the log, durably. */
  async publish(spare: SpareSegment, next: { sequence: number; firstIndex: number }): Promise<Segment> {
    const name = formatSegmentName(next.sequence, next.firstIndex);
    await this.#disk.rename(spare.path, `${this.#dir}/${name}`);
    for (let tries = 1; ; tries++) {
      try {
        await this.#disk.syncDirectory(this.#dir);
        return { file: spare.file, name: { name, ...next } };
      } catch (error) {
        // The directory could not even be opened. A sync that failed must not be repeated.
        const isOutOfDescriptors = error instanceof DiskError && error.code === diskErrorCodes.noDescriptors;
        if (!isOutOfDescriptors || tries === syncTriesMax) throw error;
        await waitMs(this.#clock, syncPauseMs);
      }
    }
  }

  /** Removes the file that waits. */
  async close(): Promise<void> {
    const spare = await this.#next?.catch(() => undefined);
    this.#next = undefined;
    if (spare === undefined) return;
    await spare.file.close();
    await this.#disk.remove(spare.path);
  }

  async #make(): Promise<SpareSegment> {
    const path = `${this.#dir}/${this.#count % 2}.tmp`;
    let file: DiskFile | undefined;
    try {
      file = await createSegmentFile(this.#disk, path, Math.min(stepBytes, this.#sizeBytes));
      for (let madeBytes = stepBytes; madeBytes < this.#sizeBytes && !this.#isAwaited; madeBytes += stepBytes) {
        if ((await this.#disk.freeBytes(this.#dir)) < reserveBytes + stepBytes) break;
        await file.preallocate(Math.min(madeBytes + stepBytes, this.#sizeBytes));
      }
      await file.sync();
      this.#count++;
      return { file, path };
    } catch (error) {
      await file?.close().catch(() => {});
      // On a full disk what was made of it takes the space that the log and the store still need.
      await this.#disk.remove(path).catch(() => {});
      throw error;
    }
  }
}

/** Returns a new, locked file of zeros; nothing of it is durable yet. */
export async function createSegmentFile(disk: Disk, path: string, sizeBytes: number): Promise<DiskFile> {
  const file = await disk.open(path, "create");
  try {
    lockSegment(file);
    await file.preallocate(sizeBytes);
    return file;
  } catch (error) {
    await file.close().catch(() => {});
    throw error;
  }
}

/** Takes the lock of a segment or throws `ELOCKED`: another process writes this log. */
export function lockSegment(file: DiskFile): void {
  if (!file.tryLock()) throw new DiskError(diskErrorCodes.locked, { operation: "lock", path: file.path });
}
