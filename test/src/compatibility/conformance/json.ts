/** Types and helpers for the JSON values in recordings. */

/** A JSON value, or `undefined` for an absent one. */
export type Json = undefined | null | boolean | number | string | Json[] | JsonObject;

/** A JSON object. A field that is `undefined` counts as absent. */
export type JsonObject = { [key: string]: Json };

const printedLengthMax = 300;

/** Returns whether a value is an object other than an array. */
export function isObject(value: Json): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Returns the value at a dotted path such as `node.nodes.0.key`, if there is one. */
export function valueAt(root: Json, path: string): Json {
  return path.split(".").reduce<Json>((value, key) => {
    if (Array.isArray(value)) return value[Number(key)];
    return isObject(value) ? value[key] : undefined;
  }, root);
}

/** Returns an object with the same keys and converted values. */
export function mapFields<From, To>(
  object: Readonly<Record<string, From>>,
  convert: (value: From, key: string) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, convert(value, key)]));
}

/**
 * Returns a deep copy with each value replaced by `replace(value)`. Where `replace` returns `undefined`, the value is
 * kept and its children are visited.
 */
export function rewrite(value: Json, replace: (value: Json) => Json): Json {
  const replacement = replace(value);
  if (replacement !== undefined) return replacement;

  if (Array.isArray(value)) return value.map((item) => rewrite(item, replace));
  return isObject(value) ? mapFields(value, (field) => rewrite(field, replace)) : value;
}

/** Returns the parsed text, or `undefined` if it is not JSON. */
export function parseJson(text: string): Json {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Returns a copy in ascending order of `keyOf`, independent of the locale. The sort is stable. */
export function sortedBy<Item>(items: readonly Item[], keyOf: (item: Item) => string | number): Item[] {
  return items.toSorted((a, b) => Number(keyOf(a) > keyOf(b)) - Number(keyOf(a) < keyOf(b)));
}

/** Returns a value as text that is short enough for a failure message. */
export function printed(value: Json): string {
  const text = JSON.stringify(value) ?? "nothing";
  return text.length > printedLengthMax ? `${text.slice(0, printedLengthMax)}…` : text;
}

/** Returns the message for a value that differs from its recording. */
export function mismatch(path: string, { want, got }: { want: Json; got: Json }): string {
  return `${path}: expected ${printed(want)}, got ${printed(got)}`;
}
