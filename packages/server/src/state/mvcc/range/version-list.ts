/**
 * A list of versions, 16 bytes each, stored in blocks: it allocates no object per version, and never copies on growth.
 */
const blockNumbers = 8192;

/** A list of versions that is append-only until it is reversed. */
export class VersionList {
  readonly #blocks: number[][] = [[]];
  #length = 0;
  #isReversed = false;

  get length(): number {
    return this.#length;
  }

  /** Appends a version to the list. */
  push(main: number, sub: number): void {
    let block = this.#blocks[this.#blocks.length - 1]!;
    if (block.length === blockNumbers) {
      block = [];
      this.#blocks.push(block);
    }
    block.push(main, sub);
    this.#length++;
  }

  /** Reverses this list in place and returns it. Nothing may be added afterwards. */
  reversed(): this {
    this.#isReversed = !this.#isReversed;
    return this;
  }

  /** Returns the version at index `place`, which must be less than `length`. */
  at(place: number): { main: number; sub: number } {
    const number = (this.#isReversed ? this.#length - 1 - place : place) * 2;
    const block = this.#blocks[Math.floor(number / blockNumbers)]!;
    return { main: block[number % blockNumbers]!, sub: block[(number % blockNumbers) + 1]! };
  }
}
