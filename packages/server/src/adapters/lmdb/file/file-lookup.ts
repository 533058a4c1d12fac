/**
 * Looks values up in the newest commit of an LMDB data file, with `read` calls instead of the lmdb library. That
 * commit's pages stay intact only while a read transaction that began before the file was opened is still held. The
 * caller must therefore verify the checksum of each value.
 */
import { type DatabaseRecord, decodeDatabase, pageHeadBytes } from "./format.ts";
import { readNewestMeta } from "./meta-page.ts";
import { PageFile } from "./page-file.ts";
import { TreePage } from "./tree-page.ts";

const encoder = new TextEncoder();
/**
 * Maximum size in bytes of a value that is read. A larger size is not trusted, because it may come from a corrupt page.
 */
const valueBytesMax = 16 * 1024 * 1024;
const branchesMax = 256;
/** The buffer for values from overflow pages, which grows as needed. */
let overflow = new Uint8Array(0);

/** Looks up records in an open LMDB data file. Every method throws if the file cannot be read. */
export class FileLookup {
  readonly #file: PageFile;
  readonly #pageBytes: number;
  readonly #leaf: TreePage;
  /** The page number of the page that `#leaf` holds. */
  #leafNumber: number | undefined;
  readonly #branches = new Map<number, TreePage>();
  #names: DatabaseRecord | undefined;

  constructor(path: string, pageBytes: number) {
    this.#file = new PageFile(path);
    this.#pageBytes = pageBytes;
    this.#leaf = new TreePage(pageBytes);
  }

  /** Returns a database by its name, if it exists. */
  database(name: string): DatabaseRecord | undefined {
    this.#names ??= readNewestMeta(this.#file, this.#pageBytes).names;
    const record = this.get(this.#names, encoder.encode(`${name}\0`));
    return record && decodeDatabase(new DataView(record.buffer), record.byteOffset);
  }

  /** Returns the value of a key, which is valid until the next lookup in any file. */
  get({ rootPage, depth }: DatabaseRecord, key: Uint8Array): Uint8Array | undefined {
    if (rootPage === undefined) return undefined;
    let number = rootPage;
    for (let level = 1; level < depth; level++) {
      const branch = this.branch(number);
      number = branch.childOf(branch.nodeAt(branch.lastIndexUpTo(key)));
    }
    const value = this.leaf(number).findValue(key);
    if (value === undefined || value.sizeBytes > valueBytesMax) return undefined;
    const { at, sizeBytes, overflowPage } = value;
    if (overflowPage === undefined) return this.#leaf.bytes.subarray(at, at + sizeBytes);
    if (overflow.length < sizeBytes) overflow = new Uint8Array(2 ** Math.ceil(Math.log2(sizeBytes)));
    const bytes = overflow.subarray(0, sizeBytes);
    this.#file.read(bytes, overflowPage * this.#pageBytes + pageHeadBytes);
    return bytes;
  }

  /** Returns the branch page with this page number. The first `branchesMax` branch pages that are read stay cached. */
  branch(number: number): TreePage {
    let page = this.#branches.get(number);
    if (page !== undefined) return page;
    page = new TreePage(this.#pageBytes);
    this.#file.read(page.bytes, number * this.#pageBytes);
    if (this.#branches.size < branchesMax) this.#branches.set(number, page);
    return page;
  }

  /** Returns the leaf page with this page number. The result is valid until another leaf is read. */
  leaf(number: number): TreePage {
    if (number === this.#leafNumber) return this.#leaf;
    this.#leafNumber = undefined;
    this.#file.read(this.#leaf.bytes, number * this.#pageBytes);
    this.#leafNumber = number;
    return this.#leaf;
  }

  close(): void {
    this.#file.close();
  }
}
