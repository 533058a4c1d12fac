/**
 * The write-ahead log (WAL): Raft's durable state (entries, hard state, snapshot records) in etcd's format, in segments
 * of 64 MB. README.md in this directory shows the layout. A `Wal` owns its directory and locks the segments in use, so
 * it and upstream etcd each refuse to open a WAL that the other is using.
 *
 * An acknowledged `mustSync` batch is durable. After a failed write or fsync of the current segment every append fails
 * with `WalFailedError`. The member must then stop, and recovers from whatever is on disk at its next start.
 */

import { dirname } from "node:path";
import type { raftpb, walpb } from "@etcd-ts/proto";
import { assert, required } from "../../lib/assert.ts";
import { type Clock, type Disk, DiskError, diskErrorCodes, type Logger, type Metrics } from "../../ports/index.ts";
import { LogCollector, SnapshotCollector, type SnapshotPoint } from "./log-collector.ts";
import { LogWriter, type LogWriterDeps, type LogWriterState } from "./log-writer.ts";
import { RecordEncoder } from "./record-encoder.ts";
import { RecordReader, type SegmentEnd } from "./record-reader.ts";
import { encodeSegmentHead, type Segment } from "./segment.ts";
import { formatSegmentName, listSegments, type SegmentName, segmentsBytes, segmentsFrom } from "./segment-name.ts";
import { createSegmentFile, lockSegment } from "./segment-supply.ts";
import { readSyncMark, removeSyncMark } from "./sync-mark.ts";
import { throwWithRepair, type WalCorruptionError } from "./wal-errors.ts";
import { declareWalMetrics } from "./wal-metrics.ts";
import { findLoss, makeWritable } from "./wal-repair.ts";
import { writeAt } from "./write-at.ts";
import { zeroingStepOf } from "./zeroed-space.ts";

/**
 * Default size of a WAL segment, the same as in etcd. The last batch of a segment may make the file larger than this.
 */
const defaultSegmentSizeBytes = 64_000_000;
/** Default minimum number of segments to keep, the same as etcd's default for `--max-wals`. */
const defaultSegmentsKept = 5;

const emptyState: raftpb.HardState = { term: 0, vote: 0n, commit: 0 };

/** Dependencies of a WAL: disk, clock, metrics and logger. */
export interface WalDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly log: Logger;
}

/** Settings of a WAL, which may differ each time it is opened. */
export interface WalTuning {
  /** Segment size. Default: 64,000,000 bytes, as in etcd. */
  readonly segmentSizeBytes?: number;
  /** Minimum number of segments that `release` keeps (`--max-wals`, default 5). */
  readonly segmentsKept?: number;
  /**
   * Whether to open a WAL that has lost fsynced records, with a warning, instead of refusing it
   * (`--force-new-cluster`).
   */
  readonly acceptsLostEnd?: boolean | undefined;
  /** Whether to do so only for a `ShortWalError`. */
  readonly acceptsShortWal?: boolean | undefined;
}

type CreateOptions = { readonly dir: string; readonly metadata: Uint8Array } & WalTuning;
type OpenOptions = { readonly dir: string; readonly snapshot?: SnapshotPoint } & WalTuning;

/** The content of a WAL from a snapshot on. */
export interface WalContent {
  readonly metadata: Uint8Array;
  readonly hardState: raftpb.HardState;
  /** The entries after the requested snapshot. Their data are views into 1 MiB read buffers. */
  readonly entries: raftpb.Entry[];
}

/** A WAL opened for appending, and its recovered content. */
export interface OpenedWal extends WalContent {
  readonly wal: Wal;
}

/** An open WAL; see `LogWriter` for appending. */
export class Wal extends LogWriter {
  readonly #deps: LogWriterDeps;
  readonly #dir: string;
  readonly #segmentsKept: number;
  /** Settles when the last `release` has finished. */
  #released: Promise<void> = Promise.resolve();
  #closed: Promise<void> | undefined;

  private constructor(deps: LogWriterDeps, state: LogWriterState & { readonly segmentsKept: number }) {
    super(deps, state);
    this.#deps = deps;
    this.#dir = state.dir;
    this.#segmentsKept = state.segmentsKept;
  }

  /** Returns whether the directory holds segments. */
  static async exists(disk: Disk, dir: string): Promise<boolean> {
    return (await listSegments(disk, dir)).length > 0;
  }

  /**
   * Creates a WAL atomically: its first segment is built under a temporary name and renamed. `dir` may exist, for
   * example as a mount point. `metadata` (an etcdserverpb.Metadata) is written at the start of every segment. Rejects
   * with `EEXIST` if there is a WAL already.
   */
  static create(deps: WalDeps, options: CreateOptions): Promise<Wal> {
    return Wal.#create(deps, options).catch(throwWithRepair);
  }

  static async #create(deps: WalDeps, options: CreateOptions): Promise<Wal> {
    const { disk } = deps;
    const { dir, metadata } = options;
    if (await Wal.exists(disk, dir)) throw new DiskError(diskErrorCodes.exists, { operation: "create", path: dir });
    await disk.mkdir(dir);
    await removeSyncMark(disk, dir);
    const name = { name: formatSegmentName(0, 0), sequence: 0, firstIndex: 0 };
    const path = `${dir}/${name.name}`;
    const fileBytes = zeroingStepOf(options.segmentSizeBytes ?? defaultSegmentSizeBytes);
    const file = await createSegmentFile(disk, `${path}.tmp`, fileBytes);
    const encoder = new RecordEncoder(0);
    encodeSegmentHead(encoder, { metadata, hardState: emptyState });
    encoder.snapshot({ index: 0, term: 0, confState: undefined });
    try {
      await writeAt(file, 0, [encoder.bytes()]);
      await file.sync();
      await disk.rename(`${path}.tmp`, path);
      await disk.syncDirectory(dir);
      await syncParent(disk, dir);
    } catch (error) {
      await file.close().catch(() => {});
      throw error;
    }
    const start = { segments: [{ file, name }], offset: encoder.length, crc: encoder.crc, fileBytes };
    return Wal.#writing(deps, options, { ...start, metadata, hardState: emptyState, lastIndex: 0 });
  }

  /**
   * Reads the WAL from a snapshot (default: from the beginning), repairs a torn last record, and opens it for
   * appending. Rejects with `WalCorruptionError` if it is corrupt, or `ELOCKED` if another process is writing it.
   */
  static open(deps: WalDeps, options: OpenOptions): Promise<OpenedWal> {
    return Wal.#open(deps, options).catch(throwWithRepair);
  }

  static async #open(deps: WalDeps, options: OpenOptions): Promise<OpenedWal> {
    const { dir } = options;
    const { segments, end, crc, lastIndex, ...content } = await readSegments(deps.disk, options, "write");
    const { metadata, hardState } = content;
    try {
      const segmentSizeBytes = options.segmentSizeBytes ?? defaultSegmentSizeBytes;
      const tail = tailOf(segments);
      const fileBytes = await makeWritable(deps, { ...options, tail, metadata, end, segmentSizeBytes });

      // The previous process may have ended between the rename of the last segment and the fsync of its name.
      await deps.disk.syncDirectory(dir);
      await syncParent(deps.disk, dir);

      const start = { segments, offset: end.offset, fileBytes, crc, metadata, hardState, lastIndex };
      return { wal: Wal.#writing(deps, options, start), ...content };
    } catch (error) {
      await closeAll(segments);
      throw error;
    }
  }

  /**
   * Returns the snapshot records in the WAL whose index is committed, oldest first. Raft may start from any of them.
   * Reads all segments, and changes nothing: it does not even repair a torn last record.
   */
  static async validSnapshots(deps: Pick<WalDeps, "disk">, options: { dir: string }): Promise<walpb.Snapshot[]> {
    const { dir } = options;
    const collector = new SnapshotCollector();
    const reader = new RecordReader((type, data, at) => collector.visit(type, data, at));
    const names = unbroken(await listSegments(deps.disk, dir));
    for (const segment of names) {
      const file = await deps.disk.open(`${dir}/${segment.name}`, "read");
      await reader.readSegment(file, { isLast: segment === names.at(-1) }).finally(() => file.close());
    }
    return collector.valid();
  }

  /**
   * Like `open`, but neither locks nor repairs the WAL, and returns the error for missing synced records as `loss`. If
   * another process is writing the WAL, a concurrent append can cause a `loss` or a `WalCorruptionError`, and the
   * removal of a segment can cause `ENOENT`.
   */
  static async read(
    { disk }: Pick<WalDeps, "disk">,
    options: OpenOptions,
  ): Promise<WalContent & { readonly loss: WalCorruptionError | undefined }> {
    const { dir } = options;
    const { segments, end, metadata, hardState, entries } = await readSegments(disk, options, "read");
    try {
      const loss = await findLoss(await readSyncMark(disk, { dir, metadata }), { dir, tail: tailOf(segments), end });
      return { metadata, hardState, entries, loss };
    } finally {
      await closeAll(segments);
    }
  }

  static #writing(
    deps: WalDeps,
    options: { dir: string } & WalTuning,
    start: Omit<LogWriterState, "dir" | "segmentSizeBytes">,
  ): Wal {
    const { dir, segmentSizeBytes = defaultSegmentSizeBytes } = options;
    const { segmentsKept = defaultSegmentsKept } = options;
    const metrics = declareWalMetrics(deps.metrics);
    return new Wal({ ...deps, metrics }, { ...start, dir, segmentSizeBytes, segmentsKept });
  }

  /**
   * Removes the segments that hold only entries before `index`, oldest first, but keeps at least `segmentsKept`
   * segments. `index` must not exceed that of the last snapshot.
   */
  release(index: number, segmentsKept = this.#segmentsKept): Promise<void> {
    assert(!this.isClosed, "release in a closed log");
    const previous = this.#released;
    const next = previous.catch(() => {}).then(() => this.#removeBefore(index, segmentsKept));
    this.#released = next;
    return next.catch(throwWithRepair);
  }

  /** Returns the size of the segments that `release` would remove. */
  async releasableBytes(index: number, segmentsKept = this.#segmentsKept): Promise<number> {
    return segmentsBytes(this.#deps.disk, this.#dir, await this.#removable(index, segmentsKept));
  }

  /** Flushes pending appends and closes the files. Closing again returns the same promise. */
  override close(): Promise<void> {
    this.isClosed = true;
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    await this.#released.catch(() => {});
    try {
      await super.close();
    } finally {
      await closeAll(this.segments);
    }
  }

  async #removable(index: number, segmentsKept: number): Promise<SegmentName[]> {
    // Also count the older segments on disk that this process did not open.
    const listed = await listSegments(this.#deps.disk, this.#dir);
    const present = listed.filter(({ sequence }) => sequence <= tailOf(this.segments).name.sequence);
    const firstNeeded = present.findLastIndex(({ firstIndex }) => firstIndex <= index);
    return present.slice(0, Math.max(0, Math.min(firstNeeded, present.length - segmentsKept)));
  }

  async #removeBefore(index: number, segmentsKept: number): Promise<void> {
    const { segments } = this;
    const { disk, log } = this.#deps;
    const removable = await this.#removable(index, segmentsKept);
    for (const { name, sequence } of removable) {
      assert(sequence < tailOf(segments).name.sequence, "the segment that is being written is never removed");
      await closeAll(segments.splice(0, segments.filter((open) => open.name.sequence <= sequence).length));
      await disk.remove(`${this.#dir}/${name}`);
      log.info("removed a WAL segment", { path: `${this.#dir}/${name}` });
    }
    if (removable.length > 0) await disk.syncDirectory(this.#dir);
  }
}

/** Reads the segments from a snapshot on, and returns them open, with their content. Mode `write` also locks them. */
async function readSegments(disk: Disk, options: OpenOptions, mode: "read" | "write") {
  const { dir, snapshot = { index: 0, term: 0 } } = options;
  const segments: Segment[] = [];
  try {
    for (const name of segmentsFrom(await listSegments(disk, dir), dir, snapshot.index)) {
      const file = await disk.open(`${dir}/${name.name}`, mode);
      segments.push({ file, name });
      if (mode === "write") lockSegment(file);
    }

    const collector = new LogCollector(snapshot);
    const reader = new RecordReader((type, data, at) => collector.visit(type, data, at));
    let end: SegmentEnd = { offset: 0, torn: false };
    for (const segment of segments)
      end = await reader.readSegment(segment.file, { isLast: segment === segments.at(-1) });
    collector.assertComplete(dir);

    const { hardState, entries, lastIndex } = collector;
    const metadata = required(collector.metadata, "a complete WAL has metadata");
    return { segments, end, crc: reader.crc, metadata, hardState, entries, lastIndex };
  } catch (error) {
    await closeAll(segments);
    throw error;
  }
}

/** Returns the segments after the last gap in the sequence. Older ones are left over from an interrupted removal. */
function unbroken(names: readonly SegmentName[]): readonly SegmentName[] {
  const gap = names.findLastIndex((name, i) => i > 0 && name.sequence !== names[i - 1]!.sequence + 1);
  return gap < 0 ? names : names.slice(gap);
}

function tailOf(segments: readonly Segment[]): Segment {
  return required(segments.at(-1), "an open WAL has at least one segment");
}

async function closeAll(segments: readonly Segment[]): Promise<void> {
  for (const { file } of segments) await file.close();
}

/** Fsyncs the parent directory, so that the WAL directory survives a power failure. */
async function syncParent(disk: Disk, dir: string): Promise<void> {
  try {
    await disk.syncDirectory(dirname(dir));
  } catch (error) {
    // If access to the parent is denied, this process cannot have created the WAL directory, so no fsync is needed.
    if (!(error instanceof DiskError && error.code === diskErrorCodes.denied)) throw error;
  }
}
