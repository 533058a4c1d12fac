/**
 * A stream that a peer asked for, whose answer has begun. Its chunks are framed here: Node hands the length, the bytes and the end of each to
 * the socket one by one, and not before the turn is over; but the turn may go on with a sync of the log, which is to run beside the peer's.
 */
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { DirectWriter } from "@etcd-ts/wire/node";
import type { StreamSink } from "../../ports/index.ts";

/** Writes the body of a response whose head was sent. */
export class ResponseSink implements StreamSink {
  readonly #response: ServerResponse;
  /** Absent while the connection still serves a request before this one. */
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
    this.#way.writer.write(chunkOf(pieces));
  }

  close(): void {
    this.#response.destroy();
  }
}

/** Frames bytes as a chunk of HTTP/1.1: their number in hexadecimal, a line's end, they themselves, a line's end. */
function chunkOf(pieces: readonly Uint8Array[]): Uint8Array {
  let size = 0;
  for (let i = 0; i < pieces.length; i++) size += pieces[i]!.length;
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
