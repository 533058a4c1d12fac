/**
 * Batched iteration over a store's key-value pairs, so that a consumer awaits once per slice instead of once per pair.
 */
import type { BackendEntry, BackendPair, Bucket } from "./backend.ts";

/** A batch of consecutive entries of one bucket. */
export interface PairSlice {
  readonly bucket: Bucket;
  readonly entries: readonly BackendEntry[];
}

/**
 * An async iterable of pairs that can also be consumed in batches, through `slices`. Either way it can be consumed only
 * once.
 */
export class SlicedPairs implements AsyncIterable<BackendPair> {
  readonly slices: AsyncIterable<PairSlice>;

  constructor(slices: AsyncIterable<PairSlice>) {
    this.slices = slices;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<BackendPair> {
    for await (const { bucket, entries } of this.slices) {
      for (const { key, value } of entries) yield { bucket, key, value };
    }
  }
}

/** Returns the content in slices. Content that is not a `SlicedPairs` yields one slice per pair. */
export function slicesOf(content: AsyncIterable<BackendPair>): AsyncIterable<PairSlice> {
  return content instanceof SlicedPairs ? content.slices : single(content);
}

async function* single(content: AsyncIterable<BackendPair>): AsyncGenerator<PairSlice> {
  for await (const pair of content) yield { bucket: pair.bucket, entries: [pair] };
}

/** Yields one slice for each run of consecutive key-value pairs that belong to the same bucket. */
export function* sliced(pairs: Iterable<BackendPair>): Generator<PairSlice> {
  let slice: BackendPair[] = [];
  for (const pair of pairs) {
    if (slice.length > 0 && slice[0]!.bucket !== pair.bucket) {
      yield { bucket: slice[0]!.bucket, entries: slice };
      slice = [];
    }
    slice.push(pair);
  }
  if (slice.length > 0) yield { bucket: slice[0]!.bucket, entries: slice };
}
