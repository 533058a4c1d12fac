/**
 * A connected pair of in-memory byte streams, for a client and a server in one process without a socket. Writes are
 * delivered at the end of the event loop turn, never synchronously.
 */
import type { ByteListener, ByteStream, PeerInfo, WireClock } from "../http2/index.ts";

/** Number of undelivered bytes above which `write` returns false. */
const highWaterSize = 256 * 1024;

/** Returns the two ends of an in-memory connection. Each reports `address` as its peer address. */
export function streamPair(clock: Pick<WireClock, "endOfTurn">, address = "memory"): [ByteStream, ByteStream] {
  const one = new MemoryEnd(clock, address);
  const two = new MemoryEnd(clock, address);
  one.other = two;
  two.other = one;
  return [one, two];
}

class MemoryEnd implements ByteStream {
  readonly peer: PeerInfo;
  other: MemoryEnd | undefined;
  readonly #clock: Pick<WireClock, "endOfTurn">;
  #listener: ByteListener | undefined;
  /** Chunks not yet delivered to this end's listener. */
  #incoming: Uint8Array[] = [];
  #incomingSize = 0;
  #isOtherBlocked = false;
  #isOtherEnded = false;
  #isEndDelivered = false;
  #isPaused = false;
  #isGone = false;
  #isScheduled = false;

  constructor(clock: Pick<WireClock, "endOfTurn">, address: string) {
    this.#clock = clock;
    this.peer = { address, tls: undefined };
  }

  write(bytes: Uint8Array): boolean {
    return this.other!.#accept(bytes);
  }

  end(): void {
    this.other!.#isOtherEnded = true;
    this.other!.#schedule();
  }

  destroy(): void {
    for (const end of [this, this.other!]) {
      if (end.#isGone) continue;
      end.#isGone = true;
      end.#incoming = [];
      this.#clock.endOfTurn(() => end.#listener?.onClose());
    }
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#schedule();
  }

  attach(listener: ByteListener): void {
    this.#listener = listener;
    if (this.#isGone) this.#clock.endOfTurn(() => listener.onClose());
    else this.#schedule();
  }

  #accept(bytes: Uint8Array): boolean {
    if (this.#isGone) return true;
    this.#incoming.push(bytes);
    this.#incomingSize += bytes.length;
    this.#isOtherBlocked = this.#incomingSize > highWaterSize;
    this.#schedule();
    return !this.#isOtherBlocked;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.endOfTurn(() => {
      this.#isScheduled = false;
      this.#deliver();
    });
  }

  #deliver(): void {
    const listener = this.#listener;
    while (listener !== undefined && !this.#isPaused && !this.#isGone) {
      const chunk = this.#incoming.shift();
      if (chunk === undefined) break;
      this.#incomingSize -= chunk.length;
      listener.onBytes(chunk);
    }
    if (this.#incoming.length > 0 || this.#isGone || listener === undefined) return;
    if (this.#isOtherBlocked) {
      this.#isOtherBlocked = false;
      this.other!.#listener?.onDrain();
    }
    if (!this.#isOtherEnded || this.#isEndDelivered) return;
    this.#isEndDelivered = true;
    listener.onEnd();
    // Once both ends have half-closed, the connection closes, like a socket.
    if (this.other!.#isEndDelivered) this.destroy();
  }
}
