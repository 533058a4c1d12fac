/**
 * Stores received snapshots as content files (`store-content.ts` format), for backends that cannot build a replacement
 * store in advance.
 */
import { ended } from "../../lib/ended.ts";
import type { Backend, BackendPair, Disk, DiskFile, InstallHooks, Replacements } from "../../ports/index.ts";
import { decodeContent, encodePairs } from "./store-content.ts";

const readBytes = 1024 * 1024;
/** File name suffix of a complete snapshot content file. The names of a transfer's temporary files also contain it. */
export const contentSuffix = ".store";

/**
 * Manages the snapshot content files in a directory. Releases before storage format 2 stored every received snapshot in
 * such a file.
 */
export class ContentFiles implements Omit<Replacements, "install"> {
  readonly #disk: Disk;
  readonly #dir: string;
  #writing = 0;

  constructor(disk: Disk, dir: string) {
    this.#disk = disk;
    this.#dir = dir;
  }

  async write(name: string, content: AsyncIterable<BackendPair>): Promise<void> {
    const partial = `${this.#pathOf(name)}.${this.#writing++}.tmp`;
    try {
      const file = await this.#disk.open(partial, "create");
      try {
        await writeChunks(file, encodePairs(content));
        await file.sync();
      } finally {
        await file.close();
      }

      await this.#disk.rename(partial, this.#pathOf(name));
      await this.#disk.syncDirectory(this.#dir);
    } catch (error) {
      await this.#disk.remove(partial).catch(() => {});
      throw error;
    }
  }

  async names(): Promise<string[]> {
    const files = (await this.#disk.readdir(this.#dir)).filter((file) => file.endsWith(contentSuffix));
    return files.map((file) => file.slice(0, -contentSuffix.length));
  }

  /** Replaces the backend's content with that of the named content file. The file is not removed. */
  async install(name: string, backend: Backend, { onReplaced }: InstallHooks): Promise<void> {
    const file = await this.#disk.open(this.#pathOf(name), "read");
    try {
      await backend.replace(decodeContent(chunksOf(file)), onReplaced);
    } finally {
      await file.close();
    }
  }

  remove(name: string): Promise<void> {
    return this.#disk.remove(this.#pathOf(name));
  }

  #pathOf(name: string): string {
    return `${this.#dir}/${name}${contentSuffix}`;
  }
}

/** Writes chunks to a file, sequentially from offset 0. */
export async function writeChunks(file: DiskFile, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  let position = 0;
  for await (const chunk of chunks) {
    await ended((done) => file.write([chunk], position, done));
    position += chunk.length;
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
