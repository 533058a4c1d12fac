/** Writes chunks one after another to a file while the next ones are made, and has the disk begin with them at once. */
import { ended } from "../../../lib/ended.ts";
import type { DiskFile } from "../../../ports/index.ts";

export class BackgroundWriter {
  readonly #file: DiskFile;
  readonly #assertSpace: (sizeBytes: number) => Promise<void>;
  #position: number;
  #written = Promise.resolve();
  /** Rejects for good when one sync failed: what was written before is unknown then, whatever a later sync says. */
  #synced = Promise.resolve();
  #isSyncing = false;

  /** Begins at `position`. `assertSpace` is called before a chunk is written, and rejects when there is no room for so many bytes. */
  constructor(file: DiskFile, at: { position: number; assertSpace: (sizeBytes: number) => Promise<void> }) {
    this.#file = file;
    this.#position = at.position;
    this.#assertSpace = at.assertSpace;
  }

  /** Waits until the chunks before are written, then begins with these; each is given to `onWritten` when its memory is free again. */
  async write(chunks: readonly Uint8Array[], onWritten: (chunk: Uint8Array) => void): Promise<void> {
    await this.#written;
    this.#written = this.#writeAll(chunks, onWritten);
    // Whoever waits for it next hears of its failure.
    this.#written.catch(() => {});
  }

  /** Waits for everything. Rejects when something could not be written or synced; what came last is not durable yet. */
  async finish(): Promise<void> {
    await this.#written;
    await this.#synced;
  }

  async #writeAll(chunks: readonly Uint8Array[], onWritten: (chunk: Uint8Array) => void): Promise<void> {
    for (const chunk of chunks) {
      await this.#assertSpace(chunk.length);
      await ended((done) => this.#file.write([chunk], this.#position, done));
      this.#position += chunk.length;
      onWritten(chunk);
      if (!this.#isSyncing) this.#beginSync();
    }
  }

  #beginSync(): void {
    this.#isSyncing = true;
    this.#synced = ended((done) => this.#file.datasync(done)).then(() => {
      this.#isSyncing = false;
    });
    this.#synced.catch(() => {});
  }
}
