/** Finds given keys in a source. If the source has an index, it reads few of the keys between them, and needs no permission for those. */
import { type KeyChange, type KeyRecord, pairKeys } from "@etcd-ts/data";
import { isDenied } from "./cluster-source.ts";
import { groupsOf } from "./record-groups.ts";
import { prefixRange, type Source, successorOf } from "./source.ts";

const groupKeysMax = 1_024;
/** Maximum ratio of existing keys to wanted keys for which a range is read in full. A range with a higher ratio is bisected instead. */
const readRatioMax = 4;

/** Yields a `KeyChange` for each of the sorted `targets`. Its `current` is the source's record for the same key, if there is one. */
export async function* lookUpKeys(source: Source, targets: AsyncIterable<KeyRecord>): AsyncGenerator<KeyChange> {
  if (source.count === undefined) {
    for await (const pair of pairKeys(source.read(prefixRange(new Uint8Array())), targets)) if (pair.target) yield pair;
    return;
  }

  for await (const group of groupsOf(targets, groupKeysMax)) {
    for await (const pair of pairKeys(readAround(source, group), group)) if (pair.target) yield pair;
  }
}

/**
 * Reads the range from the first to the last key of `group`. If that range has too many other keys, or permission to read it is
 * denied, splits the group in half and reads each half separately.
 */
async function* readAround(source: Source, group: readonly KeyRecord[]): AsyncGenerator<KeyRecord> {
  const { key } = group[0]!;
  if (group.length === 1) return yield* source.read({ key, rangeEnd: new Uint8Array() });

  const span = { key, rangeEnd: successorOf(group.at(-1)!.key) };
  const count = await source.count?.(span).catch((error: unknown) => {
    if (isDenied(error)) return undefined;
    throw error;
  });
  if (count === 0) return;
  if (count !== undefined && count <= readRatioMax * group.length) return yield* source.read(span);

  const half = Math.ceil(group.length / 2);
  yield* readAround(source, group.slice(0, half));
  yield* readAround(source, group.slice(half));
}

/** Returns the first key that a source has with a prefix, or undefined if there is none. */
export async function firstKeyOf(source: Source, prefix: Uint8Array): Promise<Uint8Array | undefined> {
  for await (const { key } of source.read(prefixRange(prefix), { keysOnly: true })) return key;
  return undefined;
}
