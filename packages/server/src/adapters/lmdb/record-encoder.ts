/** Chooses the layout of a record and encodes it: see `record-format.ts`. */
import { type Bucket, buckets } from "../../ports/index.ts";
import { updateCrc32c } from "../../storage/wal/index.ts";
import { compress } from "./compression.ts";
import { nodeBytesMax, nodeHeadBytes, pageHeadBytes } from "./file/index.ts";
import { checksumOf, headerBytes, layouts, outlinedHead, pageBytes, type StoredRecord } from "./record-format.ts";

const slabBytes = 64 * 1024;
/** The maximum size of a key plus its value that LMDB stores in a leaf page, and not in overflow pages. */
const inlineBytesMax = nodeBytesMax(pageBytes) - nodeHeadBytes;
/**
 * Maximum size of an outline (a KeyValue without its value). A record with a larger outline uses the `whole` or `split`
 * layout.
 */
const outlineBytesMax = 1024;
/** Protobuf tags of mvccpb.KeyValue: the key, the value, and the revisions and version between them. */
const tags = { key: 0x0a, value: 0x2a, numbers: [0x10, 0x18, 0x20] } as const;

/** Encodes records. Small heads share slabs of memory, which saves allocations and LMDB's address lookups. */
export class RecordEncoder {
  /** Whether payloads are compressed where that saves space. */
  compresses = false;
  #slab = new Uint8Array(0);
  #used = 0;

  /** Returns the stored form of a value. The body may be a view of that value. */
  encode(bucket: Bucket, key: Uint8Array, value: Uint8Array): StoredRecord {
    const inlineBytes = inlineBytesMax - key.length;
    const fitsLeaf = headerBytes + value.length <= inlineBytes;
    const outlined = bucket === buckets.key && (this.compresses || !fitsLeaf) ? this.#outlined(key, value) : undefined;
    if (outlined !== undefined) return outlined;
    const bodyBytes = fitsLeaf
      ? 0
      : bodyBytesOf(value.length, { inlineBytes, tailBytesMax: inlineBytes - headerBytes });
    // If the body would hold the entire value, store the value in the head: that takes the same space, and saves a
    // lookup.
    const isWhole = fitsLeaf || bodyBytes === value.length;
    const tail = isWhole ? value : value.subarray(bodyBytes);
    const head = this.#allocate(headerBytes + tail.length);
    writeNumber(head, { at: 0, bytes: 4 }, checksumOf(bucket, key, value));
    head[headerBytes - 1] = isWhole ? layouts.whole : layouts.split;
    head.set(tail, headerBytes);
    return { head, body: isWhole ? undefined : value.subarray(0, bodyBytes) };
  }

  /**
   * Encodes a KeyValue in an outlined layout. Returns undefined if it has no value, too long an outline, or is small
   * and uncompressed.
   */
  #outlined(key: Uint8Array, value: Uint8Array): StoredRecord | undefined {
    const field = valueFieldOf(value);
    if (field === undefined || value.length - (field.end - field.start) > outlineBytesMax) return undefined;
    const plain = value.subarray(field.start, field.end);
    const compressed = this.compresses ? compress(plain) : undefined;
    const inlineBytes = inlineBytesMax - key.length;
    if (compressed === undefined && headerBytes + value.length <= inlineBytes) return undefined;
    const payload = compressed ?? plain;
    const outlineEnd = outlinedHead.outline + value.length - plain.length;
    const tailBytesMax = inlineBytes - outlineEnd;
    const bodyBytes = payload.length <= tailBytesMax ? 0 : bodyBytesOf(payload.length, { inlineBytes, tailBytesMax });
    const head = this.#allocate(outlineEnd + payload.length - bodyBytes);
    const compressedLayout = bodyBytes === 0 ? layouts.compressedInline : layouts.compressed;
    head[outlinedHead.layout] = compressed === undefined ? layouts.outlined : compressedLayout;
    writeNumber(head, { at: outlinedHead.payloadChecksum, bytes: 4 }, updateCrc32c(0, payload, 0, payload.length));
    writeNumber(head, { at: outlinedHead.valueSize, bytes: 4 }, field.valueBytes);
    writeNumber(head, { at: outlinedHead.outlineSize, bytes: 2 }, outlineEnd - outlinedHead.outline);
    writeNumber(head, { at: outlinedHead.payloadOffset, bytes: 2 }, field.start);
    head.set(value.subarray(0, field.start), outlinedHead.outline);
    head.set(value.subarray(field.end), outlinedHead.outline + field.start);
    head.set(payload.subarray(bodyBytes), outlineEnd);
    const checksum = checksumOf(buckets.key, key, head.subarray(outlinedHead.layout, outlineEnd));
    writeNumber(head, { at: 0, bytes: 4 }, checksum);
    return { head, body: bodyBytes === 0 ? undefined : payload.subarray(0, bodyBytes) };
  }

  #allocate(size: number): Uint8Array {
    if (size > pageBytes) return new Uint8Array(size);
    if (this.#used + size > this.#slab.length) {
      this.#slab = new Uint8Array(slabBytes);
      this.#used = 0;
    }
    this.#used += size;
    return this.#slab.subarray(this.#used - size, this.#used);
  }
}

/**
 * Returns how many of a value's `bytes` go into the body: as many as fill whole overflow pages or, for a smaller value,
 * half a leaf page. If the rest (the tail) would be too long for the head, all bytes go into the body.
 */
function bodyBytesOf(bytes: number, room: { readonly inlineBytes: number; readonly tailBytesMax: number }): number {
  const fullPages = Math.floor((pageHeadBytes + bytes) / pageBytes);
  const bodyBytes = fullPages === 0 ? Math.min(room.inlineBytes, bytes) : fullPages * pageBytes - pageHeadBytes;
  return bytes - bodyBytes <= room.tailBytesMax ? bodyBytes : bytes;
}

/**
 * Returns the byte range of the value field in an encoded KeyValue, including its tag and length. Returns undefined if
 * the bytes are not a KeyValue with that field.
 */
function valueFieldOf(record: Uint8Array): { start: number; end: number; valueBytes: number } | undefined {
  let at = 0;
  const varint = () => {
    let value = 0;
    for (let scale = 1; at < record.length; scale *= 128) {
      const byte = record[at++]!;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) break;
    }
    return value;
  };
  if (record[at++] !== tags.key) return undefined;
  const keyBytes = varint();
  at += keyBytes;
  for (const tag of tags.numbers) {
    if (record[at] !== tag) continue;
    at++;
    varint();
  }
  const start = at;
  if (record[at++] !== tags.value) return undefined;
  const valueBytes = varint();
  // Readers compute the field's size from the value's size, so the length prefix must use the shortest varint encoding.
  const isShortest = record[at - 1] !== 0;
  return isShortest && at + valueBytes <= record.length ? { start, end: at + valueBytes, valueBytes } : undefined;
}

function writeNumber(head: Uint8Array, { at, bytes }: { at: number; bytes: number }, value: number): void {
  for (let i = 0; i < bytes; i++) head[at + i] = value >>> (8 * i);
}
