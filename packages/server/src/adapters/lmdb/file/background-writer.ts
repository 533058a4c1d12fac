/**
 * Writes chunks one after another to a file while the next ones are made, and syncs as it goes. Writing waits for a slow disk: an fsync of
 * gigabytes would delay every fsync of the WAL.
 */
import { ended } from "../../../lib/ended.ts";
import type { DiskFile } from "../../../ports/index.ts";

/** A sync begins after so many bytes, and first waits for the one before. */
const syncBytes = 8 * 1024 * 1024;

export class BackgroundWriter {
  readonly #file: DiskFile;
  readonly #assertSpace: (sizeBytes: number) => Promise<void>;
  #position: number;
  #written = Promise.resolve();
  /** Rejects for good when one sync failed: what was written before is unknown then, whatever a later sync says. */
  #synced = Promise.resolve();
  #unsyncedBytes = 0;

  /** Begins at `position`. `assertSpace` is called before the bytes of each sync are written, and rejects when there is no room for so many bytes. */
  constructor(file: DiskFile, at: { position: number; assertSpace: (sizeBytes: number) => Promise<void> }) {
    this.#file = file;
    this.#position = at.position;
    this.#assertSpace = at.assertSpace;
  }

  /** Waits until the chunks before are written, then begins with these; each is given to `onWritten` when its memory is free again. */
  async write(chunks: readonly Uint8Array[], onWritten: (chunk: Uint8Array) => void): Promise<void> {
    await this.#written;
    this.#written = this.#writeAll(chunks, onWritten);
    // The next caller that awaits it gets its failure.
    this.#written.catch(() => {});
  }

  /** Waits for everything. Rejects when something could not be written or synced; what came last is not durable yet. */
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
