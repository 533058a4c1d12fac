/**
 * Keys as programs write them, and as they are in etcd: a client of a namespace adds its prefix to every key on the way out and takes
 * it off on the way back. A key space is a prefix; the whole of etcd has the empty one.
 */
import { borrowBytes, type Check, copyBytes, isBytes, isRecord, wrongType } from "../arguments/index.ts";

/** Text, which is stored as UTF-8, or bytes as they are. */
export type Bytes = string | Uint8Array;

/** Many keys: those that begin with `prefix`, or those from `from` up to, without, `to`; all behind `from` when `to` is missing. */
export type KeyRange = { readonly prefix: Bytes } | { readonly from: Bytes; readonly to?: Bytes };

/** One key, or many in a range. */
export type KeyTarget = Bytes | KeyRange;

/** The two ends of a range as etcd's requests have them; an empty `rangeEnd` means the one key. */
export interface Interval {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** Translates between the keys of a program and those of etcd. It checks its arguments, and neither changes nor keeps them. */
export class KeySpace {
  readonly prefix: Uint8Array;

  constructor(prefix: Bytes) {
    this.prefix = copyBytes(prefix, "namespace");
  }

  /** Returns the key space below a prefix of this one. */
  below(prefix: Bytes): KeySpace {
    return new KeySpace(join(this.prefix, borrowBytes(prefix, "namespace")));
  }

  /** Returns etcd's key for one of ours. */
  keyOf(key: Bytes): Uint8Array {
    return this.prefix.length === 0 ? copyBytes(key, "key") : join(this.prefix, borrowBytes(key, "key"));
  }

  /** Returns our key for one of etcd's, as a view of it. */
  ownKeyOf(key: Uint8Array): Uint8Array {
    return this.prefix.length === 0 ? key : key.subarray(this.prefix.length);
  }

  /** Returns the two ends of a target. */
  intervalOf(given: KeyTarget): Interval {
    if (typeof given === "string" || isBytes(given)) return { key: this.keyOf(given), rangeEnd: new Uint8Array() };
    const target = checkRange(given, "range");
    if ("prefix" in target) return intervalOfPrefix(this.keyOf(target.prefix));
    // Without an end, a range in a namespace goes on to the end of that.
    const rangeEnd = target.to === undefined ? endOfPrefix(this.prefix) : this.keyOf(target.to);
    const key = this.keyOf(target.from);
    return { key: key.length === 0 ? Uint8Array.of(0) : key, rangeEnd };
  }
}

/** Checks a key or a range, and copies it. */
export const checkTarget: Check<KeyTarget> = (value, name) =>
  typeof value === "string" || isBytes(value) ? copyBytes(value, name) : checkRange(value, name);

/** Refuses whatever is ambiguous: a misread range may be every key. */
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
  // etcd reads an empty end as "the one key".
  if (end.length === 0) throw new RangeError("to must not be empty: leave it out for a range without an end");
  return { from: copyBytes(from, "from"), to: end };
}

function intervalOfPrefix(prefix: Uint8Array): Interval {
  return { key: prefix.length === 0 ? Uint8Array.of(0) : prefix, rangeEnd: endOfPrefix(prefix) };
}

/** Returns the first key behind all that begin with a prefix; a zero byte stands for the end of everything. */
export function endOfPrefix(prefix: Uint8Array): Uint8Array {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length--;
  if (length === 0) return Uint8Array.of(0);
  // Not `slice`, which does not copy a Buffer.
  const end = new Uint8Array(prefix.subarray(0, length));
  end[length - 1]!++;
  return end;
}

function join(one: Uint8Array, two: Uint8Array): Uint8Array {
  const joined = new Uint8Array(one.length + two.length);
  joined.set(one);
  joined.set(two, one.length);
  return joined;
}
