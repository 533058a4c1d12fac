/**
 * Stores the journal position in the "meta" bucket: 8 bytes of index, then the chain hash. It is committed together with the
 * entries that led to it, so a restarted server, and one that has loaded a checkpoint, can verify the batches that follow.
 */
import type { JournalPosition } from "../../journal/index.ts";
import { type Backend, type BackendPair, buckets } from "../../ports/index.ts";

const key = new TextEncoder().encode("journalPosition");

/** Encodes a journal position as a backend key-value pair, in new buffers. */
export function positionPair({ index, hash }: JournalPosition): BackendPair {
  const value = new Uint8Array(8 + hash.length);
  new DataView(value.buffer).setBigUint64(0, BigInt(index));
  value.set(hash, 8);
  return { bucket: buckets.meta, key: key.slice(), value };
}

/** Stages a write of the journal position that follows the entries being applied. */
export function writePosition(backend: Pick<Backend, "put">, position: JournalPosition): void {
  const pair = positionPair(position);
  backend.put(pair.bucket, pair.key, pair.value);
}

/** Returns the stored journal position, or undefined if the store has applied nothing. */
export function readPosition(backend: Pick<Backend, "get">): JournalPosition | undefined {
  const value = backend.get(buckets.meta, key);
  if (value === undefined) return undefined;
  const index = Number(new DataView(value.buffer, value.byteOffset, 8).getBigUint64(0));
  return { index, hash: new Uint8Array(value.subarray(8)) };
}
