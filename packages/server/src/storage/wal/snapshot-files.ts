/**
 * Raft snapshot files in etcd's format: `%016x-%016x.snap` (term, index), each a snappb.Snapshot with the CRC-32C of
 * the raftpb.Snapshot inside. The data is the v2 tree, which is streamed. Files are created atomically: write under a
 * temporary name, fsync, rename, fsync the directory. A file is valid only if the WAL records its snapshot; otherwise
 * the snapshot was never completed.
 */
import { raftpb, snappb, type walpb } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import type { Clock, Disk, DiskFile, Logger, Metrics } from "../../ports/index.ts";
import { updateCrc32c } from "./crc32c.ts";
import { hex } from "./segment-name.ts";
import { checkSnapshotFile, readPart, writeSnapshotFile } from "./snapshot-file-format.ts";
import { ShortWalError, throwWithRepair, WalCorruptionError } from "./wal-errors.ts";
import { declareSnapshotMetrics, type SnapshotFileMetrics } from "./wal-metrics.ts";
import { writeAt } from "./write-at.ts";

const pattern = /^[0-9a-f]{16}-[0-9a-f]{16}\.snap$/;
const leftoverPattern = /^[0-9a-f]{16}-[0-9a-f]{16}\.snap\.tmp$/;
const noData: Uint8Array = new Uint8Array(0);
/** Maximum data size for `readData`, about the maximum length of a JavaScript string. */
const dataBytesMax = 512 * 1024 * 1024;

/** Dependencies of `SnapshotFiles`: disk, clock, metrics and logger. */
export interface SnapshotFilesDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly log: Logger;
}

/** The snapshot files in one directory, which must already exist. */
export class SnapshotFiles {
  readonly #deps: SnapshotFilesDeps;
  readonly #dir: string;
  readonly #metrics: SnapshotFileMetrics;

  constructor(deps: SnapshotFilesDeps, options: { dir: string }) {
    this.#deps = deps;
    this.#dir = options.dir;
    this.#metrics = declareSnapshotMetrics(deps.metrics);
  }

  /** Writes a snapshot durably. A `DiskError` never leaves a partial file under the final name. */
  async save(snapshot: raftpb.Snapshot): Promise<void> {
    const { clock } = this.#deps;
    await this.#saveAs(snapshot.metadata, (file) => {
      const startMs = clock.nowMs();
      const data = raftpb.Snapshot.encode(snapshot);
      const bytes = snappb.Snapshot.encode({ crc: updateCrc32c(0, data, 0, data.byteLength), data });
      this.#metrics.marshalSeconds.observe((clock.nowMs() - startMs) / 1000);
      return writeAt(file, 0, [bytes]);
    }).catch(throwWithRepair);
  }

  /** Writes a snapshot durably from streamed data. An error thrown by `data` propagates and leaves no file behind. */
  async saveStream(metadata: raftpb.SnapshotMetadata, data: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#saveAs(metadata, (file) => writeSnapshotFile(file, metadata, data)).catch(throwWithRepair);
  }

  async #saveAs(metadata: raftpb.SnapshotMetadata, write: (file: DiskFile) => Promise<void>): Promise<void> {
    assert(metadata.index > 0, "a snapshot covers at least one entry");
    const { disk, clock } = this.#deps;
    const path = this.#pathOf(metadata);
    const unfinished = `${path}.tmp`;
    const file = await disk.open(unfinished, "create");
    try {
      await write(file);
      const startMs = clock.nowMs();
      await file.sync();
      this.#metrics.fsyncSeconds.observe((clock.nowMs() - startMs) / 1000);
      await file.close();
    } catch (error) {
      await file.close().catch(() => {});
      await disk.remove(unfinished).catch(() => {});
      throw error;
    }
    await disk.rename(unfinished, path);
    await disk.syncDirectory(this.#dir);
  }

  /**
   * Returns the newest valid snapshot that is listed in `known` (if given), or undefined. Unless `isReadOnly` is set,
   * it also renames corrupt files to `.broken` and removes leftovers of an interrupted `save`. The result omits the
   * snapshot's data; see `readData`.
   */
  async loadNewest(
    known?: readonly walpb.Snapshot[],
    { isReadOnly = false } = {},
  ): Promise<raftpb.Snapshot | undefined> {
    const { disk, log } = this.#deps;
    if (isReadOnly && (await disk.stat(this.#dir)) === undefined) return undefined;

    for (const name of await disk.readdir(this.#dir)) {
      if (!isReadOnly && leftoverPattern.test(name)) await disk.remove(`${this.#dir}/${name}`);
    }
    for (const name of (await this.#names()).reverse()) {
      const path = `${this.#dir}/${name}`;
      const read = await reading(disk, path, checkSnapshotFile);
      if (typeof read === "string") {
        if (isReadOnly) continue;
        log.warn("failed to read a snap file", { path, error: read, "broken-path": `${path}.broken` });
        await disk.rename(path, `${path}.broken`);
        continue;
      }
      const { metadata } = read;
      const isKnown = known?.some(({ index, term }) => index === metadata.index && term === metadata.term) ?? true;
      if (isKnown) return { metadata, data: noData };
    }
    return undefined;
  }

  /**
   * Returns the error to report when the WAL could not be opened from the snapshot that `loadNewest(known)` returned.
   * If `known` lists a newer snapshot, the real cause is that its file is missing or corrupt, and the returned error
   * names that file. Otherwise returns `error`.
   */
  explain(error: unknown, tried: { known: readonly walpb.Snapshot[]; snapshot: raftpb.Snapshot | undefined }): unknown {
    const newest = tried.known.at(-1);
    if (!(error instanceof WalCorruptionError) || error instanceof ShortWalError || newest === undefined) return error;
    if (newest.index <= (tried.snapshot?.metadata.index ?? 0)) return error;
    const found = `it missing or damaged, and the log unreadable without it (${error.file} lacks ${error.expected})`;
    return new WalCorruptionError({ file: this.#pathOf(newest), offset: 0, expected: "a snapshot file", found });
  }

  /** Reads the data of a snapshot returned by `loadNewest`; rejects if it exceeds 512 MiB. */
  async readData({ metadata }: raftpb.Snapshot): Promise<Uint8Array> {
    const path = this.#pathOf(metadata);
    return reading(this.#deps.disk, path, async (file) => {
      const found = await checkSnapshotFile(file);
      if (typeof found === "string") throw new Error(`${path}: ${found}`);
      const { dataStart, dataEnd } = found;
      if (dataEnd - dataStart > dataBytesMax)
        throw new Error(`${path}: ${dataEnd - dataStart} bytes of data are too many`);
      return readPart(file, dataStart, dataEnd);
    });
  }

  /** Removes all but the newest `keep` files. */
  async prune(keep: number): Promise<void> {
    assert(keep >= 1, "the newest snapshot file is always kept");
    const { disk, log } = this.#deps;
    const old = (await this.#names()).slice(0, -keep);
    for (const name of old) {
      await disk.remove(`${this.#dir}/${name}`);
      log.info("removed a snapshot file", { path: `${this.#dir}/${name}` });
    }
    if (old.length > 0) await disk.syncDirectory(this.#dir).catch(throwWithRepair);
  }

  /** Returns the names of the files, oldest first: they sort by term, then index. */
  async #names(): Promise<string[]> {
    return (await this.#deps.disk.readdir(this.#dir)).filter((name) => pattern.test(name));
  }

  #pathOf({ term, index }: Pick<raftpb.SnapshotMetadata, "term" | "index">): string {
    return `${this.#dir}/${hex(term)}-${hex(index)}.snap`;
  }
}

async function reading<T>(disk: Disk, path: string, read: (file: DiskFile) => Promise<T>): Promise<T> {
  const file = await disk.open(path, "read");
  try {
    return await read(file);
  } finally {
    await file.close();
  }
}
