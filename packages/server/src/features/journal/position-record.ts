/**
 * Stores the journal position in the "meta" bucket: 8 bytes of index, then the chain hash. It is committed together
 * with the entries that led to it, so a restarted server, and one that has loaded a checkpoint, can verify the batches
 * that follow.
 */

import { decodeText, encodeText } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { equalBytes, joined } from "../../lib/bytes.ts";
import { type Backend, type BackendPair, buckets } from "../../ports/index.ts";
import type { JournalOrigin, JournalPosition } from "./database.ts";

const key = encodeText("journalPosition");
const originKey = encodeText("journalOrigin");
const anchorsKey = encodeText("journalAnchors");
const positionBytes = 40;

/** Encodes a journal position as a backend key-value pair, in new buffers. */
function positionPair({ index, hash }: JournalPosition): BackendPair {
  assert(Number.isSafeInteger(index) && index >= 0 && hash.length === 32, "a position is an index and a SHA-256");
  const value = new Uint8Array(8 + hash.length);
  new DataView(value.buffer).setBigUint64(0, BigInt(index));
  value.set(hash, 8);
  return { bucket: buckets.meta, key: key.slice(), value };
}

/** Stages a write of the journal position that is reached once the current entries are applied. */
export function writePosition(backend: Pick<Backend, "put">, position: JournalPosition): void {
  const pair = positionPair(position);
  backend.put(pair.bucket, pair.key, pair.value);
}

/** Returns the stored journal position, or undefined if the store has applied nothing. */
export function readPosition(backend: Pick<Backend, "get">): JournalPosition | undefined {
  const value = backend.get(buckets.meta, key);
  return value && decodePosition(value);
}

function decodePosition(value: Uint8Array): JournalPosition {
  const index = Number(new DataView(value.buffer, value.byteOffset, 8).getBigUint64(0));
  return { index, hash: new Uint8Array(value.subarray(8, positionBytes)) };
}

/** Stages a write of the database instance that the batches being applied came from, unless it is stored already. */
export function writeOrigin(backend: Pick<Backend, "get" | "put">, origin: JournalOrigin | undefined): void {
  const value = encodeText(origin === undefined ? "" : JSON.stringify(origin));
  const stored = backend.get(buckets.meta, originKey);
  if (stored === undefined || !equalBytes(stored, value)) backend.put(buckets.meta, originKey.slice(), value);
}

/** Returns the database instance that the last applied batch came from, or undefined if it is unknown. */
export function readOrigin(backend: Pick<Backend, "get">): JournalOrigin | undefined {
  const text = decodeText(backend.get(buckets.meta, originKey));
  return text.startsWith("{") ? (JSON.parse(text) as JournalOrigin) : undefined;
}

/**
 * Two positions after which a store has applied no change (see `isChange`). A journal that contains either of them has
 * lost no change that the store has applied.
 */
export type Anchors = readonly [older: JournalPosition, newer: JournalPosition];

/** Stages a write of the anchors that hold at `position`. */
export function writeAnchors(backend: Pick<Backend, "put">, position: JournalPosition, anchors: Anchors): void {
  backend.put(buckets.meta, anchorsKey.slice(), joined([position, ...anchors].map((one) => positionPair(one).value)));
}

/** Returns the anchors of a store at `position`. Releases before 1.4 leave those of an earlier position behind. */
export function readAnchors(backend: Pick<Backend, "get">, position: JournalPosition): Anchors {
  const value = backend.get(buckets.meta, anchorsKey);
  if (value === undefined || !equalBytes(decodePosition(value).hash, position.hash)) return [position, position];
  return [decodePosition(value.subarray(positionBytes)), decodePosition(value.subarray(2 * positionBytes))];
}
