/** Returns `count` numbers that begin at `first`, each twice the one before. These are the buckets of a histogram. */
export function doubling(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => first * 2 ** i);
}
