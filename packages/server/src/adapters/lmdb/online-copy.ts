/**
 * Defragments a store online: copies it into a new file with full pages while commits continue. A cursor moves through
 * the latest commit, bucket by bucket, so that no long read transaction keeps the old file from reusing pages. Keys
 * that a commit changes behind the cursor are recorded and copied again. The "key" bucket is copied last, because new
 * records are appended to it, and the cursor reaches them by itself.
 */

import { SortedBytesMap } from "../../lib/sorted-bytes-map.ts";
import { type Bucket, buckets } from "../../ports/index.ts";
import { BackendOverlay, type Layer } from "../../storage/backend/index.ts";
import { sleep } from "../os/real-timers.ts";
import { assertSpace, type Environment } from "./environment.ts";
import { allBuckets } from "./record-format.ts";
import type { RecordReader } from "./record-reader.ts";
import { writeLayer } from "./write-layer.ts";
import { buildStoreFile, StoreFileBuilder } from "./write-store-file.ts";

const firstKey: Uint8Array = new Uint8Array(0);
const copyOrder = [...allBuckets.filter((bucket) => bucket !== buckets.key), buckets.key];
const slice = { limit: 500, bytesMax: 256 * 1024 } as const;
/** Working time after which the copy pauses for equally long, so that it uses at most half of the event loop's time. */
const workMsMax = 3;
/** Approximate size of each transaction that copies changed keys. */
const batchBytes = 1024 * 1024;
/**
 * Thresholds for the last round, which follows `catchUp` and blocks commits. It starts when at most `keys` keys are
 * left to copy, or once `after` rounds have run.
 */
const lastRound = { keys: 1000, after: 8 } as const;
/**
 * Lower and upper bounds of the extra disk space that the copy leaves free, because a commit that finds the disk full
 * stops the member. The amount grows with the size of the copy.
 */
const headroom = { bytesMin: 8 * 1024 * 1024, bytesMax: 80 * 1024 * 1024 } as const;

/** The store that an online copy reads from. */
export interface CopySource {
  /** Reads the latest commit of the store. */
  readonly reader: RecordReader;
  readonly compresses: boolean;
  /** Aborts the copy, which then rejects with the signal's reason. */
  readonly signal: AbortSignal;
}

/** Copies a store that is in use. Call `writeFile`, then `catchUp`, and finally `copyChanges` with commits blocked. */
export class OnlineCopy {
  readonly #source: CopySource;
  /**
   * Map from each bucket that the copy has reached to the next key to copy. The value is undefined once the bucket is
   * finished.
   */
  readonly #cursors = new Map<Bucket, Uint8Array | undefined>();
  #changed = new Map<Bucket, SortedBytesMap<true>>();
  #headroomBytes: number = headroom.bytesMin;

  constructor(source: CopySource) {
    this.#source = source;
  }

  /**
   * Records which of the already copied keys were changed by a commit, whose writes are in `layer`. Call it after each
   * commit.
   */
  committed(layer: Layer): void {
    for (const [bucket, end] of this.#cursors) {
      const keys = this.#changed.get(bucket) ?? new SortedBytesMap();
      this.#changed.set(bucket, keys);
      layer.get(bucket)?.scan({ start: firstKey, end }, (key) => {
        keys.set(key, true);
        return true;
      });
    }
  }

  /** Writes the data file into an empty directory; the caller syncs it. */
  writeFile(directory: string): Promise<void> {
    const { reader, signal } = this.#source;
    const builder = new StoreFileBuilder();
    const left = [...copyOrder];
    let workedMs = 0;
    return buildStoreFile(directory, builder, async () => {
      if (workedMs >= workMsMax) {
        await sleep(workedMs);
        workedMs = 0;
      }
      if (workedMs === 0) {
        this.#headroomBytes = Math.min(headroom.bytesMax, headroom.bytesMin + builder.pages.sizeBytes);
        await assertSpace(directory, { bytes: this.#headroomBytes, operation: "defragment" });
      }
      signal.throwIfAborted();
      const startedMs = performance.now();
      const bucket = left[0]!;
      const range = { ...slice, start: this.#cursors.get(bucket) ?? firstKey };
      const next = reader.scanStored(bucket, range, (key, record) => builder.addStored(bucket, key, record));
      this.#cursors.set(bucket, next);
      if (next === undefined) left.shift();
      workedMs += performance.now() - startedMs;
      return left.length > 0;
    });
  }

  /** Copies changed keys in rounds, until few are left. */
  async catchUp(target: Environment): Promise<void> {
    const changedKeys = () => [...this.#changed.values()].reduce((sum, keys) => sum + keys.size, 0);
    for (let round = 0; round < lastRound.after && changedKeys() > lastRound.keys; round++) {
      await this.copyChanges(target);
    }
  }

  /** Copies the keys that have changed so far. */
  async copyChanges(target: Environment): Promise<void> {
    const { reader, compresses, signal } = this.#source;
    const changed = this.#changed;
    this.#changed = new Map();
    const batch = new BackendOverlay();
    const write = async () => {
      await assertSpace(target.file, { bytes: 2 * batch.stagedBytes + this.#headroomBytes, operation: "defragment" });
      await writeLayer(target, batch.freeze(), { compresses });
      batch.release();
      signal.throwIfAborted();
    };
    for (const [bucket, keys] of changed) {
      for (let start: Uint8Array | undefined = firstKey; start !== undefined; ) {
        const range = { start };
        start = undefined;
        keys.scan(range, (key) => {
          if (batch.stagedBytes >= batchBytes) start = key;
          else batch.stage(bucket, key, reader.get(bucket, key) ?? null);
          return start === undefined;
        });
        if (batch.stagedBytes >= batchBytes) await write();
      }
    }
    await write();
  }
}
