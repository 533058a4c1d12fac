/**
 * Writes a peer stream as a chunked response body. This module frames the chunks itself, because Node passes a chunk's
 * size, data and CRLF to the socket separately, and only at the end of the event loop turn. The rest of that turn may
 * include a WAL fsync, which should run in parallel with the peer's fsync.
 */
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { BufferPool } from "@etcd-ts/wire";
import { DirectWriter } from "@etcd-ts/wire/node";
import type { StreamSink } from "../../ports/index.ts";

/** Maximum size of a chunk that is copied into a new array. Up to this size, Node allocates from a shared slab. */
const smallBytesMax = 4000;
/** Maximum size in bytes of a chunk's size line and final CRLF. */
const framingBytesMax = 12;
const pooledBytesMax = 1024 * 1024;
/**
 * The arrays for larger chunks. With TLS, a vectored write would be slower: Node joins its parts in a new allocation.
 */
const chunkBuffers = new BufferPool(pooledBytesMax);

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
    const { socket, writer } = this.#way;

    let size = 0;
    for (let i = 0; i < pieces.length; i++) size += pieces[i]!.length;

    // While earlier writes are waiting, queue the pieces themselves, which all followers share.
    if (size <= smallBytesMax) writer.write(encodeChunk(pieces, size, Buffer.allocUnsafe(size + framingBytesMax)));
    else if (size + framingBytesMax <= pooledBytesMax && socket.writableLength === 0) writePooled(socket, pieces, size);
    else writeGathered(socket, [`${size.toString(16)}\r\n`, ...pieces, "\r\n"]);
  }

  close(): void {
    this.#response.destroy();
  }
}

/** Writes one chunk from a pooled array, which returns to the pool once the socket has taken all of it. */
function writePooled(socket: Socket, pieces: readonly Uint8Array[], size: number): void {
  if (!socket.writable) return;

  const buffer = chunkBuffers.take(size + framingBytesMax);
  socket.write(encodeChunk(pieces, size, buffer), (error) => {
    if (!error) chunkBuffers.give(buffer);
  });
}

/** Writes all parts with one vectored write. */
function writeGathered(socket: Socket, parts: readonly (Uint8Array | string)[]): void {
  if (!socket.writable) return;
  socket.cork();
  for (const part of parts) socket.write(part);
  socket.uncork();
}

/** Frames data as one HTTP/1.1 chunk (hexadecimal size, CRLF, data, CRLF), and returns the part of `chunk` it fills. */
function encodeChunk(pieces: readonly Uint8Array[], size: number, chunk: Uint8Array): Uint8Array {
  const digits = (35 - Math.clz32(size)) >> 2;
  for (let i = 0; i < digits; i++) chunk[digits - 1 - i] = "0123456789abcdef".charCodeAt((size >>> (4 * i)) & 15);
  let at = endLine(chunk, digits);
  for (let i = 0; i < pieces.length; i++) {
    chunk.set(pieces[i]!, at);
    at += pieces[i]!.length;
  }
  return new Uint8Array(chunk.buffer, chunk.byteOffset, endLine(chunk, at));
}

function endLine(chunk: Uint8Array, at: number): number {
  chunk[at] = 0x0d;
  chunk[at + 1] = 0x0a;
  return at + 2;
}
