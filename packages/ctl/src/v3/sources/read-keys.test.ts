/** Tests paginated reads against fakes of etcd and kine. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { browseSorted, type ReadPage, readKeys } from "@etcd-ts/client";
import { compareBytes, type KeyRecord } from "@etcd-ts/data";
import { KeyValue, keysBelow } from "@etcd-ts/proto";
import fc from "fast-check";
import { bytesOf, textOf } from "../../text/index.ts";
import { kineSource } from "./kine-source.ts";
import { isInRange, type KeyRange, type Source } from "./source.ts";

const everything = keysBelow(new Uint8Array());
/** A value so large that only one fits in a page. Even a few keys then need many pages. */
const largeValue = new Uint8Array(4 * 1024 * 1024);
const numbered = (count: number) => Array.from({ length: count }, (_, i) => String(i).padStart(4, "0"));
const pageOf = (found: KeyValue[], limit = 0) => ({
  kvs: found.slice(0, limit),
  more: found.length > limit,
  count: found.length,
});

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

function fakeEtcd(keys: readonly Uint8Array[], value = largeValue) {
  const kvs = keys.toSorted(compareBytes).map((key) => KeyValue.create({ key, value }));
  const find = (range: KeyRange) => kvs.filter(({ key }) => isInRange(key, range));
  const work = { counted: 0, sent: 0 };
  const readPage: ReadPage = async (request) => {
    const page = pageOf(find(request as KeyRange), request.limit);
    work.counted += page.count;
    work.sent += page.kvs.length;
    return page;
  };

  const source: Source = {
    revision: 1,
    read: (range, options) => readKeys(readPage, { ...range, ...options }),
    count: async (range) => (await readPage({ ...range, limit: 0 })).count!,
  };
  return { source, find, work };
}

/**
 * Returns a fake of kine 0.13, which derives the folder to list from `rangeEnd`, and lists only the keys after `key`.
 */
function fakeOldKine(kvs: readonly KeyValue[]): ReadPage {
  return async ({ key, rangeEnd, limit, keysOnly }) => {
    assert.ok(!keysOnly);
    const folder = textOf(rangeEnd!.with(-1, rangeEnd!.at(-1)! - 1)).replace(/\/?$/, "/");
    const start = textOf(key!).replaceAll("\0", "");
    return pageOf(
      kvs.filter((kv) => textOf(kv.key).startsWith(folder) && textOf(kv.key) > start),
      limit,
    );
  };
}

test("readKeys() returns every key under any prefix exactly once, in order", async () => {
  const bytes = (minLength: number, maxLength: number) =>
    fc.array(fc.constantFrom(0, 1, 0xfe, 0xff), { minLength, maxLength }).map((list) => Uint8Array.from(list));
  const keysOf = (records: readonly KeyRecord[]) => records.map(({ key }) => key);

  await fc.assert(
    fc.asyncProperty(
      fc.uniqueArray(bytes(1, 5), { minLength: 100, selector: String }),
      bytes(0, 1),
      async (keys, prefix) => {
        const { source, find } = fakeEtcd(keys);
        const range = keysBelow(prefix);
        assert.deepEqual(keysOf(await collect(source.read(range))), keysOf(find(range)));
      },
    ),
  );
});

test("readKeys() does not make the server count all remaining keys of the range for each page", async () => {
  const { source, work } = fakeEtcd(numbered(1_000).map((name) => bytesOf(`/a/${name}`)));
  assert.equal((await collect(source.read(everything))).length, 1_000);
  assert.ok(work.counted < 30_000, `${work.counted} keys were counted; plain paging counts 500,000`);
});

test("browseSorted() counts the keys of large subfolders without fetching them all", async () => {
  const names = ["a", "b"].flatMap((folder) => numbered(1_000).map((name) => `/${folder}/${name}`));
  const { source, work } = fakeEtcd(names.map(bytesOf), new Uint8Array());

  const entries = await collect(browseSorted(source, { prefix: bytesOf("/"), delimiter: bytesOf("/") }));
  assert.deepEqual(
    entries.map(({ count }) => count),
    [1_000, 1_000],
  );
  assert.equal(work.sent, 32);
});

test("kineSource() adds a version and a TTL to each key, omits kine's health key, and fails on an incomplete listing", async () => {
  const names = ["/bootstrap/ca", ...numbered(1_100).map((name) => `/registry/events/${name}`), "/registry/health"];
  const value = bytesOf('{"health":"true"}');
  const readPage = fakeOldKine(
    names.map((name, at) => KeyValue.create({ key: bytesOf(name), value, modRevision: at + 1, lease: 60n })),
  );
  const source = kineSource(readPage, 2_000);

  const records = await collect(source.read(everything, { keysOnly: true }));
  assert.deepEqual(
    records.map(({ key }) => textOf(key)),
    names.slice(0, -1),
  );
  assert.ok(records.every(({ version, ttl, createRevision }) => version === 1 && ttl === 60 && createRevision > 0));
  assert.equal((await collect(source.read(keysBelow(bytesOf("/registry/events/10"))))).length, 100);

  const lossy = kineSource(async (request) => ({ ...(await readPage(request)), more: false }), 2_000);
  await assert.rejects(collect(lossy.read(everything)), /kine counted 1102 keys, but listed only 500/);
});

test("browseSorted() counts the keys of any tree correctly, whichever folders it skips", async () => {
  const name = fc.array(fc.constantFrom(0x2f, 0x30, 0xff), { minLength: 1, maxLength: 7 });
  const names = fc.uniqueArray(name, { minLength: 60, maxLength: 200, selector: String });

  const property = fc.asyncProperty(names, fc.constantFrom(0x2f, 0xff), fc.boolean(), async (keys, end, isLarge) => {
    const sorted = keys.map((key) => Uint8Array.from(key)).sort(compareBytes);
    const expected = new Map<string, number | undefined>();
    for (const key of sorted) {
      const folder = key.subarray(0, key.indexOf(end) + 1).join();
      expected.set(folder || key.join(), folder ? (expected.get(folder) ?? 0) + 1 : undefined);
    }
    fc.pre(expected.size > 1);

    const { source } = fakeEtcd(sorted, isLarge ? largeValue : new Uint8Array());
    const entries = await collect(browseSorted(source, { prefix: new Uint8Array(), delimiter: Uint8Array.of(end) }));
    assert.deepEqual(
      entries.map((entry) => [(entry.kv?.key ?? entry.folder).join(), entry.count || undefined]),
      [...expected],
    );
  });
  await fc.assert(property);
});

test("browseSorted() does not make the server count the remaining keys for each of many small folders", async () => {
  const names = numbered(500).flatMap((folder) => numbered(20).map((name) => `/${folder}/${name}`));
  const { source, work } = fakeEtcd(names.map(bytesOf), new Uint8Array());

  const entries = await collect(browseSorted(source, { prefix: bytesOf("/"), delimiter: bytesOf("/") }));
  assert.deepEqual([entries.length, entries.every(({ count }) => count === 20)], [500, true]);
  assert.ok(work.counted < 100_000, `${work.counted} keys were counted; a request per folder counts 2,500,000`);
});

test("kineSource() reads every key in byte order from MySQL, which ignores case and has only ASCII keys", async () => {
  const names = numbered(1_200).map((name, at) => `/r/${["Admin", "admin-", "view_", "views"][at % 4]}${name}`);
  const weight = (bytes: Uint8Array) => textOf(bytes).toUpperCase();
  const kvs = names
    .map((name, at) => KeyValue.create({ key: bytesOf(name), modRevision: at + 1 }))
    .sort((left, right) => (weight(left.key) < weight(right.key) ? -1 : 1));

  const readPage: ReadPage = async ({ key, rangeEnd, limit }) => {
    if (rangeEnd!.some((byte) => byte > 0x7f)) throw new Error("Error 1267 (HY000): Illegal mix of collations");
    return pageOf(
      kvs.filter((kv) => weight(kv.key) >= weight(key!) && weight(kv.key) < weight(rangeEnd!)),
      limit,
    );
  };

  const records = await collect(kineSource(readPage, 2_000).read(everything));
  assert.deepEqual(
    records.map(({ key }) => textOf(key)),
    names.sort(),
  );
});
