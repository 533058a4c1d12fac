/**
 * The nodes of one branch or leaf page in memory. Nothing is validated: on a damaged page, results are wrong or an
 * access throws.
 */
import { compareBytes } from "../../../lib/bytes.ts";
import { nodeFlags, nodeHeadBytes, pageHeadBytes, placeBytes, readNumber } from "./format.ts";

/** A buffer that holds one page. Its methods identify a node by the node's byte offset in the buffer. */
export class TreePage {
  readonly bytes: Uint8Array;
  readonly view: DataView;

  constructor(sizeBytes: number) {
    this.bytes = new Uint8Array(sizeBytes);
    this.view = new DataView(this.bytes.buffer);
  }

  get nodeCount(): number {
    return Math.floor(this.view.getUint16(20, true) / placeBytes);
  }

  nodeAt(index: number): number {
    return pageHeadBytes + this.view.getUint16(pageHeadBytes + index * placeBytes, true);
  }

  /** Returns the index of the last node whose key is not above `key`, or 0. */
  lastIndexUpTo(key: Uint8Array): number {
    let low = 0;
    for (let high = this.nodeCount - 1; low < high; ) {
      const middle = (low + high + 1) >>> 1;
      if (compareBytes(this.keyOf(this.nodeAt(middle)), key) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  keyOf(node: number): Uint8Array {
    return this.bytes.subarray(node + nodeHeadBytes, node + nodeHeadBytes + this.view.getUint16(node + 6, true));
  }

  childOf(node: number): number {
    return this.view.getUint32(node, true) + this.view.getUint16(node + 4, true) * 2 ** 32;
  }

  /**
   * Returns the location of a key's value, at offset `at` of this leaf or in `overflowPage`; undefined if the leaf
   * lacks the key.
   */
  findValue(
    key: Uint8Array,
  ): { readonly at: number; readonly sizeBytes: number; readonly overflowPage: number | undefined } | undefined {
    const node = this.nodeAt(this.lastIndexUpTo(key));
    if (compareBytes(this.keyOf(node), key) !== 0) return undefined;
    const at = node + nodeHeadBytes + key.length;
    const isElsewhere = (this.view.getUint16(node + 4, true) & nodeFlags.elsewhere) !== 0;
    return {
      at,
      sizeBytes: this.view.getUint32(node, true),
      overflowPage: isElsewhere ? readNumber(this.view, at) : undefined,
    };
  }
}
