/**
 * Encodes the live store's content as a stream, for a member that is behind the compacted log. There is one record per key-value
 * pair, with big-endian integers, followed by a trailer that detects truncation and corruption:
 *
 *   | 1 byte length of the bucket's name | name | 4 bytes length | key | 4 bytes length | value |
 *   | 0 | 4 bytes CRC-32C of everything before this byte |
 *
 * Members running this implementation exchange snapshots only in this format. It includes the whole v2 tree and can be streamed
 * while the store is read. Snapshots from Go etcd have their own: see `etcd-snapshot.ts`.
 */
import { joined } from "../../lib/bytes.ts";
import { FrameBuffer } from "../../lib/frame-buffer.ts";
import {
  type BackendPair,
  type BackendView,
  type Bucket,
  buckets,
  type PairSlice,
  SlicedPairs,
  sliced,
} from "../../ports/index.ts";
import { updateCrc32c } from "../../wal/index.ts";

/** Maximum entries per read (fewer if they are large), which takes a millisecond or two. */
const sliceEntries = 500;
const pieceBytes = 256 * 1024;
/** Maximum size of a key or value. A larger length indicates a corrupt stream. */
const fieldBytesMax = 512 * 1024 * 1024;
const endBytes = 5;

/** Thrown when a content stream is truncated or corrupt. */
export class StoreContentError extends Error {
  override readonly name = "StoreContentError";
}

/** Encodes all key-value pairs of a backend view as a stream. Closes the view when the stream finishes or is aborted. */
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
 * Decodes the pairs of a stream, in order; values are views of its chunks. Iteration throws `StoreContentError` if the stream is truncated
 * or corrupt.
 */
export function decodeContent(content: AsyncIterable<Uint8Array>): SlicedPairs {
  return new SlicedPairs(decodeSlices(content));
}

async function* decodeSlices(content: AsyncIterable<Uint8Array>): AsyncGenerator<PairSlice> {
  const reader = new ContentReader();
  for await (const chunk of content) yield* sliced(reader.push(chunk));
  reader.finish();
}

/** The fields received so far of the record being decoded. */
interface PartialRecord {
  readonly nameLength: number;
  bucket: Bucket | undefined;
  key: Uint8Array | undefined;
  fieldLength: number | undefined;
}

class ContentReader {
  readonly #buffer = new FrameBuffer();
  #partial: PartialRecord | undefined;
  #crc = 0;
  #ended = false;

  *push(chunk: Uint8Array): Generator<BackendPair> {
    if (this.#ended && chunk.length > 0) throw new StoreContentError("unexpected data after the end of the content");
    this.#buffer.push(chunk);
    for (;;) {
      const pair = this.#next();
      if (pair === undefined) return;
      yield pair;
    }
  }

  finish(): void {
    if (!this.#ended) throw new StoreContentError("the content is truncated");
  }

  #next(): BackendPair | undefined {
    if (this.#ended) return undefined;
    if (this.#partial === undefined) {
      if (this.#buffer.length < endBytes) return undefined;
      const nameLength = this.#buffer.byte();
      if (nameLength === 0) return this.#end();
      this.#count(Uint8Array.of(nameLength));
      this.#partial = { nameLength, bucket: undefined, key: undefined, fieldLength: undefined };
    }
    return this.#continue(this.#partial);
  }

  #continue(partial: PartialRecord): BackendPair | undefined {
    if (partial.bucket === undefined) {
      const name = this.#take(partial.nameLength);
      if (name === undefined) return undefined;
      partial.bucket = bucketOf(name);
    }
    partial.key ??= this.#field(partial);
    if (partial.key === undefined) return undefined;
    const value = this.#field(partial);
    if (value === undefined) return undefined;
    this.#partial = undefined;
    return {
      bucket: partial.bucket,
      key: new Uint8Array(partial.key),
      value: new Uint8Array(value.buffer, value.byteOffset, value.length),
    };
  }

  #field(partial: PartialRecord): Uint8Array | undefined {
    if (partial.fieldLength === undefined) {
      const length = this.#take(4);
      if (length === undefined) return undefined;
      partial.fieldLength = new DataView(length.buffer, length.byteOffset, 4).getUint32(0);
      if (partial.fieldLength > fieldBytesMax) throw new StoreContentError(`a field of ${partial.fieldLength} bytes`);
    }
    const field = this.#take(partial.fieldLength);
    if (field !== undefined) partial.fieldLength = undefined;
    return field;
  }

  #take(size: number): Uint8Array | undefined {
    const bytes = this.#buffer.take(size);
    if (bytes !== undefined) this.#count(bytes);
    return bytes;
  }

  #count(bytes: Uint8Array): void {
    this.#crc = updateCrc32c(this.#crc, bytes, 0, bytes.length);
  }

  #end(): undefined {
    const stored = this.#buffer.take(4)!;
    const expected = new DataView(stored.buffer, stored.byteOffset, 4).getUint32(0);
    if (expected !== this.#crc) throw new StoreContentError(`checksum ${expected}, computed ${this.#crc}`);
    if (this.#buffer.length > 0) throw new StoreContentError("unexpected data after the end of the content");
    this.#ended = true;
  }
}

const names = new Map<string, Bucket>(Object.values(buckets).map((bucket) => [bucket, bucket]));

function bucketOf(name: Uint8Array): Bucket {
  const text = String.fromCharCode(...name);
  const bucket = names.get(text);
  if (bucket === undefined) throw new StoreContentError(`bucket ${JSON.stringify(text)} is unknown`);
  return bucket;
}
