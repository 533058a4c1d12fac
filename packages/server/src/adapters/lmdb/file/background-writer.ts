/**
 * Writes chunks to a file in order while the next chunks are produced, and fsyncs periodically. On a slow disk, writing
 * waits for these fsyncs, because one fsync of gigabytes would delay every fsync of the WAL.
 */
import { ended } from "../../../lib/ended.ts";
import type { DiskFile } from "../../../ports/index.ts";

/** Number of bytes written between syncs. A sync starts only after the previous one has finished. */
const syncBytes = 8 * 1024 * 1024;

export class BackgroundWriter {
  readonly #file: DiskFile;
  readonly #assertSpace: (sizeBytes: number) => Promise<void>;
  #position: number;
  #written = Promise.resolve();
  /**
   * The promise of the latest sync. It stays rejected after a failure, because a later sync cannot prove earlier writes
   * durable.
   */
  #synced = Promise.resolve();
  #unsyncedBytes = 0;

  /**
   * Creates a writer that starts at `position`. `assertSpace` is called before every `syncBytes` bytes are written, and
   * must reject if the disk lacks room.
   */
  constructor(file: DiskFile, at: { position: number; assertSpace: (sizeBytes: number) => Promise<void> }) {
    this.#file = file;
    this.#position = at.position;
    this.#assertSpace = at.assertSpace;
  }

  /**
   * Waits for the previous write, then starts writing `chunks`. Each chunk is passed to `onWritten` when its memory can
   * be reused.
   */
  async write(chunks: readonly Uint8Array[], onWritten: (chunk: Uint8Array) => void): Promise<void> {
    await this.#written;
    this.#written = this.#writeAll(chunks, onWritten);
    // Avoids an unhandled rejection. The next `write` or `finish` reports the failure.
    this.#written.catch(() => {});
  }

  /** Waits for all writes. Rejects if a write or sync failed. The bytes since the last sync are not durable yet. */
  async finish(): Promise<void> {
    await this.#written;
    await this.#synced;
  }

  async #writeAll(chunks: readonly Uint8Array[], onWritten: (chunk: Uint8Array) => void): Promise<void> {
    for (const chunk of chunks) {
      if (this.#unsyncedBytes === 0) await this.#assertSpace(syncBytes);
      await ended((done) => this.#file.write([chunk], this.#position, done));
      this.#position += chunk.length;
      onWritten(chunk);
      this.#unsyncedBytes += chunk.length;
      if (this.#unsyncedBytes >= syncBytes) await this.#beginSync();
    }
  }

  async #beginSync(): Promise<void> {
    await this.#synced;
    this.#unsyncedBytes = 0;
    this.#synced = ended((done) => this.#file.datasync(done));
    this.#synced.catch(() => {});
  }
}
