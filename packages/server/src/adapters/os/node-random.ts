/** Random numbers from the operating system, fetched in blocks. Used for IDs and election timeouts. */
import { randomFillSync } from "node:crypto";
import { drawBelow, drawUint64 } from "../../lib/draw.ts";
import type { Random } from "../../ports/index.ts";

const blockWords = 64;

/** The production implementation of the `Random` port. */
export class NodeRandom implements Random {
  readonly #block = new Uint32Array(blockWords);
  #used = blockWords;

  below(bound: number): number {
    return drawBelow(bound, () => this.#next());
  }

  uint64(): bigint {
    return drawUint64(() => this.#next());
  }

  #next(): number {
    if (this.#used === blockWords) {
      randomFillSync(this.#block);
      this.#used = 0;
    }
    const word = this.#block[this.#used]!;
    // Erase each word once used, so that it cannot be recovered from memory later.
    this.#block[this.#used++] = 0;
    return word;
  }
}
