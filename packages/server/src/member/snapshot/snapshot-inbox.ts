/**
 * Stores and installs snapshots received from peers. The store's content arrives as a stream and is written as a second
 * store, which takes effect once the snapshot is recorded in the WAL. Each step is durable before the next:
 *
 * 1. Write the received store, and pass the snapshot to the Raft core.
 * 2. Once the core accepts it, write the `.snap` file.
 * 3. Append the snapshot record to the WAL, then the HardState.
 * 4. Replace the store atomically.
 * 5. Remove older received stores.
 *
 * A crash before the HardState is written leaves the member unchanged. After a later crash, the next start completes
 * the install.
 */
import type { HardState, Snapshot } from "@etcd-ts/raft";
import { doubling } from "../../lib/doubling.ts";
import { ended } from "../../lib/ended.ts";
import type {
  Backend,
  BackendPair,
  Clock,
  Disk,
  Histogram,
  InstallHooks,
  Logger,
  Metrics,
  Replacements,
} from "../../ports/index.ts";
import { readAppliedIndex } from "../../state/mvcc/index.ts";
import type { SnapshotFiles, Wal } from "../../storage/wal/index.ts";
import { ContentFiles, contentSuffix, writeChunks } from "./content-files.ts";
import { readEtcdSnapshot } from "./etcd-snapshot.ts";
import { requireRoom } from "./require-room.ts";
import { decodeContent } from "./store-content.ts";

/** Matches the name of a received snapshot, `<term>-<index>`, and captures the index. */
const pattern = /^[0-9a-f]{16}-([0-9a-f]{16})$/;

/** Dependencies of `SnapshotInbox`, and the directory for received snapshots. */
export interface SnapshotInboxParts {
  readonly disk: Disk;
  readonly log: Logger;
  readonly clock: Clock;
  readonly metrics: Metrics;
  /** The directory that contains the snapshot files. */
  readonly dir: string;
  /** The backend's storage for received stores. If absent, they are stored as content files in `dir`. */
  readonly replacements?: Replacements | undefined;
}

/** Stores received snapshots and installs them in the backend. */
export class SnapshotInbox {
  readonly #parts: SnapshotInboxParts;
  readonly #fsyncSeconds: Histogram;
  readonly #saveSeconds: Histogram;
  readonly #files: ContentFiles;
  #receiving = 0;

  constructor(parts: SnapshotInboxParts) {
    this.#parts = parts;
    this.#files = new ContentFiles(parts.disk, parts.dir);

    this.#fsyncSeconds = parts.metrics.histogram({
      name: "etcd_snap_db_fsync_duration_seconds",
      help: "The latency distributions of fsyncing .snap.db file",
      buckets: doubling(0.001, 14),
    });

    this.#saveSeconds = parts.metrics.histogram({
      name: "etcd_snap_db_save_total_duration_seconds",
      help: "The total latency distributions of v3 snapshot save",
      buckets: doubling(0.1, 10),
    });
  }

  /**
   * Validates a snapshot's content and stores it durably. The content is a stream of key-value pairs, or a bbolt
   * database if the snapshot has data or `isDatabase` is set. Rejects if it is incomplete or corrupt, and removes the
   * partial file.
   */
  async receive(snapshot: Snapshot, content: AsyncIterable<Uint8Array>, form = { isDatabase: false }): Promise<void> {
    const { disk, dir, clock, replacements } = this.#parts;
    const startedMs = clock.nowMs();
    let receivedMs = startedMs;
    async function* timed() {
      yield* content;
      receivedMs = clock.nowMs();
    }

    const isOurs = !form.isDatabase && snapshot.data.length === 0;
    const fitting = requireRoom(timed(), { disk, dir, isCopied: !isOurs || replacements === undefined });
    const pairs = isOurs ? decodeContent(fitting) : this.#converted(snapshot, fitting);
    await (replacements ?? this.#files).write(nameOf(snapshot), pairs);
    this.#fsyncSeconds.observe((clock.nowMs() - receivedMs) / 1000);
    this.#saveSeconds.observe((clock.nowMs() - startedMs) / 1000);
  }

  /**
   * Replaces the store's content with a snapshot that is recorded in the WAL, then removes older received snapshots.
   * Newer ones are kept, because the Raft core may already have accepted them.
   */
  async install(snapshot: Snapshot, backend: Backend, hooks: InstallHooks = {}): Promise<void> {
    const { log, replacements } = this.#parts;
    const name = nameOf(snapshot);

    const received = await replacements?.names();
    if (replacements !== undefined && received?.includes(name) === true) await replacements.install(name, hooks);
    else await this.#files.install(name, backend, hooks);
    log.info("applied snapshot", {
      "snapshot-index": snapshot.metadata.index,
      "snapshot-term": snapshot.metadata.term,
    });
    await this.forgetUpTo(snapshot.metadata.index);
  }

  /**
   * Completes an install that a crash interrupted, which is the case when the log starts at a snapshot that is ahead of
   * the store.
   */
  async complete(snapshot: Snapshot | undefined, backend: Backend): Promise<void> {
    const { log, replacements } = this.#parts;
    const isBehind = snapshot !== undefined && readAppliedIndex(backend) < snapshot.metadata.index;
    const names = isBehind ? [...(await this.#files.names()), ...((await replacements?.names()) ?? [])] : [];
    if (snapshot !== undefined && names.includes(nameOf(snapshot))) {
      log.info("completing the installation of a snapshot", { "snapshot-index": snapshot.metadata.index });
      await this.install(snapshot, backend);
    }

    await this.clean();
  }

  /** Removes all received snapshots, including partial ones. */
  async clean(): Promise<void> {
    const { disk, dir, replacements } = this.#parts;
    for (const name of await disk.readdir(dir)) {
      if (name.includes(contentSuffix)) await disk.remove(`${dir}/${name}`);
    }
    for (const name of (await replacements?.names()) ?? []) await replacements?.remove(name);
  }

  /** Removes the received snapshots up to `index`, which the Raft core will no longer accept. */
  async forgetUpTo(index: number): Promise<void> {
    const place = this.#parts.replacements ?? this.#files;
    for (const name of await place.names()) {
      const match = pattern.exec(name);
      if (match !== null && Number.parseInt(match[1]!, 16) <= index) await place.remove(name);
    }
  }

  /**
   * Yields the key-value pairs of a Go etcd snapshot. The database is spooled to a temporary file, because it cannot be
   * read until complete.
   */
  async *#converted(snapshot: Snapshot, content: AsyncIterable<Uint8Array>): AsyncGenerator<BackendPair> {
    const { disk, dir } = this.#parts;
    const database = `${dir}/${nameOf(snapshot)}${contentSuffix}.${this.#receiving++}.tmp.db`;
    const file = await disk.open(database, "create");
    try {
      await writeChunks(file, content);
      yield* readEtcdSnapshot(snapshot, file);
    } finally {
      await file.close();
      await disk.remove(database);
    }
  }
}

function nameOf({ metadata: { term, index } }: Snapshot): string {
  const hex = (value: number) => value.toString(16).padStart(16, "0");
  return `${hex(term)}-${hex(index)}`;
}

/** Durably writes the `.snap` file, the WAL's snapshot record and the HardState, in that order. */
export async function recordSnapshot(
  { wal, files }: { readonly wal: Wal; readonly files: SnapshotFiles },
  snapshot: Snapshot,
  hardState: HardState,
): Promise<void> {
  await files.save(snapshot);
  await wal.saveSnapshot({ ...snapshot.metadata });
  await ended((done) => wal.append({ hardState, entries: [], mustSync: true }, done));
}
