/**
 * Encodes the backend's content as a stream, for a member that is behind the compacted log. There is one record per
 * key-value pair, with big-endian integers, followed by a trailer that detects truncation and corruption:
 *
 *   | 1 byte length of the bucket's name | name | 4 bytes length | key | 4 bytes length | value |
 *   | 0 | 4 bytes CRC-32C of everything before this byte |
 *
 * Members running this implementation exchange snapshots only in this format. It includes the whole v2 tree and can be
 * streamed while the store is read. Snapshots from Go etcd have another format: see `etcd-snapshot.ts`.
 */
import { joined } from "../../lib/bytes.ts";
import {
  type BackendEntry,
  type BackendPair,
  type BackendView,
  type Bucket,
  buckets,
  type PairSlice,
  SlicedPairs,
} from "../../ports/index.ts";
import { updateCrc32c } from "../../storage/wal/index.ts";

/** Maximum number of key-value pairs per backend scan, so that a scan takes a millisecond or two. */
const sliceEntries = 500;
const pieceBytes = 256 * 1024;
/** Maximum size of a key or value. A larger length indicates a corrupt stream. */
const fieldBytesMax = 512 * 1024 * 1024;
const endBytes = 5;

/** Thrown when a content stream is truncated or corrupt. */
export class StoreContentError extends Error {
  override readonly name = "StoreContentError";
}

/**
 * Encodes all key-value pairs of a backend view as a stream. Closes the view when the stream finishes or is aborted.
 */
export async function* encodeContent(view: BackendView): AsyncGenerator<Uint8Array> {
  const writer = new ContentWriter();
  try {
    for (const bucket of Object.values(buckets)) {
      for (let start: Uint8Array | undefined = new Uint8Array(0); start !== undefined; ) {
        const range = { start, limit: sliceEntries, bytesMax: pieceBytes };
        start = view.scan(bucket, range, (key, value) => writer.add({ bucket, key, value }));
        if (writer.isFull) yield writer.takePiece();
      }
    }
    yield writer.finish();
  } finally {
    view.close();
  }
}

/** Encodes key-value pairs from any source as a content stream. */
export async function* encodePairs(source: AsyncIterable<BackendPair>): AsyncGenerator<Uint8Array> {
  const writer = new ContentWriter();
  for await (const pair of source) {
    writer.add(pair);
    if (writer.isFull) yield writer.takePiece();
  }
  yield writer.finish();
}

/** Buffers records into pieces and computes their running checksum. */
class ContentWriter {
  #bytes = new Uint8Array(0);
  #view = new DataView(this.#bytes.buffer);
  #size = 0;
  #crc = 0;

  get isFull(): boolean {
    return this.#size >= pieceBytes;
  }

  /** Copies a pair into the buffer. */
  add({ bucket, key, value }: BackendPair): void {
    const keyAt = this.#size + 1 + bucket.length + 4;
    const valueAt = keyAt + key.length + 4;
    this.#reserve(valueAt + value.length);
    this.#bytes[this.#size] = bucket.length;
    for (let at = 0; at < bucket.length; at++) this.#bytes[this.#size + 1 + at] = bucket.charCodeAt(at);
    this.#view.setUint32(keyAt - 4, key.length);
    this.#bytes.set(key, keyAt);
    this.#view.setUint32(valueAt - 4, value.length);
    this.#bytes.set(value, valueAt);
    this.#size = valueAt + value.length;
  }

  /** Returns the buffered records in a separate byte array. */
  takePiece(): Uint8Array {
    const piece = this.#bytes.slice(0, this.#size);
    this.#size = 0;
    this.#crc = updateCrc32c(this.#crc, piece, 0, piece.length);
    return piece;
  }

  /** Returns the remaining records followed by the trailer. */
  finish(): Uint8Array {
    const rest = this.takePiece();
    const end = new Uint8Array(endBytes);
    new DataView(end.buffer).setUint32(1, this.#crc);
    return joined([rest, end]);
  }

  #reserve(size: number): void {
    if (size <= this.#bytes.length) return;
    const grown = new Uint8Array(size + Math.min(size, pieceBytes));
    grown.set(this.#bytes.subarray(0, this.#size));
    this.#bytes = grown;
    this.#view = new DataView(grown.buffer);
  }
}

/**
 * Decodes the pairs of a stream, in order; values are views of its chunks. Iteration throws `StoreContentError` if the
 * stream is truncated or corrupt.
 */
export function decodeContent(content: AsyncIterable<Uint8Array>): SlicedPairs {
  return new SlicedPairs(decodeSlices(content));
}

async function* decodeSlices(content: AsyncIterable<Uint8Array>): AsyncGenerator<PairSlice> {
  const reader = new ContentReader();
  for await (const chunk of content) yield* reader.push(chunk);
  reader.finish();
}

/** Decodes whole records in place. The start of an incomplete record is buffered until enough bytes have arrived. */
class ContentReader {
  #buffered: Uint8Array[] = [];
  #bufferedBytes = 0;
  /** The minimum size in bytes of the next record or the trailer. Decoding waits until that many bytes are buffered. */
  #neededBytes = endBytes;
  #bucket: Bucket = buckets.key;
  #crc = 0;
  #ended = false;

  push(chunk: Uint8Array): PairSlice[] {
    if (chunk.length === 0) return [];
    if (this.#ended) throw new StoreContentError("unexpected data after the end of the content");

    this.#buffered.push(chunk);
    this.#bufferedBytes += chunk.length;
    if (this.#bufferedBytes < this.#neededBytes) return [];

    const bytes = this.#buffered.length === 1 ? chunk : joined(this.#buffered);
    const { slices, end } = this.#decode(bytes);
    this.#crc = updateCrc32c(this.#crc, bytes, 0, end);
    this.#buffered = end === bytes.length ? [] : [bytes.subarray(end)];
    this.#bufferedBytes = bytes.length - end;
    if (this.#bufferedBytes >= endBytes && bytes[end] === 0) this.#end(bytes.subarray(end));
    return slices;
  }

  finish(): void {
    if (!this.#ended) throw new StoreContentError("the content is truncated");
  }

  /** Returns the complete records at the start of `bytes`, and where they end. */
  #decode(bytes: Uint8Array): { slices: PairSlice[]; end: number } {
    const { buffer, byteOffset, length } = bytes;
    const view = new DataView(buffer, byteOffset, length);
    const slices: { bucket: Bucket; entries: BackendEntry[] }[] = [];
    /**
     * Returns the end offset of the field whose length prefix is at `at`, or the end of the prefix if that is
     * incomplete.
     */
    const endOfField = (at: number) => at + 4 + (at + 4 > length ? 0 : checkedLength(view.getUint32(at)));
    let at = 0;

    while (at + endBytes <= length && bytes[at] !== 0) {
      const nameEnd = at + 1 + bytes[at]!;
      const keyEnd = endOfField(nameEnd);
      const end = endOfField(keyEnd);
      if (end > length) {
        this.#neededBytes = end - at;
        return { slices, end: at };
      }

      if (!namesBucket(bytes, at, this.#bucket)) this.#bucket = bucketOf(bytes.subarray(at + 1, nameEnd));
      if (slices[slices.length - 1]?.bucket !== this.#bucket) slices.push({ bucket: this.#bucket, entries: [] });

      // Copy the key, so that a reference to it does not keep the whole chunk in memory.
      const key = new Uint8Array(keyEnd - nameEnd - 4);
      for (let i = 0; i < key.length; i++) key[i] = bytes[nameEnd + 4 + i]!;
      const value = new Uint8Array(buffer, byteOffset + keyEnd + 4, end - keyEnd - 4);
      slices[slices.length - 1]!.entries.push({ key, value });
      at = end;
    }

    this.#neededBytes = endBytes;
    return { slices, end: at };
  }

  #end(trailer: Uint8Array): void {
    const expected = new DataView(trailer.buffer, trailer.byteOffset).getUint32(1);
    if (expected !== this.#crc) throw new StoreContentError(`checksum ${expected}, computed ${this.#crc}`);
    if (trailer.length > endBytes) throw new StoreContentError("unexpected data after the end of the content");
    this.#ended = true;
  }
}

function checkedLength(length: number): number {
  if (length > fieldBytesMax) throw new StoreContentError(`a field of ${length} bytes`);
  return length;
}

/** Returns whether the record at `at` belongs to `bucket`. */
function namesBucket(bytes: Uint8Array, at: number, bucket: Bucket): boolean {
  if (bytes[at] !== bucket.length) return false;
  for (let i = 0; i < bucket.length; i++) if (bytes[at + 1 + i] !== bucket.charCodeAt(i)) return false;
  return true;
}

const names = new Map<string, Bucket>(Object.values(buckets).map((bucket) => [bucket, bucket]));

function bucketOf(name: Uint8Array): Bucket {
  const text = String.fromCharCode(...name);
  const bucket = names.get(text);
  if (bucket === undefined) throw new StoreContentError(`bucket ${JSON.stringify(text)} is unknown`);
  return bucket;
}
