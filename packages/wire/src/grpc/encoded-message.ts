/**
 * Sends messages that a callback encodes into a shared scratch buffer. Allocating an array per multi-frame message
 * would build up external memory, which triggers full garbage collections in V8. The buffer's content is written into
 * DATA frames immediately, and only the part that cannot be sent yet is copied to the stream's queue.
 */
import { type Http2Stream, putUint32 } from "../http2/index.ts";
import { prefixSize } from "./message-assembly.ts";
import { sendBytes } from "./send-message.ts";

/** Synchronously writes a message of the announced size into `buffer` at `offset`. */
export type EncodeMessage = (buffer: Uint8Array, offset: number) => void;

/** Scratch buffer for encoding. Its first byte, gRPC's compressed flag, stays 0. */
const shared = new Uint8Array(1024 * 1024);

/** Encodes a message with its gRPC prefix and sends it after any queued data. */
export function sendEncoded(stream: Http2Stream, sizeBytes: number, encode: EncodeMessage): void {
  const size = prefixSize + sizeBytes;
  const prefixed = size <= shared.length ? shared.subarray(0, size) : new Uint8Array(size);
  putUint32(prefixed, 1, sizeBytes);
  encode(prefixed, prefixSize);
  sendBytes(stream, prefixed, { areLent: prefixed.buffer === shared.buffer });
}
