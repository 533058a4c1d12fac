/** Holds received snapshots as files of the content stream, for backends that cannot write a store ahead of its use. */
import { ended } from "../../lib/ended.ts";
import type { Backend, BackendPair, Disk, DiskFile, InstallHooks, Replacements } from "../../ports/index.ts";
import { decodeContent, encodePairs } from "./store-content.ts";

const readBytes = 1024 * 1024;
/** Ends the name of a complete content file, and is part of the name of every temporary file of a transfer. */
export const contentSuffix = ".store";

/** The content files in one directory. Releases before stored format 2 kept every received snapshot in one. */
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

  /** Replaces the backend's content with that of a file, which stays. */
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

/** Writes chunks to a file, one after another from its start. */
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
