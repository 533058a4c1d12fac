/**
 * Writes HEADERS frames. `RepeatedHeaders` caches a block that did not modify the HPACK dynamic table, with its frame
 * header, so it is copied instead of encoded again. This applies to the headers and trailers of nearly every response.
 * A block larger than one frame continues in CONTINUATION frames.
 */
import { HeaderField } from "../hpack/index.ts";
import { encodeLatin1, OutputBuffer } from "../lib/index.ts";
import { putFrameHeader, putUint32, typeAndFlags } from "./frame-writer.ts";
import { Flag, FrameType, frameHeaderSize } from "./frames.ts";
import type { StreamConnection } from "./stream.ts";

/** A header field to send. Set `repeats` to add it to the HPACK dynamic table. */
export interface OutgoingField {
  readonly field: HeaderField;
  readonly repeats: boolean;
}

const scratch = new OutputBuffer(1024);

/**
 * Appends the HEADERS frame (and continuations) with `fields` and then `more` for a stream. Returns the encoded size of
 * `fields`.
 */
export function writeHeaders(
  connection: StreamConnection,
  fields: readonly OutgoingField[],
  target: { id: number; endStream: boolean; more?: readonly OutgoingField[] },
): number {
  const { encoder, out, peerSettings } = connection;
  scratch.reuse();
  encoder.begin(scratch);
  for (const { field, repeats } of fields) encoder.field(scratch, field, repeats);
  const fieldsBytes = scratch.length;
  for (const { field, repeats } of target.more ?? []) encoder.field(scratch, field, repeats);

  const sizeMax = peerSettings.frameSizeMax;
  let from = 0;
  do {
    const size = Math.min(sizeMax, scratch.length - from);
    const isLast = from + size === scratch.length;
    const at = out.reserve(frameHeaderSize + size);
    const type = from === 0 ? FrameType.headers : FrameType.continuation;
    const flags = (isLast ? Flag.endHeaders : 0) | (from === 0 && target.endStream ? Flag.endStream : 0);
    putFrameHeader(out.bytes, at, size, typeAndFlags(type, flags), target.id);
    out.bytes.set(scratch.bytes.subarray(from, from + size), at + frameHeaderSize);
    from += size;
  } while (from < scratch.length);
  return fieldsBytes;
}

/** A cached HEADERS frame that differs between streams only in the stream ID. */
export class RepeatedHeaders {
  readonly #connection: StreamConnection;
  readonly #fields: readonly OutgoingField[];
  readonly #endStream: boolean;
  #frame: Uint8Array = new Uint8Array(0);
  #generation = -1;

  constructor(connection: StreamConnection, fields: readonly OutgoingField[], endStream: boolean) {
    this.#connection = connection;
    this.#fields = fields;
    this.#endStream = endStream;
  }

  /** Size of the cached frame, or 0 if the cache is stale and `write` must encode it. */
  get sizeBytes(): number {
    return this.#generation === this.#connection.encoder.generation ? this.#frame.length : 0;
  }

  /** Copies the frame to `bytes[at…]`, where the caller reserved `sizeBytes`. */
  put(bytes: Uint8Array, at: number, id: number): void {
    const frame = this.#frame;
    for (let index = 0; index < frame.length; index++) bytes[at + index] = frame[index]!;
    putUint32(bytes, at + 5, id);
  }

  /**
   * Appends the frame for a stream, followed by fields that are not indexed. Their names and values must be shorter
   * than 127 characters, so that each length takes one octet.
   */
  writeWith(id: number, literals: readonly (readonly [name: string, value: string])[]): void {
    const { encoder, out, peerSettings } = this.#connection;
    let literalBytes = 0;
    for (const literal of literals) literalBytes += 3 + literal[0].length + literal[1].length;

    const cachedBytes = this.sizeBytes;
    const payloadBytes = cachedBytes - frameHeaderSize + literalBytes;
    if (cachedBytes === 0 || payloadBytes > peerSettings.frameSizeMax) {
      const before = encoder.generation;
      const start = out.length;
      const more = literals.map(([name, value]) => ({ field: new HeaderField(name, value), repeats: false }));
      const sharedBytes = writeHeaders(this.#connection, this.#fields, { id, endStream: this.#endStream, more });
      if (encoder.generation === before && sharedBytes <= peerSettings.frameSizeMax) {
        this.#keep(out.bytes.slice(start, start + frameHeaderSize + sharedBytes));
      }
      return;
    }

    const at = out.reserve(cachedBytes + literalBytes);
    const { bytes } = out;
    this.put(bytes, at, id);
    const flags = Flag.endHeaders | (this.#endStream ? Flag.endStream : 0);
    putFrameHeader(bytes, at, payloadBytes, typeAndFlags(FrameType.headers, flags), id);

    let end = at + cachedBytes;
    for (const literal of literals) {
      // A literal field without indexing, with a new name (RFC 7541 section 6.2.2).
      bytes[end] = 0;
      end = putShortString(bytes, putShortString(bytes, end + 1, literal[0]), literal[1]);
    }
  }

  #keep(frame: Uint8Array): void {
    this.#frame = frame;
    this.#generation = this.#connection.encoder.generation;
  }

  /** Appends the frame for a stream. Use either this method or `writeWith` on one object. */
  write(id: number): void {
    const { encoder, out } = this.#connection;
    const size = this.sizeBytes;
    if (size > 0) {
      const at = out.reserve(size);
      this.put(out.bytes, at, id);
      return;
    }
    const before = encoder.generation;
    const start = out.length;
    writeHeaders(this.#connection, this.#fields, { id, endStream: this.#endStream });
    if (encoder.generation !== before) return;
    this.#keep(out.bytes.slice(start, out.length));
  }
}

/** Writes a string of under 127 characters without Huffman coding, and returns its end. */
function putShortString(bytes: Uint8Array, at: number, text: string): number {
  bytes[at] = text.length;
  encodeLatin1(text, bytes, at + 1);
  return at + 1 + text.length;
}
