/**
 * Lists the names directly below a prefix, treating keys as paths: the keys `a/b`, `a/c` and `d` give the children `a/`
 * and `d`. The key index knows the rank of every key, so the cost of listing a child does not depend on the number of
 * keys below it.
 */
import { equalBytes, joined, successor } from "../../lib/bytes.ts";
import { prefixRange } from "../../lib/prefix.ts";
import type { MvccStore } from "../../state/mvcc/index.ts";

/** The parameters of `childrenOf`: the prefix whose children to list, and the page of them to return. */
export interface ChildrenRequest {
  readonly prefix: Uint8Array;
  /** The separator that ends a name. If it is empty, every key is a separate child. */
  readonly separator: Uint8Array;
  /** The name of the child to continue after. */
  readonly after: Uint8Array | undefined;
  /** The number of keys below the prefix to skip, as an alternative to `after`. */
  readonly offset: number;
  readonly limit: number;
}

/** One child of a prefix: a single key, or a folder of all keys that begin with the prefix followed by `name`. */
export interface Child {
  /** The part of the key after the prefix, up to and including the next separator, if there is one. */
  readonly name: Uint8Array;
  readonly count: number;
}

type Index = Pick<MvccStore, "countKeys" | "keyAt">;

/**
 * Returns the current keys and folders directly below `prefix`, sorted by name. A key that equals the prefix has an
 * empty name.
 */
export function childrenOf(store: Index, { prefix, separator, after, offset, limit }: ChildrenRequest): Child[] {
  const { end } = prefixRange(prefix);
  const behind = (name: Uint8Array) => {
    const child = joined([prefix, name]);
    return isFolder(name, separator) ? prefixRange(child).end : successor(child);
  };
  const children: Child[] = [];
  let from = after === undefined ? prefix : behind(after);
  for (let skipped = offset; children.length < limit && from !== undefined; skipped = 0) {
    const key = store.keyAt({ start: from, end }, skipped);
    if (key === undefined) break;
    const child = childOf(store, { key, prefix, separator });
    children.push(child);
    from = behind(child.name);
  }
  return children;
}

function childOf(
  store: Index,
  { key, prefix, separator }: Pick<ChildrenRequest, "prefix" | "separator"> & { readonly key: Uint8Array },
): Child {
  const separatorAt = indexOf(key, separator, prefix.length);
  if (separatorAt < 0) return { name: key.slice(prefix.length), count: 1 };
  const folder = key.slice(0, separatorAt + separator.length);
  return {
    name: folder.subarray(prefix.length),
    count: store.countKeys(prefixRange(folder)),
  };
}

function isFolder(name: Uint8Array, separator: Uint8Array): boolean {
  const isLonger = separator.length > 0 && name.length >= separator.length;
  return isLonger && equalBytes(name.subarray(-separator.length), separator);
}

/** Returns the first index of `separator` in `key` at or after `from`, or -1 if the separator is empty or not found. */
function indexOf(key: Uint8Array, separator: Uint8Array, from: number): number {
  const [first] = separator;
  if (first === undefined) return -1;
  for (let at = key.indexOf(first, from); at >= 0; at = key.indexOf(first, at + 1))
    if (equalBytes(key.subarray(at, at + separator.length), separator)) return at;
  return -1;
}
