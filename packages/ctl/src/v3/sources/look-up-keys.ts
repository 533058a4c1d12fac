/**
 * Finds given keys in a source. If the source has an index, it reads few of the keys between them, and needs no
 * permission for those.
 */

import {
  compareBytes,
  type KeyChange,
  type KeyRecord,
  type KeySpan,
  pairKeys,
  readAround,
  type SpanReader,
} from "@etcd-ts/data";
import { keysBelow, successor } from "@etcd-ts/proto";
import { isDenied } from "./cluster-source.ts";
import { groupsOf } from "./record-groups.ts";
import type { Source } from "./source.ts";

const groupKeysMax = 1_024;

/**
 * Yields a `KeyChange` for each of the sorted `targets`. Its `current` is the source's record for the same key, if
 * there is one.
 */
export async function* lookUpKeys(source: Source, targets: AsyncIterable<KeyRecord>): AsyncGenerator<KeyChange> {
  if (source.count === undefined) {
    for await (const pair of pairKeys(source.read(keysBelow(new Uint8Array())), targets)) if (pair.target) yield pair;
    return;
  }

  const reader = spanReader(source);
  for await (const group of groupsOf(targets, groupKeysMax)) {
    for await (const pair of pairKeys(readAround(reader, group), group)) if (pair.target) yield pair;
  }
}

function spanReader(source: Source): SpanReader {
  // A single key is requested without a range end, so that a permission for just that key covers it.
  const rangeOf = ({ first, last }: KeySpan) => ({
    key: first,
    rangeEnd: compareBytes(first, last) === 0 ? new Uint8Array() : successor(last),
  });

  return {
    read: (span) => source.read(rangeOf(span)),
    count: async (span) =>
      source.count?.(rangeOf(span)).catch((error: unknown) => {
        if (isDenied(error)) return undefined;
        throw error;
      }),
  };
}

/** Returns the first key that a source has with a prefix, or undefined if there is none. */
export async function firstKeyOf(source: Source, prefix: Uint8Array): Promise<Uint8Array | undefined> {
  for await (const { key } of source.read(keysBelow(prefix), { keysOnly: true })) return key;
  return undefined;
}
