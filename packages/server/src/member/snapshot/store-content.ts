/**
 * Encodes the live store's content as a stream, for a member that is behind the compacted log. There is one record per key-value
 * pair, with big-endian integers, followed by a trailer that detects truncation and corruption:
 *
 *   | 1 byte length of the bucket's name | name | 4 bytes length | key | 4 bytes length | value |
 *   | 0 | 4 bytes CRC-32C of everything before this byte |
 *
 * Members running this implementation exchange snapshots only in this format. It includes the whole v2 tree and can be streamed
 * while the store is read. Snapshots from Go etcd (`etcd-snapshot.ts`) are converted to it before they are stored.
 */
import { joined } from "../../lib/bytes.ts";
import { FrameBuffer } from "../../lib/frame-buffer.ts";
import {
  type BackendPair,
  type BackendView,
  type Bucket,
  buckets,
  isCutSlice,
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

/** Encodes all pairs of a view as a stream. Closes the view when the stream finishes or is aborted. */
export async function* encodeContent(view: BackendView): AsyncGenerator<Uint8Array> {
  const writer = new ContentWriter();
  try {
    for (const pair of pairs(view)) {
      const piece = writer.add(pair);
      if (piece !== undefined) yield piece;
    }
    yield writer.finish();
  } finally {
    view.close();
  }
}

/** Encodes pairs from any source as a content stream. */
export async function* encodePairs(source: AsyncIterable<BackendPair>): AsyncGenerator<Uint8Array> {
  const writer = new ContentWriter();
  for await (const pair of source) {
    const piece = writer.add(pair);
    if (piece !== undefined) yield piece;
  }
  yield writer.finish();
}

/** Buffers records into chunks and computes their running checksum. */
class ContentWriter {
  #records: Uint8Array[] = [];
  #size = 0;
  #crc = 0;

  /** Adds a pair. Returns a chunk once `pieceBytes` are buffered. */
  add(pair: BackendPair): Uint8Array | undefined {
    const record = encodeRecord(pair);
    this.#records.push(record);
    this.#size += record.length;
    return this.#size < pieceBytes ? undefined : this.#piece();
  }

  /** Returns the remaining records followed by the trailer. */
  finish(): Uint8Array {
    const rest = this.#piece();
    const end = new Uint8Array(endBytes);
    new DataView(end.buffer).setUint32(1, this.#crc);
    return joined([rest, end]);
  }

  #piece(): Uint8Array {
    const piece = joined(this.#records);
    this.#records = [];
    this.#size = 0;
    this.#crc = updateCrc32c(this.#crc, piece, 0, piece.length);
    return piece;
  }
}

function* pairs(view: BackendView): Generator<BackendPair> {
  for (const bucket of Object.values(buckets)) {
    let start: Uint8Array = new Uint8Array(0);
    for (;;) {
      const range = { start, limit: sliceEntries, bytesMax: pieceBytes };
      const slice = view.slice(bucket, range);
      for (const { key, value } of slice) yield { bucket, key, value };
      if (!isCutSlice(slice, range)) break;
      start = Uint8Array.of(...slice.at(-1)!.key, 0);
    }
  }
}

function encodeRecord({ bucket, key, value }: BackendPair): Uint8Array {
  const name = new TextEncoder().encode(bucket);
  const record = new Uint8Array(1 + name.length + 8 + key.length + value.length);
  const view = new DataView(record.buffer);
  record[0] = name.length;
  record.set(name, 1);
  let at = 1 + name.length;
  for (const field of [key, value]) {
    view.setUint32(at, field.length);
    record.set(field, at + 4);
    at += 4 + field.length;
  }
  return record;
}

/** Decodes the pairs of a stream, in order. Iteration throws `StoreContentError` if the stream is truncated or corrupt. */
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
    return { bucket: partial.bucket, key: new Uint8Array(partial.key), value: new Uint8Array(value) };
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
  const text = new TextDecoder().decode(name);
  const bucket = names.get(text);
  if (bucket === undefined) throw new StoreContentError(`bucket ${JSON.stringify(text)} is unknown`);
  return bucket;
}
