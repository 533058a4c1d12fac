/**
 * A connected pair of in-memory byte streams for tests. Bytes move only in `deliver`, as whole writes or split up, so a
 * test controls chunk boundaries. `write` returns false above a high-water mark, like a socket.
 */
import type { ByteListener, ByteStream, PeerInfo } from "../http2/index.ts";

const highWaterSize = 256 * 1024;

/** One end of an in-memory connection whose bytes are delivered manually. */
export class MemoryStream implements ByteStream {
  readonly peer: PeerInfo;
  /** The chunks that were written and not yet delivered. */
  readonly outgoing: Uint8Array[] = [];
  /** Number of writes so far. */
  writeCount = 0;
  isPaused = false;
  isEnded = false;
  isDestroyed = false;
  /** The other end of the pipe. */
  other: MemoryStream | undefined;
  #listener: ByteListener | undefined;
  #needsDrain = false;
  #endDelivered = false;

  constructor(address: string) {
    this.peer = { address, tls: undefined };
  }

  /** Returns two streams that are connected to each other. */
  static pair(): [MemoryStream, MemoryStream] {
    const one = new MemoryStream("127.0.0.1:1");
    const two = new MemoryStream("127.0.0.1:2");
    one.other = two;
    two.other = one;
    return [one, two];
  }

  write(bytes: Uint8Array): boolean {
    if (this.isDestroyed || this.isEnded) return true;
    this.writeCount++;
    this.outgoing.push(bytes);
    this.#needsDrain = this.queuedBytes > highWaterSize;
    return !this.#needsDrain;
  }

  /** The number of bytes written and not yet delivered. */
  get queuedBytes(): number {
    return this.outgoing.reduce((sum, bytes) => sum + bytes.length, 0);
  }

  end(): void {
    this.isEnded = true;
  }

  destroy(): void {
    if (this.isDestroyed) return;
    this.isDestroyed = true;
    this.outgoing.length = 0;
    this.#listener?.onClose();
    this.other?.destroy();
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
  }

  attach(listener: ByteListener): void {
    this.#listener = listener;
  }

  /** Delivers this end's writes to the other end; returns whether there were any. */
  deliver(cut: (bytes: Uint8Array) => Uint8Array[] = (bytes) => [bytes]): boolean {
    const { other } = this;
    if (other === undefined || other.isPaused || other.#listener === undefined || this.isDestroyed) return false;
    const chunks = this.outgoing.splice(0);
    for (const chunk of chunks) for (const piece of cut(chunk)) feed(other.#listener, piece);
    if (this.isEnded && !this.#endDelivered && !other.isDestroyed) {
      this.#endDelivered = true;
      other.#listener.onEnd();
    }
    if (this.#needsDrain) {
      this.#needsDrain = false;
      this.#listener?.onDrain();
    }
    return chunks.length > 0;
  }
}

/** Passes bytes to a listener. Overwrites a borrowed chunk afterwards, as a socket's next read would. */
function feed(listener: ByteListener, bytes: Uint8Array): void {
  if (listener.borrowsChunks !== true) return listener.onBytes(bytes);

  const lent = new Uint8Array(bytes);
  listener.onBytes(lent);
  lent.fill(0xee);
}
