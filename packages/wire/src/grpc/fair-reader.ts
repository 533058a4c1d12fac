/**
 * Stops one connection from blocking the others. Node reads up to 2 MiB from a socket, which can be tens of thousands
 * of requests, before it reads from the next socket. This wrapper pauses a connection for the rest of the event loop
 * turn once processing its input has taken `turnMs`. Only large chunks are timed, because a small chunk means that the
 * socket had no more data.
 */
import type { ByteListener, ByteStream, PeerInfo, WireClock } from "../http2/index.ts";

const turnMs = 2;
const timedChunkBytes = 8 * 1024;

/** Wraps a `ByteStream`, and pauses it until the end of the event loop turn after `turnMs` of processing its input. */
export class FairReader implements ByteStream {
  readonly #stream: ByteStream;
  readonly #clock: WireClock;
  #spentMs = 0;
  #isYielding = false;
  #isPaused = false;

  constructor(stream: ByteStream, clock: WireClock) {
    this.#stream = stream;
    this.#clock = clock;
  }

  get peer(): PeerInfo {
    return this.#stream.peer;
  }

  /**
   * The number of bytes that the wrapped stream has buffered. If that stream does not report it, this is 1, because 0
   * would let the connection reuse arrays that are still being written.
   */
  get bufferedBytes(): number {
    return this.#stream.bufferedBytes ?? 1;
  }

  write(bytes: Uint8Array): boolean {
    return this.#stream.write(bytes);
  }

  end(): void {
    this.#stream.end();
  }

  destroy(reason?: Error): void {
    this.#stream.destroy(reason);
  }

  pause(): void {
    this.#isPaused = true;
    this.#stream.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (!this.#isYielding) this.#stream.resume();
  }

  attach(listener: ByteListener): void {
    this.#stream.attach({
      borrowsChunks: listener.borrowsChunks,
      onBytes: (chunk) => (chunk.length < timedChunkBytes ? listener.onBytes(chunk) : this.#timed(listener, chunk)),
      onDrain: () => listener.onDrain(),
      onEnd: () => listener.onEnd(),
      onClose: (error) => listener.onClose(error),
    });
  }

  #timed(listener: ByteListener, chunk: Uint8Array): void {
    const startedMs = this.#clock.nowMs();
    listener.onBytes(chunk);
    this.#spentMs += this.#clock.nowMs() - startedMs;
    if (this.#spentMs < turnMs || this.#isYielding) return;
    this.#isYielding = true;
    this.#stream.pause();
    this.#clock.endOfTurn(() => {
      this.#spentMs = 0;
      this.#isYielding = false;
      if (!this.#isPaused) this.#stream.resume();
    });
  }
}
