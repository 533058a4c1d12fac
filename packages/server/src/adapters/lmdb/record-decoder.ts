/**
 * Verifies stored records and assembles their values: see `record-format.ts`. Like lmdb, it reuses its buffers, so a
 * result is valid until the next read from any store. The decoding functions return undefined for a damaged record.
 */
import type { Bucket } from "../../ports/index.ts";
import { updateCrc32c } from "../../storage/wal/index.ts";
import { compressedBytesMax, decompress, slackBytes, type Workspace } from "./compression.ts";
import {
  checksumOf,
  hasBody,
  headerBytes,
  layoutOf,
  layouts,
  outlinedHead,
  pageBytes,
  storedChecksum,
  uint32At,
} from "./record-format.ts";

/**
 * The shared buffer in which values are assembled. A value that does not fit gets a buffer of its own. The shared
 * buffer's pages take no memory until they are used.
 */
const assembled = workspaceOf(2 * 1024 * 1024);
const compressed = workspaceOf(compressedBytesMax + slackBytes);
/** A buffer for a copy of the head. The copy is needed because looking up the body overwrites lmdb's buffer. */
const keptHead = new Uint8Array(pageBytes);
const noBytes = new Uint8Array(0);

/** The bucket and key of a record, and a function that looks up its body. */
export interface RecordSource {
  readonly bucket: Bucket;
  readonly key: Uint8Array;
  bodyOf(bucket: Bucket, key: Uint8Array): Uint8Array | undefined;
}

/** Returns the value of a record, or undefined if the record is corrupt. */
export function decodeValue(head: Uint8Array, source: RecordSource): Uint8Array | undefined {
  const checksum = storedChecksum(head);
  const layout = layoutOf(head);
  if (layout !== layouts.whole && layout !== layouts.split) return outlinedValue(head, source);
  const value = layout === layouts.whole ? head.subarray(headerBytes) : splitValue(head, source);
  return value !== undefined && checksumOf(source.bucket, source.key, value) === checksum ? value : undefined;
}

/**
 * For a record in an outlined layout, returns its outline (the KeyValue without its value) without reading the body.
 * For any other record, returns the whole value.
 */
export function decodeOutline(head: Uint8Array, source: RecordSource): Uint8Array | undefined {
  const layout = layoutOf(head);
  if (layout === layouts.whole || layout === layouts.split) return decodeValue(head, source);
  const end = verifiedOutlineEnd(head, source);
  return end === undefined ? undefined : head.subarray(outlinedHead.outline, end);
}

/** Returns whether a decoded value has a buffer of its own, so that the next read does not overwrite it. */
export function isOwnBuffer(value: Uint8Array, head: Uint8Array): boolean {
  return value.buffer !== assembled.bytes.buffer && value.buffer !== head.buffer;
}

function splitValue(head: Uint8Array, { bucket, key, bodyOf }: RecordSource): Uint8Array | undefined {
  if (head.length > keptHead.length) return undefined;
  keptHead.set(head);
  const body = bodyOf(bucket, key);
  if (body === undefined) return undefined;
  const value = bufferFor(body.length + head.length - headerBytes);
  value.set(body);
  value.set(keptHead.subarray(headerBytes, head.length), body.length);
  return value;
}

function verifiedOutlineEnd(head: Uint8Array, { bucket, key }: RecordSource): number | undefined {
  const end = outlinedHead.outline + uint16At(head, outlinedHead.outlineSize);
  if (end > head.length || head.length > keptHead.length) return undefined;
  return checksumOf(bucket, key, head.subarray(outlinedHead.layout, end)) === storedChecksum(head) ? end : undefined;
}

function outlinedValue(head: Uint8Array, source: RecordSource): Uint8Array | undefined {
  const outlineEnd = verifiedOutlineEnd(head, source);
  if (outlineEnd === undefined) return undefined;
  keptHead.set(head);
  const body = hasBody(keptHead) ? source.bodyOf(source.bucket, source.key) : noBytes;
  if (body === undefined) return undefined;
  const size = body.length + head.length - outlineEnd;
  const outlineBytes = outlineEnd - outlinedHead.outline;
  const offset = uint16At(keptHead, outlinedHead.payloadOffset);
  const isCompressed = layoutOf(keptHead) !== layouts.outlined;
  if (isCompressed && size > compressedBytesMax) return undefined;
  const stored = isCompressed ? compressed.bytes : bufferFor(outlineBytes + size);
  const storedAt = isCompressed ? 0 : offset;
  stored.set(body, storedAt);
  stored.set(keptHead.subarray(outlineEnd, head.length), storedAt + body.length);
  const checksum = updateCrc32c(0, stored, storedAt, storedAt + size);
  if (checksum !== uint32At(keptHead, outlinedHead.payloadChecksum)) return undefined;
  const payloadEnd = isCompressed ? decompress(compressed, { size, target: assembled, offset }) : offset + size;
  const value = isCompressed ? bufferFor(payloadEnd + outlineBytes - offset) : stored;
  for (let i = 0; i < offset; i++) value[i] = keptHead[outlinedHead.outline + i]!;
  for (let i = offset; i < outlineBytes; i++) value[payloadEnd + i - offset] = keptHead[outlinedHead.outline + i]!;
  return value;
}

function bufferFor(size: number): Uint8Array {
  return size <= assembled.bytes.length ? assembled.bytes.subarray(0, size) : workspaceOf(size).bytes;
}

function workspaceOf(size: number): Workspace {
  // Every byte is written before it is read, so the buffer need not be zeroed.
  const { buffer } = Buffer.allocUnsafeSlow(size);
  return { bytes: new Uint8Array(buffer), view: new DataView(buffer) };
}

function uint16At(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8);
}
