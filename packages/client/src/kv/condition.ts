/**
 * Transaction conditions (etcd's compares), such as `{ key: "a", version: 0 }` or `{ key: "b", value: { not: "x" } }`.
 */
import { Compare, CompareResult, CompareTarget } from "@etcd-ts/proto";
import {
  type Check,
  checkBoolean,
  checkInteger,
  checkLease,
  checkRecord,
  copyBytes,
  isRecord,
} from "../arguments/index.ts";
import { Entry } from "./entry.ts";
import type { Bytes, Interval, KeyRange, KeySpace } from "./key-space.ts";

/** A plain value tests for equality; `not`, `above` and `below` test for inequality, greater than and less than. */
export type Comparison<Value> = Value | { readonly not: Value } | { readonly above: Value } | { readonly below: Value };

/**
 * A condition on a key, or on every key in a range, that must hold for a transaction to run its `do` branch. All given
 * properties must hold. A key that does not exist has version 0 and revisions 0.
 */
export type Condition = ({ readonly key: Bytes } | KeyRange) & {
  readonly exists?: boolean;
  readonly value?: Comparison<Bytes>;
  readonly version?: Comparison<number>;
  readonly createRevision?: Comparison<number>;
  readonly modRevision?: Comparison<number>;
  readonly lease?: Comparison<bigint>;
};

/**
 * The property names that a condition may have. They include `keyBytes` and `valueBytes`, because an `Entry` is a valid
 * condition.
 */
const properties: ReadonlySet<string> = new Set([
  ...["key", "prefix", "from", "to", "keyBytes", "valueBytes"],
  ...["exists", "value", "version", "createRevision", "modRevision", "lease"],
]);

const operands: readonly (readonly [keyof Compare, CompareTarget, Check<unknown>])[] = [
  ["value", CompareTarget.VALUE, copyBytes],
  ["version", CompareTarget.VERSION, checkInteger],
  ["createRevision", CompareTarget.CREATE, checkInteger],
  ["modRevision", CompareTarget.MOD, checkInteger],
  ["lease", CompareTarget.LEASE, checkLease],
];

const operators: ReadonlyMap<string, CompareResult> = new Map([
  ["not", CompareResult.NOT_EQUAL],
  ["above", CompareResult.GREATER],
  ["below", CompareResult.LESS],
]);

/** The property that holds a condition's full key. As a symbol, it is copied by spreading but stays out of JSON. */
const pin = Symbol.for("etcd-ts.pinnedKey");

interface Pinned {
  readonly [pin]?: { readonly key: string; readonly fullKey: Uint8Array };
}

/** Pins a condition to the namespace `keys`, so that it refers to the same key when it is used in another namespace. */
export function pinned(condition: Condition & { readonly key: string }, keys: KeySpace): Condition {
  const { key } = condition;
  const origin: Pinned = { [pin]: { key, fullKey: keys.keyOf(key) } };
  return { ...condition, ...origin };
}

/**
 * Validates a condition and converts it to `Compare` messages. An unknown property is an error: ignoring it would
 * weaken the condition.
 */
export function comparesOf(condition: Condition, keys: KeySpace): Compare[] {
  const given = checkRecord(condition, "condition");
  const unknown = Object.keys(given).find((name) => !properties.has(name) && given[name] !== undefined);
  if (unknown !== undefined) throw new TypeError(`a condition has no property ${unknown}`);

  const interval = intervalOf(given, keys);
  const compares: Compare[] = [];
  if (given["exists"] !== undefined) {
    const result = checkBoolean(given["exists"], "exists") ? CompareResult.NOT_EQUAL : CompareResult.EQUAL;
    compares.push(Compare.create({ ...interval, target: CompareTarget.CREATE, result, createRevision: 0 }));
  }

  for (const [name, target, check] of operands) {
    // The text of an entry's value is lossy if the value is not UTF-8.
    const comparison = name === "value" && condition instanceof Entry ? condition.valueBytes : given[name];
    for (const [result, operand] of split(comparison, name)) {
      compares.push(Compare.create({ ...interval, target, result, [name]: check(operand, name) }));
    }
  }

  if (compares.length === 0) throw new TypeError("a condition says nothing about its key");
  return compares;
}

/**
 * Returns the full key, including its original namespace, if the condition is an `Entry`, or comes from `pinned` and
 * its key has not been changed since. Otherwise returns undefined.
 */
function pinnedKeyOf(condition: Readonly<Record<string, unknown>>): Uint8Array | undefined {
  const origin = (condition as Pinned)[pin];
  return origin !== undefined && origin.key === condition["key"] ? origin.fullKey : Entry.fullKeyOf(condition);
}

function intervalOf(condition: Readonly<Record<string, unknown>>, keys: KeySpace): Interval {
  const { key, prefix, from, to } = condition;
  const isRange = prefix !== undefined || from !== undefined || to !== undefined;
  if (!isRange) return { key: pinnedKeyOf(condition) ?? keys.keyOf(key as Bytes), rangeEnd: new Uint8Array() };
  return keys.intervalOf({ key, prefix, from, to } as KeyRange);
}

/** Returns each operator of a comparison with its operand; `{ above, below }` has two. */
function split(comparison: unknown, name: string): [CompareResult, unknown][] {
  if (comparison === undefined) return [];
  if (!isRecord(comparison) || (name === "lease" && "id" in comparison)) return [[CompareResult.EQUAL, comparison]];
  const given = Object.entries(comparison).filter(([, operand]) => operand !== undefined);
  if (given.length === 0 || given.some(([operator]) => !operators.has(operator))) {
    throw new TypeError(`${name} must be a value, or an object with not, above or below`);
  }
  return given.map(([operator, operand]) => [operators.get(operator)!, operand]);
}
