/** Implements `KeySpace` for the v2 API. A directory is listed in a single request, and keys have no history. */
import { nowMs } from "../adapters/index.ts";
import { type Connection, errorOfReply } from "../api/index.ts";
import { type ByteString, utf8Bytes, utf8Text } from "../lib/byte-string.ts";
import type { Child } from "./child-list.ts";
import { keyConflict, prefixConflict } from "./conflict-error.ts";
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
const directoryNotEmpty = 108;
const changedMeanwhile = [keyNotFound, 101, 105];
/** Matches the names of the v2 statistics that count writes. */
const changeCounters = /^(?!gets).*Success$|^expireCount$/;

/** Sends requests to the v2 keys API. */
function requestsOf(connection: Connection, authorization: string | undefined) {
  /** Returns the response, and throws if it has an error other than those `expected`. */
  const ask = async (
    key: ByteString,
    options: { method?: "PUT" | "DELETE"; query?: object; form?: object; expected?: readonly number[] } = {},
  ) => {
    const { method = "GET", query = {}, form, expected = [keyNotFound] } = options;
    const path = pathOf(key) + queryOf(query);
    const body = form && queryOf(form).slice(1);
    const reply = await connection.reply(path, { method, authorization, ...(body === undefined ? {} : { body }) });
    const response = reply.text.startsWith("{") ? (JSON.parse(reply.text) as { node?: Node; errorCode?: number }) : {};
    if (response.node === undefined && !expected.includes(response.errorCode ?? 0)) throw errorOfReply(reply);
    return { ...response, index: Number(reply.headers?.get("X-Etcd-Index")) };
  };

  /** Returns the files and directories that start with a prefix, and the index at which they were read. */
  const list = async (prefix: ByteString, query: object = {}) => {
    const { node, index } = await ask(prefix.slice(0, prefix.lastIndexOf("/") + 1), { query });
    return { nodes: (node?.nodes ?? []).filter((one) => nameOf(one).startsWith(prefix)), index };
  };

  return { ask, list };
}

/** Returns the v2 key space. v2 has separate users, whose `authorization` is sent with each request. */
export function keySpace2(connection: Connection, authorization: string | undefined): KeySpace {
  const { ask, list } = requestsOf(connection, authorization);
  const read = async (key: ByteString): Promise<Entry | undefined> => {
    const { node } = await ask(key);
    return node === undefined || node.dir ? undefined : entryOf(key, node);
  };
  const change = async (key: ByteString, options: Parameters<typeof ask>[1]) => {
    const { errorCode } = await ask(key, { ...options, expected: changedMeanwhile });
    if (errorCode !== undefined) throw keyConflict(await read(key));
  };
  let measured = { changes: -1, index: 0 };

  return {
    name: "v2",
    hasV2Login: authorization !== undefined,
    normalize: cleanKey,
    separator: "/",
    measure: async (prefix, signal) => {
      const statistics = await connection.ask<Record<string, number>>("api/v2/stats/store", { signal, authorization });
      const counters = Object.entries(statistics).filter(([name]) => changeCounters.test(name));
      const changes = counters.reduce((sum, [, count]) => sum + count, 0);
      // The index comes with a listing, which may be long, so ask for it only after a change.
      if (changes !== measured.changes) measured = { changes, index: (await list(prefix)).index };
      return { keys: undefined, revision: measured.index };
    },
    load: async ({ prefix }) => ({ children: childrenOf((await list(prefix)).nodes, prefix), isLast: true }),
    read,
    revisionOf: async (key) => (await read(key))?.revision ?? 0,
    write: async ({ key, value, seen, lifetime }) => {
      const text = utf8Text(value);
      if (text === undefined) throw new TypeError("The v2 API stores only UTF-8 text, and this value is binary.");
      const guard = seen === undefined ? { prevExist: false } : { prevIndex: seen.revision };
      return change(key, { method: "PUT", form: { value: text, ...guard, ...lifeOf(lifetime, seen) } });
    },
    remove: ({ key, revision }) => change(key, { method: "DELETE", query: { prevIndex: revision } }),
    removeAll: removalWith({ ask, list }),
  };
}

/** Deletes each key conditionally and then its directory, because a recursive delete cannot have a condition. */
function removalWith({ ask, list }: ReturnType<typeof requestsOf>): KeySpace["removeAll"] {
  return async (prefix, { revision }, { signal } = {}) => {
    const listUnchanged = async () => {
      const { nodes, index } = await list(prefix, { recursive: true });
      const all = nodes.flatMap(contentsFirst);
      if (all.some(({ modifiedIndex = 0 }) => modifiedIndex > revision))
        throw prefixConflict({ keys: undefined, revision: index });
      return all;
    };

    for (const { key = "", dir, modifiedIndex } of await listUnchanged()) {
      signal?.throwIfAborted();
      const query = dir ? { dir } : { prevIndex: modifiedIndex };
      await ask(utf8Bytes(key), { method: "DELETE", query, expected: [...changedMeanwhile, directoryNotEmpty] });
    }

    const [left] = await listUnchanged();
    if (left !== undefined)
      throw new Error(`${left.key} was not deleted, because it has hidden keys, whose names start with "_".`);
  };
}

function contentsFirst(node: Node): Node[] {
  return [...(node.nodes ?? []).flatMap(contentsFirst), node];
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

function nameOf({ key = "", dir }: Node): ByteString {
  return utf8Bytes(key) + (dir ? "/" : "");
}

function childrenOf(nodes: readonly Node[], prefix: ByteString): Child[] {
  const children = nodes.map((node) => ({
    name: nameOf(node).slice(prefix.length),
    count: undefined,
    isFolder: node.dir === true,
  }));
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
