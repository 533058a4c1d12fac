/** Compares both ways to list keys, the server's and the fallback, with a naive filter. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { browseSorted, type EtcdClient, op, type ReadPage, readKeys, services } from "@etcd-ts/client";
import fc from "fast-check";
import { EtcdServer } from "./index.ts";

type Item = Awaited<ReturnType<typeof browsePages>>[number];
type Query = Record<"prefix" | "delimiter" | "pattern", string>;

const bytes = (text: string) => Uint8Array.from(text, (character) => character.charCodeAt(0));
const text = (of: Uint8Array) => String.fromCharCode(...of);
const shown = ({ kv, folder, count }: Item) => (kv ? [text(kv.key), text(kv.value)] : [text(folder), count]);
const word = (alphabet: string, minLength: number, maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...alphabet), minLength, maxLength });

function naive(keys: readonly string[], { prefix, delimiter, pattern }: Query): (string | number)[][] {
  const split = (whole: string) => (delimiter === "" ? [whole] : whole.split(delimiter));
  const wanted = split(pattern).map((segment) => new RegExp(`^${segment.replaceAll("*", ".*")}$`, "s"));
  const items = new Map<string, string | number>();

  for (const key of keys.filter((each) => each.startsWith(prefix)).sort()) {
    const segments = split(key.slice(prefix.length));
    const folder = prefix + segments[0] + delimiter;
    const isMatch = segments.length === wanted.length && wanted.every((one, at) => one.test(segments[at]!));
    if (pattern === "" ? segments.length === 1 : isMatch) items.set(key, key);
    else if (pattern === "") items.set(folder, Number(items.get(folder) ?? 0) + 1);
  }
  return [...items];
}

async function browsePages(client: EtcdClient, request: object) {
  const items = [];
  for (let from: Uint8Array = new Uint8Array(); ; ) {
    const page = await client.call(services.Browse.List, { ...request, from });
    items.push(...page.items);
    from = page.next;
    if (from.length === 0) return items;
  }
}

test("the server and the fallback list what a naive filter does, at the current and at a past revision", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const query = fc.record({
    prefix: word("a/\xff", 0, 2),
    delimiter: fc.constantFrom("/", "/", "", "\xff", "//", "a/"),
    pattern: fc.oneof(
      fc.constant(""),
      word("a/**\0\xff", 1, 5).map((one) => one.replaceAll(/\*+/g, "*")),
    ),
  });
  const keySet = fc.uniqueArray(word("\0a//b\xff", 1, 6), { minLength: 40, maxLength: 120 });

  const property = fc.asyncProperty(
    keySet,
    fc.array(query, { minLength: 10 }),
    fc.nat(5),
    async (keys, queries, limit) => {
      await client.delete({ prefix: "" });
      const { revision } = await client.do(...keys.map((key) => op.put(bytes(key), bytes(key)))).commit();
      if (limit % 2 === 1) await client.delete({ prefix: "a" });

      const readPage: ReadPage = (range) => client.call(services.KV.Range, { ...range, revision, limit });
      const sorted: Parameters<typeof browseSorted>[0] = {
        read: (range, options) => readKeys(readPage, { ...range, ...options }),
        count: async (range) => (await readPage(range)).count!,
      };

      for (const one of queries) {
        const request = { prefix: bytes(one.prefix), delimiter: bytes(one.delimiter), pattern: bytes(one.pattern) };
        const fallback = [];
        for await (const item of browseSorted(sorted, request)) fallback.push(shown(item));
        const served = (await browsePages(client, { ...request, revision, limit })).map(shown);
        assert.deepEqual({ served, fallback }, { served: naive(keys, one), fallback: naive(keys, one) });
      }
    },
  );
  await fc.assert(property, { numRuns: 15 });
});

test("a listing and a history that need several pages stay at one revision", async () => {
  await using server = await EtcdServer.start();
  const client = server.client();
  const large = "x".repeat(900_000);
  for (const key of ["a", "b", "c", "d", "a", "a", "a"]) await client.put(key, large);

  const keys: string[] = [];
  for await (const { key } of client.match("*")) if (keys.push(key) === 1) await client.delete("d");
  assert.deepEqual(keys, ["a", "b", "c", "d"]);

  await client.compact(5);
  const versions = async (limit?: number) => (await client.history("a", { limit })).map(({ entry }) => entry.version);
  assert.deepEqual(
    [await versions(), await versions(3)],
    [
      [1, 2, 3, 4],
      [2, 3, 4],
    ],
  );
  await assert.rejects(client.list("", { revision: 4 }).next(), { code: "compacted" });
  await assert.rejects(client.call(services.Browse.List, { pattern: bytes(large) }), { code: "patternTooLong" });
});
