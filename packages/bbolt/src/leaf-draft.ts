/**
 * The leaf page that is being filled. Its elements precede all keys and values, and their count is known only at the
 * end, so the two parts grow in separate buffers, which the next page reuses.
 */
import { elementBytes, pageHeadBytes, pageKinds, writeNumber } from "./page-format.ts";

/** An entry of a leaf page. `flags` is `bucketFlag` if the value is a bucket, and otherwise 0. */
export interface LeafItem {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly flags: number;
}

/**
 * The maximum size in bytes to which a leaf grows by adding overflow pages. A leaf keeps growing while more than a
 * sixteenth of it (an eighth, if it is a single page) would be padding.
 */
const leafBytesMax = 64 * 1024;

export class LeafDraft {
  readonly #pageSizeBytes: number;
  /** The page's header and its elements. Until `finish`, an element's position field is an offset into `#data`. */
  readonly #head: DataView;
  readonly #headBytes: Uint8Array;
  readonly #data: Uint8Array;
  readonly #keepsData: boolean;
  #count = 0;
  #dataBytes = 0;

  /**
   * Creates an empty leaf. If `keepsData` is false, it tracks only sizes, which is enough to compute a file's layout.
   */
  constructor(pageSizeBytes: number, { keepsData }: { keepsData: boolean }) {
    this.#pageSizeBytes = pageSizeBytes;
    this.#headBytes = new Uint8Array(Math.max(pageSizeBytes, leafBytesMax));
    this.#head = new DataView(this.#headBytes.buffer);
    this.#data = new Uint8Array(this.#headBytes.length);
    this.#keepsData = keepsData;
  }

  get count(): number {
    return this.#count;
  }

  get sizeBytes(): number {
    return pageHeadBytes + this.#count * elementBytes + this.#dataBytes;
  }

  /** Appends an entry. Returns false, and changes nothing, if it does not fit. */
  add({ key, value, flags }: LeafItem): boolean {
    const keySize = key.length;
    const valueSize = value.length;
    if (!this.#takes(elementBytes + keySize + valueSize)) return false;

    const at = pageHeadBytes + this.#count * elementBytes;
    this.#head.setUint32(at, flags, true);
    this.#head.setUint32(at + 4, this.#dataBytes, true);
    this.#head.setUint32(at + 8, keySize, true);
    this.#head.setUint32(at + 12, valueSize, true);

    if (this.#keepsData) {
      this.#data.set(key, this.#dataBytes);
      this.#data.set(value, this.#dataBytes + keySize);
    }

    this.#dataBytes += keySize + valueSize;
    this.#count++;
    return true;
  }

  #takes(entryBytes: number): boolean {
    const { sizeBytes } = this;
    const paddingBytes = Math.ceil(sizeBytes / this.#pageSizeBytes) * this.#pageSizeBytes - sizeBytes;
    if (entryBytes <= paddingBytes) return true;
    return (
      sizeBytes + entryBytes <= this.#data.length && paddingBytes > Math.max(sizeBytes, 2 * this.#pageSizeBytes) / 16
    );
  }

  /** Returns a copy of the leaf's first key. If the leaf tracks only sizes, only the result's length is meaningful. */
  firstKey(): Uint8Array {
    return this.#data.slice(0, this.#head.getUint32(pageHeadBytes + 8, true));
  }

  /** Returns the finished page, which must be written before the next entry is added. An inline page has ID 0. */
  finish(id: number): Uint8Array[] {
    const end = pageHeadBytes + this.#count * elementBytes;
    for (let at = pageHeadBytes; at < end; at += elementBytes) {
      this.#head.setUint32(at + 4, end - at + this.#head.getUint32(at + 4, true), true);
    }

    const overflow = Math.ceil(this.sizeBytes / this.#pageSizeBytes) - 1;
    writePageHead(this.#head, { id, kind: pageKinds.leaf, count: this.#count, overflow });
    const parts = [this.#headBytes.subarray(0, end), this.#data.subarray(0, this.#dataBytes)];
    [this.#count, this.#dataBytes] = [0, 0];
    return parts;
  }
}

/** Writes the header that starts every page. */
export function writePageHead(
  view: DataView,
  { id, kind, count, overflow }: { id: number; kind: number; count: number; overflow: number },
): void {
  writeNumber(view, 0, id);
  view.setUint16(8, kind, true);
  view.setUint16(10, count, true);
  view.setUint32(12, overflow, true);
}
