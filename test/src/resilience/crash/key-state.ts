/**
 * The expected content of keys, and the effect of operations on them. Each writer owns its keys and waits for every
 * response, so it knows their state exactly, except for at most one operation whose response was lost in a crash.
 */

/** The value, revisions and version of an existing key. */
export interface KeyValue {
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
}

/**
 * A change to one key. Lists of effects are in the order in which the server applies them. An undefined `value` means a
 * deletion.
 */
export interface Effect {
  readonly key: string;
  readonly value: string | undefined;
}

/** An acknowledged operation, all of whose effects happened at `revision`. */
export interface Acknowledged {
  readonly revision: number;
  readonly effects: readonly Effect[];
}

/** Returns the keys' values after the effects, without changing the given map. */
export function applied(values: ReadonlyMap<string, string>, effects: readonly Effect[]): Map<string, string> {
  const after = new Map(values);
  for (const { key, value } of effects) {
    if (value === undefined) after.delete(key);
    else after.set(key, value);
  }
  return after;
}

/** True when both maps hold the same keys with the same values. */
export function sameValues(left: ReadonlyMap<string, string>, right: ReadonlyMap<string, string>): boolean {
  return left.size === right.size && [...left].every(([key, value]) => right.get(key) === value);
}
