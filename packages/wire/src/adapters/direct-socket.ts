/**
 * Socket reads and writes that bypass Node's streams. For a small message the stream layer costs more than the system
 * call: an allocation per read, a request object per write, and a tick after each. The socket still handles EOF, errors
 * and buffered writes.
 *
 * Node guarantees neither access to a socket's file descriptor nor `onread` on an accepted socket. Both are
 * feature-detected, with the stream as the fallback (ADR 0014). Source: Node's `lib/net.js` and
 * `lib/internal/stream_base_commons.js`.
 */
import { writeSync } from "node:fs";
import type { Socket } from "node:net";
import { copyOf, retainable } from "../lib/index.ts";
import { isTlsSocket } from "./load-tls.ts";

/** The native (libuv) handle of a socket. */
interface Handle {
  readonly fd?: number;
  useUserBuffer?(buffer: Uint8Array): void;
}

/** Read buffer shared by all sockets. Its content is valid until the next read. */
const readBuffer = new Uint8Array(64 * 1024);

/**
 * Writes directly to the file descriptor of a connected socket, in order with other writes to that socket. Direct
 * writes do not count toward Node's `bytesWritten` and do not reset its idle timeout.
 */
export class DirectWriter {
  readonly #socket: Socket;
  /**
   * The file descriptor, or -1 if writes must use the stream: with TLS, or while connecting, when the descriptor may
   * change.
   */
  readonly #descriptor: number;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#descriptor = isTlsSocket(socket) || socket.connecting ? -1 : (handleOf(socket)?.fd ?? -1);
  }

  /**
   * Writes bytes, which must not be modified while the socket's `writableLength` is above 0. Returns false on
   * backpressure: wait for `drain`.
   */
  write(bytes: Uint8Array): boolean {
    const socket = this.#socket;
    // `writable` turns false before the descriptor is closed, so this never writes to a reused descriptor.
    if (this.#descriptor < 0 || !socket.writable || socket.writableLength > 0) return writeToStream(socket, bytes);
    const count = this.#offer(bytes);
    return count === bytes.length || writeToStream(socket, bytes.subarray(count));
  }

  /**
   * Writes to the file descriptor, and returns the number of bytes that the kernel accepted. Returns 0 on an error
   * (full buffer, broken connection), because the stream write that follows gets the same error and handles it.
   */
  #offer(bytes: Uint8Array): number {
    try {
      return writeSync(this.#descriptor, bytes, 0, bytes.length);
    } catch {
      return 0;
    }
  }
}

/**
 * Writes through Node's stream; does nothing if the socket has ended. Returns false on backpressure: wait for `drain`.
 */
export function writeToStream(socket: Socket, bytes: Uint8Array): boolean {
  if (!socket.writable) return true;

  // If an earlier write is unfinished, the socket retains this chunk until the peer reads, which may take long.
  // `retainable` keeps the chunk from holding a much larger buffer in memory for that time.
  const chunk = socket.writableLength > 0 ? retainable(bytes) : bytes;

  // Report backpressure only if data is really buffered, because Node counts the chunk against the high-water mark even
  // if the kernel accepted all of it synchronously.
  return socket.write(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length)) || socket.writableLength === 0;
}

/**
 * Passes everything a socket reads to `onChunk`, starting with any bytes that were put back with `unshift`. `onChunk`
 * must return false if it has paused the socket. It owns each chunk or, with `lendsChunks`, may use it only during the
 * call. The socket must have no other `data` listener.
 */
export function readDirectly(
  socket: Socket,
  onChunk: (chunk: Uint8Array) => boolean,
  { lendsChunks = false }: { readonly lendsChunks?: boolean | undefined } = {},
): void {
  let hasTried = false;
  socket.on("data", (chunk: Buffer) => {
    // Pass a plain Uint8Array instead of a Buffer, so that the receiver's code stays monomorphic.
    const goesOn = onChunk(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
    if (hasTried || !goesOn || socket.readableLength > 0) return;
    hasTried = true;
    setOnRead(socket, (count) => onChunk(lendsChunks ? readBuffer.subarray(0, count) : copyOf(readBuffer, 0, count)));
  });
}

/** Enables `onread` on an existing socket, as its constructor would. Does nothing if Node's internals differ. */
function setOnRead(socket: Socket, callback: (count: number) => boolean): void {
  const fields = socket as unknown as Record<symbol, unknown>;
  const unset = Object.getOwnPropertySymbols(socket).filter((key) => fields[key] === null);
  const bufferKey = unset.find((key) => key.description === "kBuffer");
  const callbackKey = unset.find((key) => key.description === "kBufferCb");
  const handle = handleOf(socket);
  if (bufferKey === undefined || callbackKey === undefined || handle?.useUserBuffer === undefined) return;
  fields[bufferKey] = readBuffer;
  fields[callbackKey] = callback;
  handle.useUserBuffer(readBuffer);
}

function handleOf(socket: Socket): Handle | undefined {
  return (socket as { _handle?: Handle | null })._handle ?? undefined;
}
