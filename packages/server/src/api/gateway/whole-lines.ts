/**
 * Joins the pieces of each line of a response. etcd sends a line as one WebSocket frame or one HTTP/1.1 chunk, and some
 * clients take each frame or chunk for a message.
 */
import { joined } from "../../lib/bytes.ts";

const newline = 0x0a;

/** Joins lines for all responses of a gateway, within one memory limit. */
export class WholeLines {
  readonly #lineBytesMax: number;
  #freeBytes: number;

  constructor({ lineBytesMax, totalBytesMax }: { lineBytesMax: number; totalBytesMax: number }) {
    this.#lineBytesMax = lineBytesMax;
    this.#freeBytes = totalBytesMax;
  }

  /**
   * Yields each line in one piece. A line over either limit stays in pieces: waiting for memory would let one slow
   * client delay the others.
   */
  async *join(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    const held: Uint8Array[] = [];
    let heldBytes = 0;
    let isSplit = false;
    try {
      for await (const piece of pieces) {
        const isLast = piece.at(-1) === newline;
        if (isLast && held.length === 0) {
          isSplit = false;
          yield piece;
          continue;
        }

        held.push(piece);
        heldBytes += piece.length;
        this.#freeBytes -= piece.length;
        isSplit ||= !isLast && (this.#freeBytes < 0 || heldBytes > this.#lineBytesMax);
        if (!isLast && !isSplit) continue;

        // The bytes count until the client has accepted them.
        yield joined(held.splice(0));
        this.#freeBytes += heldBytes;
        heldBytes = 0;
      }
    } finally {
      this.#freeBytes += heldBytes;
    }
  }
}
