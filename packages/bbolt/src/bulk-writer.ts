/**
 * Writes a new bbolt file from keys in order: bucket after bucket, each whole before the next, names in order too. Held are some
 * pages, however many keys there are.
 *
 * The first pages of a file say where its tree begins and how long it is, which is known at the end only. Where a file can be
 * written to at any place, they are written last. A stream that is sent as it is made takes the same keys twice: first to measure,
 * without `write`, then with the layout that came of it.
 */

import { writePageHead } from "./leaf-draft.ts";
import { encodeMeta } from "./meta-page.ts";
import { bucketFlag, bucketHeadBytes, pageHeadBytes, pageKinds, usualPageBytes, writeNumber } from "./page-format.ts";
import { PageOutput, type WriteBytes } from "./page-output.ts";
import { TreeWriter } from "./tree-writer.ts";

/** The length of a file and the root of its tree, as its first pages say them. */
export interface FileLayout {
  readonly pageCount: number;
  readonly rootPage: number;
  readonly sizeBytes: number;
}

/** How the file is made, and where it goes. */
export interface BulkWriterOptions {
  /** 4096 unless given: what etcd has on the usual machines. */
  readonly pageSizeBytes?: number;
  /** The result of measuring the same keys: the file comes from its first byte to its last. Absent: its first pages come last. */
  readonly layout?: FileLayout | undefined;
  /** Absent: nothing is written, only measured. */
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

  /** Adds a key to the bucket; both arrays are copied. Throws when it does not sort behind all before it. */
  put(key: Uint8Array, value: Uint8Array): void {
    if (this.#bucket === undefined) throw new Error("a key outside any bucket");
    this.#bucket.tree.add({ key, value, flags: 0 });
  }

  /** Ends the file. Throws when it is not the one that was measured. */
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

  /** The two meta pages, alike but for their transaction, and an empty free list. */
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
