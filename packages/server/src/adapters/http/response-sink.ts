/**
 * Writes a peer stream as a chunked response body. This module frames the chunks itself, because Node passes a chunk's
 * size, data and CRLF to the socket separately, and only at the end of the event loop turn. The rest of that turn may
 * include a WAL fsync, which should run in parallel with the peer's fsync.
 */
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { DirectWriter } from "@etcd-ts/wire/node";
import type { StreamSink } from "../../ports/index.ts";

/**
 * Maximum size of a chunk that is copied into one array. For a larger chunk, a vectored write costs less than the
 * allocation.
 */
const copiedBytesMax = 16 * 1024;

/** Writes the body of a response whose headers have been sent. */
export class ResponseSink implements StreamSink {
  readonly #response: ServerResponse;
  /**
   * The response's socket and its writer, set on the first write. A response has no socket until earlier pipelined
   * requests finish.
   */
  #way: { readonly socket: Socket; readonly writer: DirectWriter } | undefined;

  constructor(response: ServerResponse) {
    this.#response = response;
  }

  get queuedBytes(): number {
    return this.#way?.socket.writableLength ?? 0;
  }

  write(pieces: readonly Uint8Array[]): void {
    if (this.#way === undefined) {
      const { socket } = this.#response;
      if (socket === null) return;
      this.#way = { socket, writer: new DirectWriter(socket) };
    }
    let size = 0;
    for (let i = 0; i < pieces.length; i++) size += pieces[i]!.length;
    if (size <= copiedBytesMax) this.#way.writer.write(chunkOf(pieces, size));
    else writeGathered(this.#way.socket, [`${size.toString(16)}\r\n`, ...pieces, "\r\n"]);
  }

  close(): void {
    this.#response.destroy();
  }
}

/** Writes all parts with one vectored write. */
function writeGathered(socket: Socket, parts: readonly (Uint8Array | string)[]): void {
  if (!socket.writable) return;
  socket.cork();
  for (const part of parts) socket.write(part);
  socket.uncork();
}

/** Frames data as one HTTP/1.1 chunk: hexadecimal size, CRLF, data, CRLF. */
function chunkOf(pieces: readonly Uint8Array[], size: number): Uint8Array {
  const digits = (35 - Math.clz32(size)) >> 2;
  const chunk = Buffer.allocUnsafe(digits + size + 4);
  for (let i = 0; i < digits; i++) chunk[digits - 1 - i] = "0123456789abcdef".charCodeAt((size >>> (4 * i)) & 15);
  let at = endLine(chunk, digits);
  for (let i = 0; i < pieces.length; i++) {
    chunk.set(pieces[i]!, at);
    at += pieces[i]!.length;
  }
  endLine(chunk, at);
  return chunk;
}

function endLine(chunk: Uint8Array, at: number): number {
  chunk[at] = 0x0d;
  chunk[at + 1] = 0x0a;
  return at + 2;
}
