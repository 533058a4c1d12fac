/**
 * Key namespaces: the prefix is added to every key in a request and removed from every key in a response. The empty
 * prefix covers the whole keyspace.
 */

import { keysBelow, prefixEnd } from "@etcd-ts/proto";
import { borrowBytes, type Check, copyBytes, isBytes, isRecord, unusedOptions, wrongType } from "../arguments/index.ts";

/** A string, which is stored as UTF-8, or raw bytes. */
export type Bytes = string | Uint8Array;

/**
 * The keys that start with `prefix`, or the keys from `from` (inclusive) to `to` (exclusive). Without `to`, there is no
 * upper bound.
 */
export type KeyRange = { readonly prefix: Bytes } | { readonly from: Bytes; readonly to?: Bytes };

/** A single key or a range of keys. */
export type KeyTarget = Bytes | KeyRange;

/** A key range in the form of etcd's requests. An empty `rangeEnd` selects only `key`. */
export interface Interval {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/**
 * Converts between namespace-relative keys and full etcd keys. Validates its arguments, and neither modifies nor
 * retains them.
 */
export class KeySpace {
  readonly prefix: Uint8Array;

  constructor(prefix: Bytes) {
    this.prefix = copyBytes(prefix, "namespace");
  }

  /** Returns the nested key space for a prefix within this one. */
  below(prefix: Bytes): KeySpace {
    return new KeySpace(join(this.prefix, borrowBytes(prefix, "namespace")));
  }

  /** Returns the full key for a namespace-relative key. */
  keyOf(key: Bytes): Uint8Array {
    return this.prefix.length === 0 ? copyBytes(key, "key") : join(this.prefix, borrowBytes(key, "key"));
  }

  /** Returns the namespace-relative part of a full key, without copying it. */
  ownKeyOf(key: Uint8Array): Uint8Array {
    return this.prefix.length === 0 ? key : key.subarray(this.prefix.length);
  }

  /** Returns the `key` and `rangeEnd` that select a key or a range. */
  intervalOf(given: KeyTarget): Interval {
    if (typeof given === "string" || isBytes(given)) return { key: this.keyOf(given), rangeEnd: new Uint8Array() };
    const target = checkRange(given, "range");
    if ("prefix" in target) return keysBelow(this.keyOf(target.prefix));
    // A range without an upper bound stops at the end of the namespace.
    const rangeEnd = target.to === undefined ? prefixEnd(this.prefix) : this.keyOf(target.to);
    const key = this.keyOf(target.from);
    return { key: key.length === 0 ? Uint8Array.of(0) : key, rangeEnd };
  }
}

/** Validates a key or a range, and returns a copy of it. */
export const checkTarget: Check<KeyTarget> = (value, name) =>
  typeof value === "string" || isBytes(value) ? copyBytes(value, name) : checkRange(value, name);

/** Validates and copies a range. Rejects ambiguous input, because a misread range could select every key. */
function checkRange(value: unknown, name: string): KeyRange {
  if (!isRecord(value)) throw wrongType(name, { wanted: "a key, { prefix } or { from, to }", value });

  const { key, prefix, from, to } = value;
  const isPrefix = prefix !== undefined && from === undefined && to === undefined;
  if (key !== undefined || (!isPrefix && (prefix !== undefined || from === undefined))) {
    throw new TypeError(`${name} must be either { prefix } or { from, to }`);
  }
  if (isPrefix) return { prefix: copyBytes(prefix, "prefix") };

  if (to === undefined) {
    const other = Object.keys(value).find((property) => property !== "from" && value[property] !== undefined);
    if (other !== undefined) throw new TypeError(`${name} has no property ${other}: its end is called to`);
    return { from: copyBytes(from, "from") };
  }

  const end = copyBytes(to, "to");
  // etcd interprets an empty range end as a single key.
  if (end.length === 0) throw new RangeError("to must not be empty: leave it out for a range without an end");
  return { from: copyBytes(from, "from"), to: end };
}

/** Returns a warning for each unknown property of a range object, such as an option in the wrong argument. */
export function unusedInRange(target: unknown): string[] {
  return unusedOptions(target, { call: "a range", uses: ["prefix", "from", "to"] });
}

function join(one: Uint8Array, two: Uint8Array): Uint8Array {
  const joined = new Uint8Array(one.length + two.length);
  joined.set(one);
  joined.set(two, one.length);
  return joined;
}
