/** Implements `KeySpace` for the v2 API. A directory is listed in a single request, and keys have no history. */
import { nowMs } from "../adapters/index.ts";
import { type Connection, errorOfReply } from "../api/index.ts";
import { type ByteString, utf8Bytes, utf8Text } from "../lib/byte-string.ts";
import type { Child } from "./child-list.ts";
import type { Entry, KeySpace, Lifetime } from "./key-space.ts";

interface Node {
  readonly key?: string;
  readonly dir?: boolean;
  readonly value?: string;
  readonly ttl?: number;
  readonly modifiedIndex?: number;
  readonly createdIndex?: number;
  readonly nodes?: readonly Node[];
}

/** Error codes of the v2 API. */
const keyNotFound = 100;
const changedMeanwhile = [101, 105];
/** Matches the names of the v2 statistics that count writes. */
const changeCounters = /^(?!gets).*Success$|^expireCount$/;

/** Returns the v2 key space. v2 has separate users, whose `authorization` is sent with each request. */
export function keySpace2(connection: Connection, authorization: string | undefined): KeySpace {
  const ask = async (key: ByteString, options: { method?: "PUT" | "DELETE"; query?: object; form?: object } = {}) => {
    const { method = "GET", query = {}, form } = options;
    const path = pathOf(key) + queryOf(query);
    const body = form && queryOf(form).slice(1);
    const reply = await connection.reply(path, { method, authorization, ...(body === undefined ? {} : { body }) });
    const response = reply.text.startsWith("{") ? (JSON.parse(reply.text) as { node?: Node; errorCode?: number }) : {};
    if (response.node === undefined && response.errorCode === undefined) throw errorOfReply(reply);
    return { ...response, failed: () => errorOfReply(reply) };
  };
  const read = async (key: ByteString): Promise<Entry | undefined> => {
    const { node, errorCode, failed } = await ask(key);
    if (errorCode === keyNotFound || node?.dir) return undefined;
    if (node === undefined) throw failed();
    return entryOf(key, node);
  };
  const change = async (key: ByteString, options: Parameters<typeof ask>[1]) => {
    const { errorCode, failed } = await ask(key, options);
    if (errorCode === undefined) return "done";
    if (errorCode === keyNotFound || changedMeanwhile.includes(errorCode)) return { present: await read(key) };
    throw failed();
  };
  return {
    name: "v2",
    root: "/",
    separator: "/",
    measure: async (_prefix, signal) => {
      const statistics = await connection.ask<Record<string, number>>("api/v2/stats/store", { signal, authorization });
      const changes = Object.entries(statistics).filter(([name]) => changeCounters.test(name));
      return { keys: undefined, revision: changes.reduce((sum, [, count]) => sum + count, 0) };
    },
    load: async ({ prefix }) => {
      const folder = prefix.slice(0, prefix.lastIndexOf("/") + 1);
      const { node, errorCode, failed } = await ask(folder, { query: { sorted: true } });
      if (node === undefined && errorCode !== keyNotFound) throw failed();
      return { children: childrenOf(node?.nodes ?? [], prefix), isLast: true };
    },
    read,
    revisionOf: async (key) => (await read(key))?.revision ?? 0,
    write: async ({ key, value, seen, lifetime }) => {
      const text = utf8Text(value);
      if (text === undefined) throw new TypeError("The v2 API stores only UTF-8 text, and this value is binary.");
      const guard = seen === undefined ? { prevExist: false } : { prevIndex: seen.revision };
      return change(key, { method: "PUT", form: { value: text, ...guard, ...lifeOf(lifetime, seen) } });
    },
    removeAll: async (prefix) => {
      const folder = prefix.slice(0, prefix.lastIndexOf("/") + 1);
      const { node } = await ask(folder);
      for (const { name, isFolder } of childrenOf(node?.nodes ?? [], prefix)) {
        const { errorCode, failed } = await ask((prefix + name).replace(/\/$/, ""), {
          method: "DELETE",
          query: isFolder ? { recursive: true } : {},
        });
        if (errorCode !== undefined && errorCode !== keyNotFound) throw failed();
      }
    },
    remove: ({ key, revision }) => change(key, { method: "DELETE", query: { prevIndex: revision } }),
  };
}

function entryOf(key: ByteString, { value = "", ttl, modifiedIndex = 0, createdIndex = 0 }: Node): Entry {
  return {
    key,
    value: utf8Bytes(value),
    revision: modifiedIndex,
    createdRevision: createdIndex,
    version: undefined,
    lease: undefined,
    expiresMs: ttl === undefined ? undefined : nowMs() + ttl * 1000,
  };
}

/**
 * Returns the `ttl` of a write. To keep a key's TTL, the remaining time is sent, because a v2 write without `ttl`
 * clears the TTL.
 */
function lifeOf(lifetime: Lifetime, seen: Entry | undefined): { readonly ttl?: number } {
  if (typeof lifetime === "number") return { ttl: lifetime };
  if (lifetime === "always" || seen?.expiresMs === undefined) return {};
  return { ttl: Math.max(1, Math.ceil((seen.expiresMs - nowMs()) / 1000)) };
}

function childrenOf(nodes: readonly Node[], typed: ByteString): Child[] {
  const prefix = cleanKey(typed);
  const children = nodes.flatMap(({ key = "", dir = false }) => {
    const path = utf8Bytes(key) + (dir ? "/" : "");
    return path.startsWith(prefix) ? [{ name: path.slice(prefix.length), count: undefined, isFolder: dir }] : [];
  });
  return children.sort((left, right) => (left.name < right.name ? -1 : 1));
}

/** Returns a key as v2 stores it: with a slash in front, and never two in a row. */
function cleanKey(key: ByteString): ByteString {
  return `/${key}`.replace(/\/+/g, "/");
}

function pathOf(key: ByteString): string {
  // The browser would resolve these names, and so request another key or no key at all.
  if (/\/\.\.?(\/|$)/.test(cleanKey(key))) throw new TypeError('A v2 key cannot have "." or ".." between its slashes.');

  const names = cleanKey(key)
    .split("/")
    .map((name) => encodeURIComponent(utf8Text(name) ?? name));
  return `api/v2/keys${names.join("/")}`;
}

function queryOf(parameters: object): string {
  const query = new URLSearchParams(Object.entries(parameters).map(([name, value]) => [name, String(value)]));
  return query.size === 0 ? "" : `?${query}`;
}
