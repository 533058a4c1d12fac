/**
 * Derives the values of `Random` from a source of 32-bit words. All sources share this code, which avoids modulo bias.
 */
import { assert } from "./assert.ts";

const two32 = 2 ** 32;

/** Returns a uniform integer from 0 to `bound - 1`; `bound` is from 1 to 2^32. */
export function drawBelow(bound: number, nextWord: () => number): number {
  assert(Number.isInteger(bound) && bound >= 1 && bound <= two32, "bound is from 1 to 2^32");
  // Rejection sampling: redraw values in the last, incomplete multiple of `bound`, which would favour small results.
  const limit = two32 - (two32 % bound);
  for (;;) {
    const drawn = nextWord();
    if (drawn < limit) return drawn % bound;
  }
}

/** Returns 64 random bits, drawn high word first. */
export function drawUint64(nextWord: () => number): bigint {
  const high = nextWord();
  return (BigInt(high) << 32n) | BigInt(nextWord());
}
