/**
 * Prepares the next segment while the current one fills. The file is created, locked, preallocated and synced under a
 * temporary name, alternating between `0.tmp` and `1.tmp` as in etcd; a leftover from an earlier process is
 * overwritten. The caller must rename a file before its temporary name is reused. At most one spare file exists.
 */
import { required } from "../../lib/assert.ts";
import { waitMs } from "../../lib/wait.ts";
import { type Clock, type Disk, DiskError, type DiskFile, diskErrorCodes } from "../../ports/index.ts";
import type { Segment } from "./segment.ts";
import { formatSegmentName } from "./segment-name.ts";

/** Maximum attempts, and the delay between them, for a directory fsync that fails for lack of file descriptors. */
const syncTriesMax = 200;
const syncPauseMs = 50;

/** A preallocated segment file and its temporary path. */
export interface SpareSegment {
  readonly file: DiskFile;
  readonly path: string;
}

/** Creates and preallocates the next segment file of a WAL in the background. */
export class SegmentSupply {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #dir: string;
  readonly #sizeBytes: number;
  #count = 0;
  #next: Promise<SpareSegment> | undefined;

  /** `sizeBytes` is the number of zeros that a new file starts with. */
  constructor({ disk, clock }: { disk: Disk; clock: Clock }, options: { dir: string; sizeBytes: number }) {
    this.#disk = disk;
    this.#clock = clock;
    this.#dir = options.dir;
    this.#sizeBytes = options.sizeBytes;
  }

  /** Starts preparing the next segment file, unless one is ready or being prepared. A failure is reported by `take`. */
  prepare(): void {
    if (this.#next !== undefined) return;
    this.#next = this.#make();
    this.#next.catch(() => {});
  }

  /**
   * Returns the preallocated segment file, which the caller then owns. Rejects with `DiskError` if the preparation
   * failed, and the next call tries again.
   */
  async take(): Promise<SpareSegment> {
    this.prepare();
    const next = required(this.#next, "a segment is being prepared");
    this.#next = undefined;
    return await next;
  }

  /** Durably renames a prepared file to its segment name. */
  async publish(spare: SpareSegment, next: { sequence: number; firstIndex: number }): Promise<Segment> {
    const name = formatSegmentName(next.sequence, next.firstIndex);
    await this.#disk.rename(spare.path, `${this.#dir}/${name}`);
    for (let tries = 1; ; tries++) {
      try {
        await this.#disk.syncDirectory(this.#dir);
        return { file: spare.file, name: { name, ...next } };
      } catch (error) {
        // Retry only if the directory could not be opened. A failed fsync must not be retried.
        const isOutOfDescriptors = error instanceof DiskError && error.code === diskErrorCodes.noDescriptors;
        if (!isOutOfDescriptors || tries === syncTriesMax) throw error;
        await waitMs(this.#clock, syncPauseMs);
      }
    }
  }

  /** Closes and removes the spare file, if there is one. */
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
      file = await createSegmentFile(this.#disk, path, this.#sizeBytes);
      await file.sync();
      this.#count++;
      return { file, path };
    } catch (error) {
      await file?.close().catch(() => {});
      // Remove the partial file, because on a full disk it would take space that the WAL and the backend need.
      await this.#disk.remove(path).catch(() => {});
      throw error;
    }
  }
}

/** Creates a locked, zero-filled file. Nothing is synced yet. */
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

/** Locks a segment, or throws `ELOCKED` if another process is writing this WAL. */
export function lockSegment(file: DiskFile): void {
  if (!file.tryLock()) throw new DiskError(diskErrorCodes.locked, { operation: "lock", path: file.path });
}
