/** Finds the deleted keys of an interval by their tombstones in the key index. It reads no record. */
import type { KeyInterval } from "../key-interval.ts";
import type { KeyIndex } from "./key-index.ts";

/** One page of a search for deleted keys: where to look, and how much work to do. */
export interface DeletedKeysRequest {
  readonly interval: KeyInterval;
  /** The first and the last revision at which a key may have been deleted. */
  readonly fromRevision: number;
  readonly toRevision: number;
  readonly foundMax: number;
  /** Roughly how many keys to examine. A leaf without tombstones counts as one. */
  readonly examinedMax: number;
}

/** Deleted keys in key order, each with the revision of its deletion. */
export interface DeletedKeys {
  readonly keys: { readonly key: Uint8Array; readonly revision: number }[];
  /** The key to resume from; undefined at the end of the interval. */
  readonly next: Uint8Array | undefined;
}

/** Returns the first keys whose newest change is a deletion. A key that was created again is not among them. */
export function deletedKeys(index: KeyIndex, request: DeletedKeysRequest): DeletedKeys {
  const { interval, fromRevision, toRevision, foundMax } = request;
  const keys: DeletedKeys["keys"] = [];
  let from: Uint8Array | undefined = interval.start;

  for (let left = request.examinedMax; from !== undefined && left > 0; left--) {
    const { leaf, first, end, next } = index.runAt({ start: from, end: interval.end });
    from = next;
    if (leaf.live === leaf.count) continue;

    for (let position = first; position < end; position++, left--) {
      const slot = leaf.order[position]!;
      const revision = leaf.modRevision(slot);
      if (!leaf.isDead(slot) || revision < fromRevision || revision > toRevision) continue;
      if (keys.length === foundMax) return { keys, next: leaf.keyAt(slot) };
      keys.push({ key: leaf.keyAt(slot), revision });
    }
  }

  return { keys, next: from };
}
