/**
 * Deterministic randomness for tests and simulations: xoshiro128++, its state filled from the seed by splitmix32
 * (Blackman and Vigna, https://prng.di.unimi.it). Same seed, same numbers, on every machine. Not for secrets.
 */

const two32 = 2 ** 32;

/** A pseudorandom generator that yields the same sequence for the same seed. Invalid arguments throw a `RangeError`. */
export class SeededRandom {
  readonly #state = new Uint32Array(4);

  /** Any safe integer is a seed; different seeds from 0 to 2^32-1 give unrelated sequences. */
  constructor(seed: number) {
    if (!Number.isSafeInteger(seed)) throw new RangeError(`the seed ${seed} is not a safe integer`);

    let mixed = (seed ^ Math.floor(seed / two32)) >>> 0;
    for (let i = 0; i < 4; i++) {
      mixed = (mixed + 0x9e3779b9) >>> 0;
      this.#state[i] = splitmix32(mixed);
    }
  }

  /** Returns an integer from 0 to `bound - 1`, all equally likely. */
  below(bound: number): number {
    if (!Number.isInteger(bound) || bound < 1 || bound > two32)
      throw new RangeError(`the bound ${bound} is not an integer from 1 to 2^32`);

    // Rejection sampling avoids modulo bias.
    const limit = Math.floor(two32 / bound) * bound;
    for (;;) {
      const drawn = this.#next();
      if (drawn < limit) return drawn % bound;
    }
  }

  /** Returns a random unsigned integer of 64 bits. */
  uint64(): bigint {
    const high = this.#next();
    return (BigInt(high) << 32n) | BigInt(this.#next());
  }

  /** Returns a number from 0 up to, but not including, 1. */
  fraction(): number {
    return this.#next() / two32;
  }

  /** Returns true with a probability of `chance` percent. */
  percent(chance: number): boolean {
    return this.below(100) < chance;
  }

  /** Returns a random element of `items`, which must not be empty. */
  pick<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)]!;
  }

  /** Returns a copy of the items in random order. */
  shuffled<Item>(items: readonly Item[]): Item[] {
    const ranked = items.map((item) => ({ item, rank: this.fraction() }));
    return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
  }

  /** Returns a new array of `length` random bytes. */
  bytes(length: number): Uint8Array {
    return Uint8Array.from({ length }, () => this.below(256));
  }

  #next(): number {
    const s = this.#state;
    const result = (rotateLeft((s[0]! + s[3]!) | 0, 7) + s[0]!) >>> 0;
    const shifted = s[1]! << 9;
    s[2]! ^= s[0]!;
    s[3]! ^= s[1]!;
    s[1]! ^= s[2]!;
    s[0]! ^= s[3]!;
    s[2]! ^= shifted;
    s[3] = rotateLeft(s[3]!, 11);
    return result;
  }
}

function rotateLeft(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits));
}

function splitmix32(input: number): number {
  let z = input;
  z = Math.imul(z ^ (z >>> 16), 0x85ebca6b);
  z = Math.imul(z ^ (z >>> 13), 0xc2b2ae35);
  return (z ^ (z >>> 16)) >>> 0;
}
