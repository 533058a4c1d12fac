/** Implements `KeySpace` for the v3 API, through the JSON gateway. */
import { type Connection, type KeyValue, KeyValues, Leases } from "../api/index.ts";
import { type ByteString, endOfPrefix, prefixRange, utf8Bytes } from "../lib/byte-string.ts";
import { keyConflict, prefixConflict } from "./conflict-error.ts";
import type { Entry, KeySpace, Lifetime } from "./key-space.ts";
import type { LoadChildren } from "./key-tree.ts";

/** The number of keys deleted per request. A much larger delete would delay other clients. */
const removedAtOnce = 5_000;
const changesAtOnce = 10;

/** Returns the v3 key space. `separator` ends a folder's name; if it is empty, there are no folders. */
export function keySpace3(connection: Connection, separator: string): KeySpace {
  const keyValues = new KeyValues(connection);
  const leases = new Leases(connection);
  const measure: KeySpace["measure"] = async (prefix, signal) => {
    const { count, revision } = await keyValues.range({ ...prefixRange(prefix), form: "count" }, { signal });
    return { keys: count, revision };
  };
  const leaseFor = async (lifetime: Lifetime) => {
    if (lifetime === "always") return undefined;
    return lifetime === "keep" ? "keep" : await leases.grant(lifetime);
  };
  return {
    name: "v3",
    normalize: (prefix) => prefix,
    separator,
    load: childrenFrom(connection, utf8Bytes(separator)),
    measure,
    read: async (key) => {
      const [found] = (await keyValues.range({ key })).found;
      return found && entryOf(found);
    },
    revisionOf: async (key, signal) => {
      const { found } = await keyValues.range({ key, form: "keys" }, { signal });
      return found[0]?.modRevision ?? 0;
    },
    leaseLeftMs: async (lease) => {
      const seconds = await leases.secondsLeft(lease);
      return seconds < 0 ? 0 : Math.max(1, seconds) * 1000;
    },
    ...historyFrom(keyValues),
    countBefore: async (prefix, key) =>
      (await keyValues.range({ key: prefixRange(prefix).key, rangeEnd: key, form: "count" })).count,
    write: async ({ key, value, seen, lifetime }) => {
      const lease = await leaseFor(lifetime === "keep" && seen?.lease === undefined ? "always" : lifetime);
      const result = await keyValues.put({ key, value, seenRevision: seen?.revision ?? 0, lease });
      if (result.isDone) return;
      // The write failed, so revoke the lease that was granted for it.
      if (typeof lifetime === "number" && lease !== undefined) await leases.revoke(lease).catch(() => undefined);
      throw keyConflict(result.present && entryOf(result.present));
    },
    remove: async ({ key, revision }) => {
      const result = await keyValues.delete({ key, seenRevision: revision });
      if (!result.isDone) throw keyConflict(result.present && entryOf(result.present));
    },
    removeAll: async (prefix, { revision: seenRevision }, { signal, onStep } = {}) => {
      const { key: first, rangeEnd } = prefixRange(prefix);
      for (let key: ByteString | undefined = first; key !== undefined; ) {
        const { found } = await keyValues.range({ key, rangeEnd, limit: removedAtOnce, form: "keys" }, { signal });
        // The next batch starts at the smallest possible key after the last key found.
        const next: ByteString | undefined = found.length < removedAtOnce ? undefined : `${found.at(-1)!.key}\0`;
        const step = await keyValues.deleteRange({ key, rangeEnd: next ?? rangeEnd, seenRevision });
        if (step === undefined) throw prefixConflict(await measure(prefix));
        // A step without keys has no revision of its own: the one in its response belongs to another write.
        if (step.count > 0) onStep?.(step);
        key = next;
      }
    },
  };
}

function entryOf({ modRevision, createRevision, ...others }: KeyValue): Entry {
  return { ...others, revision: modRevision, createdRevision: createRevision, expiresMs: undefined };
}

function historyFrom(keyValues: KeyValues): Required<Pick<KeySpace, "versions" | "lastDeletion">> {
  return {
    async versions(key, revision) {
      const { changes, next } = await keyValues.history(key, { revision, limit: changesAtOnce });
      return { entries: changes.filter(({ version }) => version > 0).map(entryOf), next };
    },
    async lastDeletion(key) {
      const [deletion, put] = (await keyValues.history(key, { revision: 0, limit: 2 })).changes;
      if (deletion?.version !== 0 || put === undefined) return undefined;
      return { revision: deletion.modRevision, lastVersion: entryOf(put) };
    },
  };
}

function childrenFrom(connection: Connection, delimiter: ByteString): LoadChildren {
  /** Returns the first key after a name, or undefined if there is none. */
  const behind = (prefix: ByteString, name: ByteString) => {
    const next = delimiter !== "" && name.endsWith(delimiter) ? endOfPrefix(prefix + name) : `${prefix}${name}\0`;
    return next === "\0" && prefix + name !== "" ? undefined : next;
  };

  /** Returns the beginning of the name that holds the key at an offset, or undefined if there is no such key. */
  const nameAt = async (prefix: ByteString, offset: number) => {
    const query = new URLSearchParams({ prefix: btoa(prefix), offset: String(offset) });
    const { key } = await connection.ask<{ readonly key: string | null }>(`api/key-at?${query}`);
    if (key === null) return undefined;
    const end = delimiter === "" ? -1 : atob(key).indexOf(delimiter, prefix.length);
    return atob(key).slice(0, end < 0 ? undefined : end + delimiter.length);
  };

  return async ({ prefix, after, offset, limit }) => {
    const afterName = after === undefined ? prefix : behind(prefix, after);
    const from = offset === undefined ? afterName : await nameAt(prefix, offset);
    if (from === undefined) return { children: [], isLast: true };

    const { items, isLast } = await new KeyValues(connection).list({ prefix, delimiter, from, limit });
    return { children: items.map(({ key, ...rest }) => ({ name: key.slice(prefix.length), ...rest })), isLast };
  };
}
