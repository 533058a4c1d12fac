/**
 * Tracks how many leaf pages the records of bucket "key" would take after a defragmentation. New revisions are always
 * appended, so the holes that a compaction leaves between older records are never filled again.
 *
 * The count is exact when a file is opened, and each commit then adds an estimate for its changes. Nothing is stored.
 */
import { elsewhereBytes, nodeBytesMax, nodeHeadBytes, pageHeadBytes, placeBytes } from "./file/index.ts";
import { hasBody, layoutOf, layouts, omittedBytesOf, pageBytes } from "./record-format.ts";

/** A number of leaf pages in each of the two databases of bucket "key". It may have a fraction. */
export interface KeyLeaves {
  heads: number;
  bodies: number;
}

const roomBytes = pageBytes - pageHeadBytes;
const inlineBytesMax = nodeBytesMax(pageBytes) - nodeHeadBytes;

/** Counts the leaf pages that entries fill if they are packed in the order of the calls. */
export class LeafCounter {
  pages = 0;
  #leftBytes = 0;

  /** Adds an entry. Of a value in overflow pages, `value` may be only the beginning. */
  readonly add = (key: Uint8Array, value: Uint8Array, isOverflow: boolean): void => {
    const bytes = nodeBytes(key.length + (isOverflow ? elsewhereBytes : value.length));
    if (bytes > this.#leftBytes) {
      this.pages++;
      this.#leftBytes = roomBytes;
    }
    this.#leftBytes -= bytes;
  };
}

/** Adds the share of a page that a record takes among records of its size, or with `sign` -1 subtracts it. */
export function countRecord(leaves: KeyLeaves, record: { key: Uint8Array; head: Uint8Array }, sign: 1 | -1): void {
  const { key, head } = record;
  const isInline = key.length + head.length <= inlineBytesMax;
  leaves.heads += sign * shareOf(key.length + (isInline ? head.length : elsewhereBytes));
  if (!hasBody(head)) return;

  // A body is half a leaf, or whole overflow pages. If the head does not show which, assume the one with more leaves.
  const isOverflow = layoutOf(head) === layouts.outlined && omittedBytesOf(head) >= roomBytes;
  leaves.bodies += sign * shareOf(isOverflow ? key.length + elsewhereBytes : inlineBytesMax);
}

function shareOf(entryBytes: number): number {
  return 1 / Math.floor(roomBytes / nodeBytes(entryBytes));
}

function nodeBytes(entryBytes: number): number {
  return ((nodeHeadBytes + entryBytes + 1) & -2) + placeBytes;
}
