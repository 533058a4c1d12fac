import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { BoltFile } from "./bolt-file.ts";
import { BulkWriter } from "./bulk-writer.ts";
import { type BucketSlice, encodeFile, measureFile } from "./encode-file.ts";
import { pageKinds } from "./page-format.ts";
import { bytesOf, collect, readWhole, sourceOf, textOf } from "./testing/memory-file.ts";

const encode = (content: Iterable<BucketSlice>, pageSizeBytes: number) =>
  collect(encodeFile(content, { pageSizeBytes }));

/** Generates byte strings: mostly short, some longer than a page. */
const texts = (most: number) =>
  fc.oneof(
    { weight: 9, arbitrary: fc.string({ unit: "binary-ascii", maxLength: 40 }) },
    { weight: 1, arbitrary: fc.nat(most).map((length) => "x".repeat(length)) },
  );
const bucketOf = (keyBytesMost: number) =>
  fc.dictionary(
    texts(keyBytesMost).filter((key) => key !== ""),
    texts(20_000),
    { maxKeys: 300, noNullPrototype: true },
  );
const files = fc.dictionary(fc.string({ unit: "binary-ascii", minLength: 1, maxLength: 20 }), bucketOf(3000), {
  maxKeys: 5,
  noNullPrototype: true,
});

type Content = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** Yields the content in key order, in slices of a few entries. */
function* slicesOf(content: Content): Generator<BucketSlice> {
  for (const [name, keys] of sorted(content)) {
    const entries = sorted(keys).map(([key, value]) => ({ key: bytesOf(key), value: bytesOf(value) }));
    yield { bucket: bytesOf(name), entries: [] };
    for (let i = 0; i < entries.length; i += 7) yield { bucket: bytesOf(name), entries: entries.slice(i, i + 7) };
  }
}

function sorted<Value>(record: Readonly<Record<string, Value>>): [string, Value][] {
  return Object.entries(record).sort(([a], [b]) => (a < b ? -1 : 1));
}

test("encodeFile() and BoltFile round-trip buckets and keys in order, for random content and three page sizes", async () => {
  await fc.assert(
    fc.asyncProperty(files, fc.constantFrom(1024, 4096, 65_536), async (content, pageSizeBytes) => {
      const file = await BoltFile.open(sourceOf(await encode(slicesOf(content), pageSizeBytes)));
      const lines = sorted(content).flatMap(([name, keys]) => [
        `${name}/`,
        ...sorted(keys).map(([key, value]) => `${name}/${key}=${value}`),
      ]);
      assert.deepEqual(await readWhole(file), lines);
    }),
    { numRuns: 60 },
  );
});

test("given a layout from measureFile(), encodeFile() writes sequentially and produces the same bytes as without one", async () => {
  await fc.assert(
    fc.asyncProperty(files, async (content) => {
      const layout = await measureFile(slicesOf(content));
      const stream = await collect(encodeFile(slicesOf(content), { layout }), { isStream: true });
      assert.equal(stream.length, layout.sizeBytes);
      assert.deepEqual(stream, await encode(slicesOf(content), 4096));
    }),
    { numRuns: 40 },
  );
});

test("every branch page has at least two children, which bbolt needs in order to delete keys", async () => {
  const pageSizeBytes = 1024;
  for (let count = 1; count < 400; count += 29) {
    const entries = Array.from({ length: count }, (_, i) => ({
      key: bytesOf(`${i}`.padStart(200 + (i % 3) * 100, "0")),
      value: new Uint8Array(500),
    })).sort((a, b) => (textOf(a.key) < textOf(b.key) ? -1 : 1));
    const bytes = await encode([{ bucket: bytesOf("b"), entries }], pageSizeBytes);
    const view = new DataView(bytes.buffer);
    for (let at = 3 * pageSizeBytes; at < bytes.length; at += pageSizeBytes * (1 + view.getUint32(at + 12, true))) {
      if (view.getUint16(at + 8, true) === pageKinds.branch) assert.ok(view.getUint16(at + 10, true) >= 2);
    }
  }
});

test("BulkWriter writes chunks of at most 32 KiB, even for a 5 MB value and 10,000 keys", () => {
  let longest = 0;
  const write = (bytes: Uint8Array) => {
    longest = Math.max(longest, bytes.length);
  };
  const writer = new BulkWriter({ write });
  writer.bucket(bytesOf("b"));
  writer.put(bytesOf("a"), new Uint8Array(5_000_000));
  for (let i = 0; i < 10_000; i++) writer.put(bytesOf(`key-${`${i}`.padStart(6, "0")}`), new Uint8Array(100));
  assert.ok(writer.finish().sizeBytes > 6_000_000);
  assert.ok(longest <= 32 * 1024, `${longest} bytes`);
});

test("BulkWriter rejects a key outside any bucket, an empty or oversized key, and keys or buckets out of order", () => {
  const writer = () => {
    const made = new BulkWriter({ write: () => {} });
    made.bucket(bytesOf("m"));
    made.put(bytesOf("b"), bytesOf(""));
    return made;
  };
  assert.throws(() => new BulkWriter({}).put(bytesOf("a"), bytesOf("")), /outside any bucket/);
  for (const key of ["a", "b"]) assert.throws(() => writer().put(bytesOf(key), bytesOf("")), /not in order/);
  for (const size of [0, 32_769]) assert.throws(() => writer().put(new Uint8Array(size), bytesOf("")), /a key of/);
  assert.throws(() => {
    const made = writer();
    made.bucket(bytesOf("l"));
    made.finish();
  }, /not in order/);
});

test("encodeFile() fails if the content does not match the layout from measureFile()", async () => {
  const entry = (size: number) => [
    { bucket: bytesOf("b"), entries: [{ key: bytesOf("k"), value: new Uint8Array(size) }] },
  ];
  const layout = await measureFile(entry(5000));
  await assert.rejects(collect(encodeFile(entry(9000), { layout })), /not those that were measured/);
});
