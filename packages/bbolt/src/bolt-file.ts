/** A read-only bbolt file, as of its last transaction. The file must not be modified while it is open. */
import { BoltBucket } from "./bolt-bucket.ts";
import { BoltCorruptionError } from "./bolt-corruption-error.ts";
import { decodeMeta, type Meta, metaPageBytes } from "./meta-page.ts";
import { pageHeadBytes, pageKinds, readNumber } from "./page-format.ts";
import { type BoltSource, PageReader } from "./page-reader.ts";
import { UsedPages } from "./used-pages.ts";

/** The possible page sizes, 1 KiB to 32 MiB. Each is tried to find the second meta page if the first is invalid. */
const pageSizesBytes = Array.from({ length: 16 }, (_, i) => 1024 << i);

export class BoltFile {
  readonly #meta: Meta;
  readonly #reader: PageReader;
  /** The root bucket, whose entries are the file's top-level buckets. */
  readonly root: BoltBucket;

  /**
   * Opens a file by reading its two meta pages. Throws `BoltCorruptionError` if neither is valid, or if the file is
   * shorter than they declare.
   */
  static async open(source: BoltSource): Promise<BoltFile> {
    const meta = await newestMeta(source);
    const size = await source.sizeBytes();
    const expected = meta.pageCount * meta.pageSizeBytes;
    if (size >= expected) return new BoltFile(source, meta);
    throw new BoltCorruptionError({ offset: size, expected: `${expected} bytes`, found: "the end of the file" });
  }

  private constructor(source: BoltSource, meta: Meta) {
    this.#meta = meta;
    this.#reader = new PageReader(source, meta);
    this.root = new BoltBucket(this.#reader, meta.rootPage);
  }

  get pageSizeBytes(): number {
    return this.#meta.pageSizeBytes;
  }

  /** The number of pages in the file, including free pages and meta pages. */
  get pageCount(): number {
    return this.#meta.pageCount;
  }

  /** Whether bbolt has committed a transaction to this file or to its original. False for a file of `BulkWriter`. */
  get isModified(): boolean {
    return this.#meta.transaction > 1;
  }

  /** Returns the top-level bucket with this name, or undefined if there is none. */
  bucket(name: string): Promise<BoltBucket | undefined> {
    return this.root.bucket(new TextEncoder().encode(name));
  }

  /**
   * Reads the whole file, like bbolt's `check`: all pages are intact, keys are sorted, and each page is free or belongs
   * to one bucket. Throws the first `BoltCorruptionError`.
   */
  async check(): Promise<void> {
    const used = new UsedPages(this.#reader);
    const { freeListPage, rootPage } = this.#meta;
    if (freeListPage !== undefined) {
      const list = await this.#freeList(freeListPage);
      for (let n = 0; n < list.byteLength / this.pageSizeBytes; n++) used.use(freeListPage + n);
      for (const id of freeIds(list, freeListPage * this.pageSizeBytes)) used.use(id);
    }

    await readAll(new BoltBucket(used, rootPage));
    if (freeListPage !== undefined) used.checkAll();
  }

  /** Reads the free list's page, including its overflow pages. */
  async #freeList(id: number): Promise<DataView> {
    const head = new DataView((await this.#reader.read(id, 1)).buffer);
    const kind = head.getUint16(8, true);
    if (kind === pageKinds.freeList) {
      return new DataView((await this.#reader.read(id, 1 + head.getUint32(12, true))).buffer);
    }
    const offset = id * this.pageSizeBytes + 8;
    throw new BoltCorruptionError({ offset, expected: "a freelist page", found: `kind ${kind}` });
  }
}

async function readAll(bucket: BoltBucket): Promise<void> {
  for await (const entries of bucket.slices()) {
    for (const entry of entries) if (entry.isBucket) await readAll(bucket.open(entry));
  }
}

function freeIds(page: DataView, offset: number): number[] {
  const count = page.getUint16(10, true);
  const isLong = count === 0xffff;

  const first = pageHeadBytes + (isLong ? 8 : 0);
  const size = (isLong ? readNumber(page, pageHeadBytes) : count) * 8;
  if (first + size > page.byteLength) {
    const found = `a list of ${size} bytes`;
    throw new BoltCorruptionError({ offset: offset + 10, expected: `at most ${page.byteLength} bytes`, found });
  }

  return Array.from({ length: size / 8 }, (_, i) => readNumber(page, first + i * 8));
}

/** Returns the meta page of the last transaction. If neither meta page is valid, throws the error of the first one. */
async function newestMeta(source: BoltSource): Promise<Meta> {
  const first = await metaAt(source, 0);
  const places = first instanceof BoltCorruptionError ? pageSizesBytes : [first.pageSizeBytes];
  let newest = first;
  for (const place of places) {
    const second = await metaAt(source, place);
    if (second instanceof BoltCorruptionError || second.pageSizeBytes !== place) continue;
    if (newest instanceof BoltCorruptionError || second.transaction > newest.transaction) newest = second;
  }

  if (newest instanceof BoltCorruptionError) throw newest;
  return newest;
}

async function metaAt(source: BoltSource, offset: number): Promise<Meta | BoltCorruptionError> {
  const page = new Uint8Array(metaPageBytes);
  const size = await source.read(page, offset);
  const meta = decodeMeta(page.subarray(0, size), offset);
  if (meta instanceof BoltCorruptionError || pageSizesBytes.includes(meta.pageSizeBytes)) return meta;
  return new BoltCorruptionError({ offset, expected: "a valid page size", found: `${meta.pageSizeBytes}` });
}
