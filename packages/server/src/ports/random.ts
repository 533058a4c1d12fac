/** The member's source of randomness. Simulations seed it, so the same seed gives the same values. */
export interface Random {
  /** Returns a uniform integer from 0 to `bound - 1`; `bound` is from 1 to 2^32. */
  below(bound: number): number;
  /** Returns a uniform unsigned 64-bit integer. */
  uint64(): bigint;
}
