/** A buffer for building one tree page from nodes in key order. It is reused for the next page. */
import { firstTransaction, nodeHeadBytes, pageHeadBytes, placeBytes } from "./format.ts";

export class PageDraft {
  /** The page as it will be written, except for its page number. */
  readonly bytes: Uint8Array;
  readonly #view: DataView;
  /** The offset of the first node from the start of the page. */
  #start: number;
  #count = 0;

  constructor(pageBytes: number, kind: number) {
    this.bytes = new Uint8Array(pageBytes);
    this.#view = new DataView(this.bytes.buffer);
    this.#view.setUint32(8, firstTransaction, true);
    this.#view.setUint16(18, kind, true);
    this.#start = pageBytes;
  }

  get count(): number {
    return this.#count;
  }

  /**
   * Appends a node. Returns false, and changes nothing, if it does not fit. `head` is the node's first six bytes as a
   * number: a value's size plus 2^32 times its flags, or a child's page.
   */
  add(key: Uint8Array, value: Uint8Array, head: number): boolean {
    const view = this.#view;
    const count = this.#count;
    const keyBytes = key.length;
    const size = (nodeHeadBytes + keyBytes + value.length + 1) & -2;
    const at = this.#start - size;
    const placesEnd = pageHeadBytes + (count + 1) * placeBytes;
    if (at < placesEnd) return false;
    view.setUint32(at, head >>> 0, true);
    view.setUint16(at + 4, head / 2 ** 32, true);
    view.setUint16(at + 6, keyBytes, true);
    this.bytes.set(key, at + nodeHeadBytes);
    this.bytes.set(value, at + nodeHeadBytes + keyBytes);
    view.setUint16(placesEnd - placeBytes, at - pageHeadBytes, true);
    this.#start = at;
    this.#count = count + 1;
    return true;
  }

  /** Writes the page header with this page number. The next node starts a new page in the same buffer. */
  finish(page: number): void {
    const view = this.#view;
    view.setBigUint64(0, BigInt(page), true);
    view.setUint16(20, this.#count * placeBytes, true);
    view.setUint16(22, this.#start - pageHeadBytes, true);
    // Zero the gap: leftovers of an earlier page would make files with equal content differ.
    this.bytes.fill(0, pageHeadBytes + this.#count * placeBytes, this.#start);
    this.#count = 0;
    this.#start = this.bytes.length;
  }
}
