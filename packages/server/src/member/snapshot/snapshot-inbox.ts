/**
 * Stores and installs snapshots received from peers. The store's content arrives as a stream and is saved to a content file,
 * which takes effect once the snapshot is recorded in the WAL. Each step is durable before the next:
 *
 * 1. Write the content file, and pass the snapshot to the Raft core.
 * 2. Once the core accepts it, write the `.snap` file.
 * 3. Append the snapshot record to the WAL, then the HardState.
 * 4. Replace the store atomically.
 * 5. Remove the content file.
 *
 * A crash before the HardState is written leaves the member unchanged. After a later crash, the next start completes the install.
 */
import type { HardState, Snapshot } from "@etcd-ts/raft";
import { ended } from "../../lib/ended.ts";
import { readAppliedIndex } from "../../mvcc/index.ts";
import type { Backend, Clock, Disk, DiskFile, Histogram, Logger, Metrics } from "../../ports/index.ts";
import type { SnapshotFiles, Wal } from "../../wal/index.ts";
import { readEtcdSnapshot } from "./etcd-snapshot.ts";
import { requireRoom } from "./require-room.ts";
import { decodeContent, encodePairs } from "./store-content.ts";

const readBytes = 1024 * 1024;
const suffix = ".store";
/** Matches the name of a complete content file, `<term>-<index>.store`, and captures the index. */
const pattern = /^[0-9a-f]{16}-([0-9a-f]{16})\.store$/;

/** Dependencies of `SnapshotInbox`, and the directory for received snapshots. */
export interface SnapshotInboxParts {
  readonly disk: Disk;
  readonly log: Logger;
  readonly clock: Pick<Clock, "nowMs">;
  readonly metrics: Metrics;
  /** The directory that contains the snapshot files. */
  readonly dir: string;
}

/** Stores received snapshots and installs them in the live store. */
export class SnapshotInbox {
  readonly #parts: SnapshotInboxParts;
  readonly #fsyncSeconds: Histogram;
  readonly #saveSeconds: Histogram;
  #receiving = 0;

  constructor(parts: SnapshotInboxParts) {
    this.#parts = parts;
    this.#fsyncSeconds = parts.metrics.histogram({
      name: "etcd_snap_db_fsync_duration_seconds",
      help: "The latency distributions of fsyncing .snap.db file",
      buckets: Array.from({ length: 14 }, (_, i) => 0.001 * 2 ** i),
    });
    this.#saveSeconds = parts.metrics.histogram({
      name: "etcd_snap_db_save_total_duration_seconds",
      help: "The total latency distributions of v3 snapshot save",
      buckets: Array.from({ length: 10 }, (_, i) => 0.1 * 2 ** i),
    });
  }

  /**
   * Validates a snapshot's content and stores it durably. The content is a stream of key-value pairs, or a bbolt database if the
   * snapshot has data or `isDatabase` is set. Rejects if it is incomplete or corrupt, and removes the partial file.
   */
  async receive(snapshot: Snapshot, content: AsyncIterable<Uint8Array>, form = { isDatabase: false }): Promise<void> {
    const { disk, dir, clock } = this.#parts;
    const startedMs = clock.nowMs();
    const path = this.#pathOf(snapshot);
    const partial = `${path}.${this.#receiving++}.tmp`;
    const isOurs = !form.isDatabase && snapshot.data.length === 0;
    const fitting = requireRoom(content, { disk, dir });
    const pairs = isOurs ? fitting : this.#converted(snapshot, { database: `${partial}.db`, content: fitting });
    try {
      const file = await disk.open(partial, "create");
      try {
        // Decode the stream only to validate it while it is written.
        for await (const _ of decodeContent(writtenTo(file, pairs)));
        const writtenMs = clock.nowMs();
        await file.sync();
        this.#fsyncSeconds.observe((clock.nowMs() - writtenMs) / 1000);
      } finally {
        await file.close();
      }
      await disk.rename(partial, path);
      await disk.syncDirectory(dir);
      this.#saveSeconds.observe((clock.nowMs() - startedMs) / 1000);
    } catch (error) {
      await disk.remove(partial).catch(() => {});
      throw error;
    }
  }

  /**
   * Replaces the store's content with a snapshot that is recorded in the WAL, then removes its content file and older ones. Newer
   * files are kept, because the Raft core may already have accepted them. `onReplaced` is passed to `Backend.replace`.
   */
  async install(snapshot: Snapshot, backend: Backend, onReplaced?: () => void): Promise<void> {
    const { disk, log } = this.#parts;
    const file = await disk.open(this.#pathOf(snapshot), "read");
    try {
      await backend.replace(decodeContent(chunksOf(file)), onReplaced);
    } finally {
      await file.close();
    }
    log.info("applied snapshot", {
      "snapshot-index": snapshot.metadata.index,
      "snapshot-term": snapshot.metadata.term,
    });
    await this.forgetUpTo(snapshot.metadata.index);
  }

  /** Completes an install that a crash interrupted, which is the case when the log starts at a snapshot that is ahead of the store. */
  async complete(snapshot: Snapshot | undefined, backend: Backend): Promise<void> {
    const { disk, log } = this.#parts;
    const isBehind = snapshot !== undefined && readAppliedIndex(backend) < snapshot.metadata.index;
    if (isBehind && (await disk.stat(this.#pathOf(snapshot))) !== undefined) {
      log.info("completing the installation of a snapshot", { "snapshot-index": snapshot.metadata.index });
      await this.install(snapshot, backend);
    }
    await this.clean();
  }

  /** Removes all content files of received snapshots, including partial ones. */
  async clean(): Promise<void> {
    const { disk, dir } = this.#parts;
    for (const name of await disk.readdir(dir)) {
      if (name.includes(suffix)) await disk.remove(`${dir}/${name}`);
    }
  }

  /** Removes the content files of snapshots up to `index`, which the Raft core will no longer accept. */
  async forgetUpTo(index: number): Promise<void> {
    const { disk, dir } = this.#parts;
    for (const name of await disk.readdir(dir)) {
      const match = pattern.exec(name);
      if (match !== null && Number.parseInt(match[1]!, 16) <= index) await disk.remove(`${dir}/${name}`);
    }
  }

  /**
   * Converts a Go etcd snapshot to a stream of pairs. The database is spooled to a temporary file, because it cannot be read
   * until complete.
   */
  async *#converted(
    snapshot: Snapshot,
    { database, content }: { readonly database: string; readonly content: AsyncIterable<Uint8Array> },
  ): AsyncGenerator<Uint8Array> {
    const { disk } = this.#parts;
    const file = await disk.open(database, "create");
    try {
      for await (const _ of writtenTo(file, content));
      yield* encodePairs(readEtcdSnapshot(snapshot, file));
    } finally {
      await file.close();
      await disk.remove(database);
    }
  }

  #pathOf({ metadata: { term, index } }: Snapshot): string {
    const hex = (value: number) => value.toString(16).padStart(16, "0");
    return `${this.#parts.dir}/${hex(term)}-${hex(index)}${suffix}`;
  }
}

/** Durably writes the `.snap` file, the WAL's snapshot record and the HardState, in that order. */
export async function recordSnapshot(
  { wal, files }: { readonly wal: Pick<Wal, "append" | "saveSnapshot">; readonly files: Pick<SnapshotFiles, "save"> },
  snapshot: Snapshot,
  hardState: HardState,
): Promise<void> {
  await files.save(snapshot);
  await wal.saveSnapshot({ ...snapshot.metadata });
  await ended((done) => wal.append({ hardState, entries: [], mustSync: true }, done));
}

/** Writes each chunk to the file, then yields it. */
async function* writtenTo(file: DiskFile, content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let position = 0;
  for await (const chunk of content) {
    await ended((done) => file.write([chunk], position, done));
    position += chunk.length;
    yield chunk;
  }
}

async function* chunksOf(file: DiskFile): AsyncGenerator<Uint8Array> {
  for (let position = 0; ; ) {
    const chunk = new Uint8Array(readBytes);
    const size = await file.read(chunk, position);
    if (size === 0) return;
    yield chunk.subarray(0, size);
    position += size;
  }
}
