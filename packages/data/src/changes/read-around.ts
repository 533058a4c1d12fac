/**
 * Finds given keys in a store with few requests. It reads few of the keys between them, and needs no permission for
 * those.
 */
import type { KeyRecord } from "../keys/index.ts";

/** The keys from `first` to `last`, both included. */
export interface KeySpan {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
}

/** A store that can count the keys of a span without sending them. */
export interface SpanReader {
  /** Returns the number of keys, or undefined if the user may not read them all. */
  count(span: KeySpan): Promise<number | undefined>;
  /** Yields the keys in key order. */
  read(span: KeySpan): AsyncIterable<KeyRecord>;
}

/** Maximum ratio of existing keys to wanted keys for which a span is read in full. */
const readRatioMax = 4;

/**
 * Yields, in key order, the store's records for the sorted keys of `wanted`, and possibly some between them. If their
 * span has too many other keys, or may not be read, each half of `wanted` is read separately.
 */
export async function* readAround(reader: SpanReader, wanted: readonly KeyRecord[]): AsyncGenerator<KeyRecord> {
  if (wanted.length === 0) return;

  const span = { first: wanted[0]!.key, last: wanted.at(-1)!.key };
  if (wanted.length === 1) return yield* reader.read(span);

  const count = await reader.count(span);
  if (count === 0) return;
  if (count !== undefined && count <= readRatioMax * wanted.length) return yield* reader.read(span);

  const half = Math.ceil(wanted.length / 2);
  yield* readAround(reader, wanted.slice(0, half));
  yield* readAround(reader, wanted.slice(half));
}
