/**
 * Reads and writes of a socket that go past Node's streams. For a small message those cost more than the system call: memory of its own for each
 * read, a request object for each write, and a tick behind both. The socket keeps everything else: its end, its errors, and what has to wait.
 *
 * Node promises neither the descriptor of a socket nor `onread` for one that was accepted. Both are looked for, and where one is missing the
 * stream does the work (ADR 0014). Source: Node's `lib/net.js` and `lib/internal/stream_base_commons.js`.
 */
import { writeSync } from "node:fs";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

/** The part of a socket that lives in Node's native code. */
interface Handle {
  readonly fd?: number;
  useUserBuffer?(buffer: Uint8Array): void;
}

/** All sockets read into this, and what has arrived is copied out at once. */
const landing = new Uint8Array(64 * 1024);
/** Short chunks share memory of this size, as Node's small buffers do: whoever keeps one keeps all of it. */
const slabBytes = 8 * 1024;
let slab = new ArrayBuffer(slabBytes);
let slabUsedBytes = 0;

/** Writes to one connected socket, in order with whatever else is written to it. Node's `bytesWritten` and idle timeout do not see it. */
export class DirectWriter {
  readonly #socket: Socket;
  /** Negative where bytes must go through the stream: with TLS, and for a socket that may get another one while it connects. */
  readonly #descriptor: number;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#descriptor = socket instanceof TLSSocket || socket.connecting ? -1 : (handleOf(socket)?.fd ?? -1);
  }

  /** Sends bytes, which must not change while the socket's `writableLength` is above 0. False: send no more until `drain`. */
  write(bytes: Uint8Array): boolean {
    const socket = this.#socket;
    // A socket is not writable from before its descriptor is closed, which another file may get.
    if (this.#descriptor < 0 || !socket.writable || socket.writableLength > 0) return writeToStream(socket, bytes);
    const count = this.#offer(bytes);
    return count === bytes.length || writeToStream(socket, bytes.subarray(count));
  }

  /** Returns how many of the bytes the kernel took. Whether it is full or the connection broken, the stream finds out again and deals with it. */
  #offer(bytes: Uint8Array): number {
    try {
      return writeSync(this.#descriptor, bytes, 0, bytes.length);
    } catch {
      return 0;
    }
  }
}

/** Writes in Node's own way, and nothing to a socket that has ended. False: send no more until `drain`. */
export function writeToStream(socket: Socket, bytes: Uint8Array): boolean {
  if (!socket.writable) return true;
  // Node counts the chunk itself against the high-water mark even when the kernel took all of it at once.
  return socket.write(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)) || socket.writableLength === 0;
}

/**
 * Hands all that a socket reads to `onChunk`, first what was put back; each chunk is the receiver's to keep. `onChunk` returns false while
 * it has the socket paused. Nobody else may listen for `data`.
 */
export function readDirectly(socket: Socket, onChunk: (chunk: Uint8Array) => boolean): void {
  let hasTried = false;
  socket.on("data", (chunk: Buffer) => {
    // Arrays of one kind only keep the code that reads them quick.
    const goesOn = onChunk(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
    if (hasTried || !goesOn || socket.readableLength > 0) return;
    hasTried = true;
    setOnRead(socket, (count) => onChunk(copyLanded(count)));
  });
}

/** Does to a socket what its constructor does with the option `onread`, or nothing where it is built in another way. */
function setOnRead(socket: Socket, callback: (count: number) => boolean): void {
  const fields = socket as unknown as Record<symbol, unknown>;
  const unset = Object.getOwnPropertySymbols(socket).filter((key) => fields[key] === null);
  const bufferKey = unset.find((key) => key.description === "kBuffer");
  const callbackKey = unset.find((key) => key.description === "kBufferCb");
  const handle = handleOf(socket);
  if (bufferKey === undefined || callbackKey === undefined || handle?.useUserBuffer === undefined) return;
  fields[bufferKey] = landing;
  fields[callbackKey] = callback;
  handle.useUserBuffer(landing);
}

function copyLanded(count: number): Uint8Array {
  if (count > slabBytes / 2) return landing.slice(0, count);
  if (slabUsedBytes + count > slabBytes) {
    slab = new ArrayBuffer(slabBytes);
    slabUsedBytes = 0;
  }
  const chunk = new Uint8Array(slab, slabUsedBytes, count);
  slabUsedBytes += count;
  chunk.set(landing.subarray(0, count));
  return chunk;
}

function handleOf(socket: Socket): Handle | undefined {
  return (socket as { _handle?: Handle | null })._handle ?? undefined;
}
