/**
 * Builds an LMDB data file page by page from entries in key order, without LMDB: nothing is looked up, moved or written
 * twice (ADR 0013). It does no I/O. Its memory is one page for each level of each tree, plus the chunks that the caller
 * has not written yet.
 */
import { encodeDatabase, encodeMetaPages, metaPages, nodeFlags } from "./format.ts";
import { PageOutput } from "./page-output.ts";
import { TreeWriter } from "./tree-writer.ts";

/** Turns entries into chunks of pages, which follow each other in the file from `firstChunkPosition` on. */
export class DataFileBuilder {
  /** File offset of the first chunk; the meta pages come before it. */
  readonly firstChunkPosition: number;
  readonly #output: PageOutput;
  readonly #trees: ReadonlyMap<string, TreeWriter>;

  /** Creates a builder for a file that has one database for each of `names`, including databases that stay empty. */
  constructor(names: readonly string[], pageBytes: number) {
    this.firstChunkPosition = metaPages * pageBytes;
    this.#output = new PageOutput(pageBytes);
    this.#trees = new Map(names.map((name) => [name, new TreeWriter(this.#output)]));
  }

  /** Returns the writer of one named database. */
  tree(name: string): TreeWriter {
    return this.#trees.get(name)!;
  }

  /** Total size in bytes of the pages that are finished. */
  get sizeBytes(): number {
    return this.#output.pageCount * this.#output.pageBytes;
  }

  get hasChunks(): boolean {
    return this.#output.full.length > 0;
  }

  /** Removes and returns the finished chunks, in file order. */
  takeChunks(): Uint8Array[] {
    return this.#output.full.splice(0);
  }

  /** Recycles the buffer of a chunk that the caller has finished writing. */
  reuse(chunk: Uint8Array): void {
    this.#output.reuse(chunk);
  }

  /** Finishes the last chunks and returns the meta pages, which belong at offset 0. */
  finish(): Uint8Array {
    const output = this.#output;
    const names = new TreeWriter(output);
    for (const name of [...this.#trees.keys()].sort()) {
      const database = encodeDatabase(this.#trees.get(name)!.finish());
      names.add(new TextEncoder().encode(`${name}\0`), database, nodeFlags.database);
    }
    const record = names.finish();
    output.finish();
    return encodeMetaPages(record, { pageBytes: output.pageBytes, pageCount: output.pageCount });
  }
}
