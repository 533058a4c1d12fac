/**
 * Writes a new bbolt file from sorted keys, one complete bucket at a time, with bucket names sorted too. It buffers
 * only a few pages, regardless of the number of keys.
 *
 * The meta pages at the start of a file hold its root and length, which are known only at the end. With random access
 * they are written last. For a stream, pass the same keys twice: first without `write` to measure, then with the
 * resulting layout.
 */

import { writePageHead } from "./leaf-draft.ts";
import { encodeMeta } from "./meta-page.ts";
import { bucketFlag, bucketHeadBytes, pageHeadBytes, pageKinds, usualPageBytes, writeNumber } from "./page-format.ts";
import { PageOutput, type WriteBytes } from "./page-output.ts";
import { TreeWriter } from "./tree-writer.ts";

/** The length of a file and the root of its tree, as recorded in its meta pages. */
export interface FileLayout {
  readonly pageCount: number;
  readonly rootPage: number;
  readonly sizeBytes: number;
}

/** The page size, layout and destination of the file. */
export interface BulkWriterOptions {
  /** The size of a page in bytes. Default: 4096, as in etcd on common platforms. */
  readonly pageSizeBytes?: number;
  /**
   * The layout from measuring the same keys, which lets the file be written sequentially. If absent, the meta pages are
   * written last.
   */
  readonly layout?: FileLayout | undefined;
  /** Receives the bytes of the file. If absent, nothing is written, and only the file's layout is computed. */
  readonly write?: WriteBytes | undefined;
}

const freeListPage = 2;
const firstTreePage = 3;

export class BulkWriter {
  readonly #pageSizeBytes: number;
  readonly #layout: FileLayout | undefined;
  readonly #write: WriteBytes | undefined;
  readonly #output: PageOutput;
  readonly #buckets: TreeWriter;
  #bucket: { readonly name: Uint8Array; readonly tree: TreeWriter } | undefined;

  constructor({ pageSizeBytes = usualPageBytes, layout, write }: BulkWriterOptions) {
    this.#pageSizeBytes = pageSizeBytes;
    this.#layout = layout;
    this.#write = write;
    if (layout !== undefined) this.#writeFirstPages(layout);
    this.#output = new PageOutput(pageSizeBytes, { firstPage: firstTreePage, write });
    this.#buckets = new TreeWriter(this.#output, pageSizeBytes);
  }

  /** Starts a bucket, which receives all keys until the next bucket starts. It may be empty. */
  bucket(name: Uint8Array): void {
    this.#finishBucket();
    this.#bucket = { name: name.slice(), tree: new TreeWriter(this.#output, this.#pageSizeBytes) };
  }

  /** Adds a key to the bucket, copying both arrays. Throws unless it sorts after the bucket's earlier keys. */
  put(key: Uint8Array, value: Uint8Array): void {
    if (this.#bucket === undefined) throw new Error("a key outside any bucket");
    this.#bucket.tree.add({ key, value, flags: 0 });
  }

  /** Finishes the file and returns its layout. Throws if that differs from the layout measured in advance. */
  finish(): FileLayout {
    this.#finishBucket();
    const rootPage = this.#buckets.finish();
    const { pageCount } = this.#output;
    const layout = { pageCount, rootPage, sizeBytes: pageCount * this.#pageSizeBytes };
    if (this.#write === undefined) return layout;

    this.#output.flush();
    if (this.#layout === undefined) this.#writeFirstPages(layout);
    else if (this.#layout.pageCount !== pageCount || this.#layout.rootPage !== rootPage) {
      throw new Error("the keys are not those that were measured");
    }

    return layout;
  }

  #finishBucket(): void {
    if (this.#bucket === undefined) return;

    const { name, tree } = this.#bucket;
    const inline = tree.finishInline();
    const value = new Uint8Array(bucketHeadBytes + (inline ?? []).reduce((size, part) => size + part.length, 0));
    if (inline === undefined) writeNumber(new DataView(value.buffer), 0, tree.finish());

    let at = bucketHeadBytes;
    for (const part of inline ?? []) {
      value.set(part, at);
      at += part.length;
    }

    this.#buckets.add({ key: name, value, flags: bucketFlag });
    this.#bucket = undefined;
  }

  /** Writes the two meta pages, which differ only in their transaction, and an empty free list. */
  #writeFirstPages({ pageCount, rootPage }: FileLayout): void {
    const pageSizeBytes = this.#pageSizeBytes;
    const pages = new Uint8Array(firstTreePage * pageSizeBytes);
    for (const transaction of [0, 1]) {
      const meta = encodeMeta({ pageSizeBytes, rootPage, freeListPage, pageCount, transaction });
      pages.set(meta, transaction * pageSizeBytes);
    }

    const freeList = new DataView(pages.buffer, freeListPage * pageSizeBytes, pageHeadBytes);
    writePageHead(freeList, { id: freeListPage, kind: pageKinds.freeList, count: 0, overflow: 0 });
    this.#write?.(pages, 0);
  }
}
