/**
 * Implements `KeySpace` for the v3 API. Names come from the member's key index; values are read and written via the
 * JSON gateway.
 */
import type { ChildReport } from "@etcd-ts/server";
import { type Connection, type KeyValue, KeyValues, Leases, RequestError } from "../api/index.ts";
import { type ByteString, prefixRange } from "../lib/byte-string.ts";
import type { Child } from "./child-list.ts";
import { keyConflict, prefixConflict } from "./conflict-error.ts";
import type { Deletion, Entry, KeySpace, Lifetime } from "./key-space.ts";
import type { LoadChildren } from "./key-tree.ts";

/** The number of keys deleted per request. A much larger delete would delay other clients. */
const removedAtOnce = 5_000;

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
    load: childrenFrom(connection, separator),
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
    ...historyFrom(connection),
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

/**
 * Reads earlier versions of a key. The member finds a deletion in its key index, so the cost does not depend on other
 * keys.
 */
function historyFrom(connection: Connection): Required<Pick<KeySpace, "before" | "lastDeletion">> {
  const keyValues = new KeyValues(connection);

  const versionAt = async (key: ByteString, revision: number): Promise<Entry | undefined> => {
    const [found] = (await keyValues.range({ key, revision })).found;
    return found && entryOf(found);
  };

  const deletionUpTo = async (key: ByteString, newest: number): Promise<Deletion | undefined> => {
    const query = new URLSearchParams({ key: btoa(key), revision: String(newest) });
    const { revision } = await connection.ask<{ readonly revision: number | null }>(`api/deletion?${query}`);
    if (revision === null) return undefined;

    const lastVersion = await versionAt(key, revision - 1);
    return lastVersion && { revision, lastVersion };
  };

  return {
    before: async ({ key, revision }) =>
      (await versionAt(key, revision - 1)) ?? (await deletionUpTo(key, revision - 1))?.lastVersion,
    lastDeletion: (key) =>
      deletionUpTo(key, Number.MAX_SAFE_INTEGER).catch((error: unknown) => {
        if (error instanceof RequestError && error.failure === "compacted") return undefined;
        throw error;
      }),
  };
}

function childrenFrom(connection: Connection, separator: string): LoadChildren {
  return async ({ prefix, after, offset, limit }) => {
    const query = new URLSearchParams({ prefix: btoa(prefix), separator, limit: String(limit) });
    if (offset !== undefined) query.set("offset", String(offset));
    else if (after !== undefined) query.set("after", btoa(after));
    const response = await connection.ask<readonly ChildReport[]>(`api/children?${query}`);
    const children = response.map(({ name, count }): Child => {
      const bytes = atob(name);
      return { name: bytes, count, isFolder: separator !== "" && bytes.endsWith(separator) };
    });
    return { children, isLast: response.length < limit };
  };
}
