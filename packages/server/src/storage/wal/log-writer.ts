/**
 * Group commit: batches appended during an fsync are written together after it, up to `groupBytes`, with one write and
 * one fsync. Batches are acknowledged in the order in which they were appended.
 *
 *     append ─▶ queue ─▶ encoder ─▶ write ─▶ sync ─▶ acknowledge ─▶ (cut, or zero more space) ─▶ next group
 *
 * A batch without `mustSync` needs no fsync to be acknowledged. It reaches the disk with the next synced batch, or is
 * written earlier if it sets `mustWrite` or the buffer fills. A failed write or fsync is permanent: the disk contents
 * are unknown, and a successful retry proves nothing, because Linux reports the error once and drops the dirty pages.
 * Failing to create a new segment is not fatal: the current one keeps growing, and the cut is retried later.
 */

import type { raftpb, walpb } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { ended } from "../../lib/ended.ts";
import {
  type Clock,
  type Disk,
  type DiskError,
  type DiskFile,
  diskErrorCodes,
  type Logger,
} from "../../ports/index.ts";
import { AppendOrder } from "./append-order.ts";
import { RecentSyncs } from "./recent-syncs.ts";
import { RecordEncoder } from "./record-encoder.ts";
import { encodeSegmentHead, type Segment } from "./segment.ts";
import { SegmentSupply, type SpareSegment } from "./segment-supply.ts";
import { SyncMark } from "./sync-mark.ts";
import { WalFailedError } from "./wal-errors.ts";
import type { WalMetrics } from "./wal-metrics.ts";
import { writeAt } from "./write-at.ts";
import { ZeroedSpace, zeroingStepOf } from "./zeroed-space.ts";

/** Size in bytes at which a group commit takes no more batches. The batch that exceeds this size is still included. */
const groupBytes = 4 * 1024 * 1024;
/** Maximum total size in bytes of the records that stay buffered in memory, unwritten, because they need no fsync. */
const unwrittenBytesMax = 64 * 1024;
/** Maximum size in bytes of a write that runs synchronously on the event loop. Larger writes run in the thread pool. */
const directWriteBytesMax = 512 * 1024;
/** Maximum number of queued batches. Exceeding it means that the caller ignores acknowledgements. */
const queueMax = 65_536;
/** The fsync latency above which a warning is logged, as in etcd. */
const slowSyncMs = 1000;

/** Entries and hard state that raft makes durable together. */
export interface WalBatch {
  readonly hardState?: raftpb.HardState | undefined;
  /**
   * Consecutive entries to append. The first entry's index must not exceed the WAL's last index plus one. A lower index
   * overwrites the entries from that index on.
   */
  readonly entries: readonly raftpb.Entry[];
  /** Whether to acknowledge only after fsync. False if only the commit index changed. */
  readonly mustSync: boolean;
  /** Whether to write to the page cache now even without fsync, so that the batch survives a process crash. */
  readonly mustWrite?: boolean | undefined;
}

/** A queued batch or snapshot record, with its completion callback. */
interface QueuedBatch extends WalBatch {
  readonly snapshot?: walpb.Snapshot | undefined;
  readonly done: (error?: Error) => void;
}

/** Dependencies of the writer: disk, clock, logger and metrics. */
export interface LogWriterDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: WalMetrics;
}

/** The state of the WAL when writing begins, and its settings. */
export interface LogWriterState {
  readonly dir: string;
  readonly metadata: Uint8Array;
  readonly segmentSizeBytes: number;
  /** The open segments, oldest first. The writer takes ownership of them, and appends to the last one. */
  readonly segments: Segment[];
  /** End offset of the records in the last segment. */
  readonly offset: number;
  /** Size of the last segment's file, which has only zeros after `offset`. */
  readonly fileBytes: number;
  readonly crc: number;
  readonly hardState: raftpb.HardState;
  readonly lastIndex: number;
}

/** Batches that share one write and one fsync. Their records are in the encoder. */
interface Group {
  readonly batches: readonly QueuedBatch[];
  readonly mustSync: boolean;
  readonly mustWrite: boolean;
  readonly bytes: number;
}

/** Appends to a WAL. The subclass `Wal` creates and opens WALs, and removes obsolete segments. */
export class LogWriter {
  /** The latencies of the most recent fsyncs. */
  readonly recentSyncs = new RecentSyncs();
  readonly #deps: LogWriterDeps;
  readonly #state: LogWriterState;
  readonly #encoder: RecordEncoder;
  readonly #supply: SegmentSupply;
  readonly #zeroed: ZeroedSpace;
  readonly #mark: SyncMark;
  readonly #order = new AppendOrder();
  /** The open segments, oldest first. The last one is being written. */
  protected readonly segments: Segment[];
  /** Whether the WAL is closed to further appends. */
  protected isClosed = false;
  #tail: Segment;
  /** Offset of the next group in the tail segment. Everything before it is written, but not necessarily synced. */
  #offset: number;
  /** Whether the tail segment has written but unsynced bytes. */
  #unsynced = false;
  /** Size in bytes at which the WAL switches to a new segment. It is raised when a switch has to be postponed. */
  #cutAtBytes: number;
  #hardState: raftpb.HardState;
  #lastIndex: number;
  readonly #queue: QueuedBatch[] = [];
  /** Whether a group commit or a pause is in progress. When it completes, the queue is drained. */
  #busy = false;
  /** Whether appends wait for a switch to a new segment, or for zeroing. */
  #isPaused = false;
  #failure: WalFailedError | undefined;
  #idleWaiters: (() => void)[] = [];

  constructor(deps: LogWriterDeps, state: LogWriterState) {
    this.#deps = deps;
    this.#state = state;
    this.#encoder = new RecordEncoder(state.crc);
    this.#supply = new SegmentSupply(deps, { dir: state.dir, sizeBytes: zeroingStepOf(state.segmentSizeBytes) });
    this.#zeroed = new ZeroedSpace({ segmentSizeBytes: state.segmentSizeBytes, endBytes: state.fileBytes });
    this.#mark = new SyncMark(deps, state);

    const tail = state.segments.at(-1);
    assert(tail !== undefined, "an open WAL has at least one segment");
    this.segments = state.segments;
    this.#tail = tail;
    this.#offset = state.offset;
    this.#cutAtBytes = state.segmentSizeBytes;
    this.#hardState = state.hardState;
    this.#lastIndex = state.lastIndex;
  }

  /** Whether a write, an fsync or a switch to a new segment is in progress. */
  get isBusy(): boolean {
    return this.#busy;
  }

  /**
   * Appends a batch after all earlier ones. `done` is called once, possibly synchronously. Success means that the batch
   * is durable or, without `mustSync`, that it is ordered before all later batches. Do not modify the batch until then.
   */
  append(batch: WalBatch, done: (error?: Error) => void): void {
    assert(!this.isClosed, "append to a closed log");
    const { hardState, entries, mustSync, mustWrite } = batch;
    this.#order.entries(entries);
    if (hardState !== undefined) this.#order.hardState(hardState);

    // Normalize to one object shape, so that property reads stay monomorphic.
    this.#enqueue({ hardState, entries, snapshot: undefined, mustSync, mustWrite, done });
  }

  /** Resolves when all appended batches can be read from the files, or the WAL has failed or is closing. */
  async flush(): Promise<void> {
    if (!this.isClosed)
      await new Promise((done) => this.append({ entries: [], mustSync: false, mustWrite: true }, done));
  }

  /** Records a snapshot and makes the record durable. `confState` is required, except for index 0. */
  saveSnapshot(snapshot: walpb.Snapshot): Promise<void> {
    assert(!this.isClosed, "append to a closed log");
    assert(snapshot.confState !== undefined || snapshot.index === 0, "a snapshot is recorded with its members");
    this.#order.snapshot(snapshot.index);
    return this.#synced(snapshot);
  }

  /** Resolves when all appended batches, and the snapshot record if given, are durable. */
  #synced(snapshot?: walpb.Snapshot): Promise<void> {
    return ended((done) =>
      this.#enqueue({ hardState: undefined, entries: [], snapshot, mustSync: true, mustWrite: undefined, done }),
    );
  }

  #enqueue(batch: QueuedBatch): void {
    if (this.#failure !== undefined) {
      batch.done(this.#failure);
      return;
    }

    assert(this.#queue.length < queueMax, "the log's queue is full");
    this.#queue.push(batch);
    if (!this.#busy) this.#drain();
  }

  /** Flushes queued and buffered records and removes the preallocated spare segment. Leaves the segments open. */
  async close(): Promise<void> {
    if (this.#busy) await new Promise<void>((resolve) => this.#idleWaiters.push(resolve));

    // Sync the remaining records, which were never acknowledged as durable. A failure is logged and must not prevent
    // the rest of the close.
    if (this.#failure === undefined && (this.#encoder.length > 0 || this.#unsynced))
      await this.#synced().catch(() => {});

    await this.#mark.close();
    await this.#supply.close();
  }

  /**
   * Writes groups of queued batches until the queue is empty, or until a group's write or a pause
   * continues in the background.
   */
  #drain(): void {
    this.#busy = true;
    while (this.#queue.length > 0) {
      const isComplete = this.#commit(this.#takeGroup());
      if (!isComplete || this.#isPaused) return;
    }

    this.#busy = false;
    const waiters = this.#idleWaiters;
    this.#idleWaiters = [];
    for (const resolve of waiters) resolve();
  }

  /** Dequeues and encodes batches, up to `groupBytes`, as one group. */
  #takeGroup(): Group {
    const encoder = this.#encoder;
    let count = 0;
    let mustSync = false;
    let mustWrite = false;

    while (count < this.#queue.length && encoder.length < groupBytes) {
      const batch = this.#queue[count++]!;
      const { entries, hardState, snapshot } = batch;
      for (let i = 0; i < entries.length; i++) encoder.entry(entries[i]!);
      if (entries.length > 0) this.#lastIndex = entries[entries.length - 1]!.index;
      if (hardState !== undefined) {
        encoder.hardState(hardState);
        this.#hardState = hardState;
      }
      if (snapshot !== undefined) {
        encoder.snapshot(snapshot);
        this.#lastIndex = Math.max(this.#lastIndex, snapshot.index);
      }

      mustSync ||= batch.mustSync;
      mustWrite ||= batch.mustWrite === true;
    }
    return { batches: this.#queue.splice(0, count), mustSync, mustWrite, bytes: encoder.length };
  }

  /**
   * Writes a group of batches and fsyncs it, as far as its batches require. Returns true if the group is complete, or
   * false if the work continues asynchronously. In that case its completion resumes draining the queue.
   */
  #commit(group: Group): boolean {
    if (!group.mustSync && !group.mustWrite && group.bytes < unwrittenBytesMax) {
      acknowledge(group);
      return true;
    }

    // The callback may run synchronously, for example if no fsync is needed. The caller's loop then continues the
    // draining.
    let hasReturned = false;
    let isComplete = false;
    this.#writeAndSync(group, (error) => {
      isComplete = true;
      this.#end(group, error);
      if (hasReturned && !this.#isPaused) this.#drain();
    });
    hasReturned = true;
    return isComplete;
  }

  /** Writes a group of batches, and then runs its fsync in the thread pool. */
  #writeAndSync(group: Group, done: (error?: Error) => void): void {
    assert(this.#failure === undefined && !this.#isPaused, "nothing is written after a failure or during a pause");
    const { clock } = this.#deps;
    const { file } = this.#tail;
    const startMs = clock.nowMs();

    const onWritten = (error?: Error): void => {
      const writtenMs = clock.nowMs();
      this.#observeWrite(group.bytes, writtenMs - startMs);
      if (error !== undefined || !group.mustSync) return done(error);

      file.datasync((syncError) => {
        this.#observeSync(clock.nowMs() - writtenMs);
        done(syncError);
      });
    };

    // Write synchronously unless the write is large, because writing to the page cache is faster than a round trip to
    // the thread pool.
    const bytes = this.#encoder.bytes();
    if (bytes.byteLength > directWriteBytesMax) return file.write([bytes], this.#offset, onWritten);

    let failed: Error | undefined;
    try {
      if (bytes.byteLength > 0) file.writeNow([bytes], this.#offset);
    } catch (error) {
      failed = error as Error;
    }
    onWritten(failed);
  }

  /** Acknowledges a group that was written, or marks the WAL as failed if there is an error. */
  #end(group: Group, error: Error | undefined): void {
    if (error !== undefined) {
      this.#fail(error, group.batches);
      return;
    }

    assert(this.#encoder.length === group.bytes, "no record is encoded while a group is being written");
    this.#offset += group.bytes;
    this.#encoder.clear();
    this.#unsynced = !group.mustSync;
    if (group.mustSync) this.#mark.advance({ segment: this.#tail.name, offset: this.#offset });
    this.#mark.flush();

    acknowledge(group);

    // Do not start a new segment while closing: `close` would not wait for the switch, and the new segment would stay
    // open and locked.
    if (!this.isClosed) this.#makeRoom(group);
  }

  /** Switches to the next segment if the tail is full, and otherwise zeroes more of the tail if that is due. */
  #makeRoom({ mustSync, bytes }: Group): void {
    if (this.#offset >= this.#cutAtBytes) return this.#pauseFor(this.#cut());
    if (this.#offset >= this.#cutAtBytes / 2) this.#supply.prepare();

    const sizeBytes = mustSync ? this.#zeroed.afterSync(this.#offset, bytes) : undefined;
    if (sizeBytes === undefined) return;

    assert(!this.#unsynced, "the tail is zeroed only when its records are synced");
    this.#pauseFor(this.#zeroUpTo(sizeBytes));
  }

  /**
   * Extends the tail with zeros. All its records must be synced: zeroing includes an fsync, whose failure would be
   * reported only once. A write that finds no space is not an error, because records may still fit.
   */
  async #zeroUpTo(sizeBytes: number): Promise<void> {
    await this.#tail.file.preallocate(sizeBytes).catch((error: DiskError) => {
      if (error.code !== diskErrorCodes.noSpace || error.operation === "datasync") throw error;
    });
  }

  /** Marks the WAL as failed, and reports the error to `batches` and to all queued batches. Later appends fail too. */
  #fail(cause: Error, batches: readonly QueuedBatch[]): void {
    const path = `${this.#state.dir}/${this.#tail.name.name}`;
    const failure = new WalFailedError(cause, path);
    this.#failure = failure;
    this.#deps.log.error("write-ahead log failed", { path, error: cause.message });
    for (const batch of [...batches, ...this.#queue.splice(0)]) batch.done(failure);
  }

  /** Makes appends wait until `work` is done. The WAL fails if it rejects. */
  #pauseFor(work: Promise<void>): void {
    this.#isPaused = true;
    const resume = (): void => {
      this.#isPaused = false;
      this.#drain();
    };
    work.then(resume, (error: Error) => {
      this.#fail(error, []);
      resume();
    });
  }

  /** Switches to a new segment. Rejects only if the WAL can no longer be written. */
  async #cut(): Promise<void> {
    const full = this.#tail;
    if (this.#unsynced) await this.#sync(full.file);
    this.#unsynced = false;

    const spare = await this.#prepareSegment();
    if (spare === undefined) return;

    const { log } = this.#deps;
    const next = { sequence: full.name.sequence + 1, firstIndex: this.#lastIndex + 1 };
    const fullBytes = this.#offset;
    this.#tail = await this.#supply.publish(spare, next).catch(async (error: Error) => {
      await spare.file.close().catch(() => {});
      throw error;
    });

    this.segments.push(this.#tail);
    this.#offset = this.#encoder.length;
    this.#encoder.clear();
    this.#cutAtBytes = this.#state.segmentSizeBytes;
    this.#zeroed.startSegment();
    log.info("created a new WAL segment", { path: `${this.#state.dir}/${this.#tail.name.name}` });

    // Release the unused preallocated space. Readers are unaffected if the truncation fails.
    await full.file.truncate(fullBytes).catch((error: DiskError) => {
      log.warn("failed to truncate a full WAL segment", { path: full.name.name, error: error.message });
    });
  }

  /**
   * Creates the next segment, writes and fsyncs its initial records, and returns it. Returns undefined if the segment
   * cannot be created. The initial records stay in the encoder.
   */
  async #prepareSegment(): Promise<SpareSegment | undefined> {
    const crc = this.#encoder.crc;
    let spare: SpareSegment | undefined;
    try {
      spare = await this.#supply.take();
      encodeSegmentHead(this.#encoder, { metadata: this.#state.metadata, hardState: this.#hardState });
      await writeAt(spare.file, 0, [this.#encoder.bytes()]);
      this.#deps.metrics.writtenBytes.inc(this.#encoder.length);
      await this.#sync(spare.file);

      // Sync the directory now to detect a lack of file descriptors before the rename, while the switch to a new
      // segment can still be postponed.
      await this.#deps.disk.syncDirectory(this.#state.dir);
      return spare;
    } catch (error) {
      this.#encoder.clear();
      this.#encoder.crc = crc;
      await spare?.file.close().catch(() => {});

      this.#cutAtBytes = this.#offset + this.#state.segmentSizeBytes / 8;
      const fields = { path: this.#state.dir, error: (error as Error).message };
      this.#deps.log.warn("failed to create a new WAL segment; the current one grows", fields);
      return undefined;
    }
  }

  #sync(file: DiskFile): Promise<void> {
    const startMs = this.#deps.clock.nowMs();
    return new Promise((resolve, reject) => {
      file.datasync((error) => {
        this.#observeSync(this.#deps.clock.nowMs() - startMs);
        if (error === undefined) resolve();
        else reject(error);
      });
    });
  }

  #observeWrite(bytes: number, tookMs: number): void {
    this.#deps.metrics.writtenBytes.inc(bytes);
    this.#deps.metrics.writeSeconds.observe(tookMs / 1000);
  }

  #observeSync(tookMs: number): void {
    this.#deps.metrics.fsyncSeconds.observe(tookMs / 1000);
    this.recentSyncs.add(tookMs);
    if (tookMs > slowSyncMs) {
      this.#deps.log.warn("slow fdatasync", { took: `${tookMs}ms`, "expected-duration": `${slowSyncMs}ms` });
    }
  }
}

function acknowledge(group: Group): void {
  for (const batch of group.batches) batch.done();
}
