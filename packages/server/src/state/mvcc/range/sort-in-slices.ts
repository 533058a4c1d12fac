/**
 * A stable merge sort that yields between slices, so that sorting a million key-values does not block the event loop.
 * It sorts runs of a few hundred items in one step each, and then merges the runs in pairs until one is left.
 */

const runLength = 512;

/**
 * Returns the items sorted, and may modify the given array. Yields after moving about `work.keysMax` items. That limit
 * is read again after each yield.
 */
export function* sortInSlices<T>(
  items: T[],
  compare: (a: T, b: T) => number,
  work: { readonly keysMax: number },
): Generator<undefined, T[], void> {
  let left = work.keysMax;
  for (let start = 0; start < items.length; start += runLength, left -= runLength) {
    if (left <= 0) {
      yield;
      left = work.keysMax;
    }
    const run = items.slice(start, start + runLength).sort(compare);
    for (let i = 0; i < run.length; i++) items[start + i] = run[i]!;
  }
  let sorted = items;
  for (let width = runLength; width < items.length; width *= 2) {
    const merged: T[] = [];
    for (let start = 0; start < sorted.length; start += 2 * width) {
      const middle = Math.min(start + width, sorted.length);
      const end = Math.min(middle + width, sorted.length);
      for (let a = start, b = middle; a < middle || b < end; left--) {
        if (left <= 0) {
          yield;
          left = work.keysMax;
        }
        const takesRight = a >= middle || (b < end && compare(sorted[b]!, sorted[a]!) < 0);
        merged.push(sorted[takesRight ? b++ : a++]!);
      }
    }
    sorted = merged;
  }
  return sorted;
}
