/**
 * Represents JSON as a tree that keeps the source text of its scalars, so that a number which JavaScript would round is
 * written back exactly.
 */

/** A node of a JSON tree: the original JSON text of a scalar, or an array or object of nodes. */
export type Source = string | readonly Source[] | { readonly [name: string]: Source };

const scalarOrName = /"[^"\\]*(?:\\.[^"\\]*)*"(\s*:)?|[\w.+-]+/g;

/** Parses text that is known to be valid JSON into a `Source` tree. */
export function parseSource(json: string): Source {
  const quoted = json.replace(scalarOrName, (token, colon) => (colon === undefined ? JSON.stringify(token) : token));
  return JSON.parse(quoted) as Source;
}

/** Returns a tree as JSON text without white space. */
export function formatSource(source: Source): string {
  if (typeof source === "string") return source;
  if (Array.isArray(source)) return `[${source.map(formatSource).join()}]`;

  const fields = Object.entries(source).map(([name, field]) => `${JSON.stringify(name)}:${formatSource(field)}`);
  return `{${fields.join()}}`;
}

/**
 * Returns the fields of an object or the elements of an array, by name or index. For a scalar or undefined, the map is
 * empty.
 */
export function childrenOf(source: Source | undefined): Map<string, Source> {
  return new Map(typeof source === "object" ? Object.entries(source) : []);
}

/** Whether every scalar in `part` is also in `whole`, at the same path and with the same text. */
export function isContained(part: Source, whole: Source | undefined): boolean {
  if (typeof part === "string" || typeof whole !== "object") return part === whole;

  const children = childrenOf(whole);
  return Object.entries(part).every(([name, child]) => isContained(child, children.get(name)));
}

/**
 * Whether the JSON text `after` contains, at any position, every field name of `before`, and every number of `before`
 * that has enough digits for JavaScript to round it.
 */
export function keepsNamesAndDigits(before: string, after: string): boolean {
  const kept = new Set(after.match(scalarOrName));
  const tokens = before.match(scalarOrName) ?? [];
  return tokens.every((token) => kept.has(token) || !(token.endsWith(":") || /^-?[\d.]{16}/.test(token)));
}
