import assert from "node:assert/strict";
import { test } from "node:test";
import { BoltFile } from "./bolt-file.ts";
import { bytesOf, listOf, readWhole, sourceOf, textOf } from "./testing/memory-file.ts";
import { recordedFile } from "./testing/recorded-file.ts";

const expected = expectedLines();

for (const name of ["bbolt-1.4.3-pages-4k", "bbolt-1.4.3-pages-1k"] as const) {
  test(`a file written by Go's bbolt is read completely: ${name}`, async () => {
    const file = await BoltFile.open(sourceOf(recordedFile(name)));
    assert.deepEqual(await readWhole(file), expected);
  });
}

test("a snapshot of etcd 3.4 is read bucket by bucket, ignoring its trailing checksum", async () => {
  const bytes = recordedFile("etcd-3.4.23-snapshot");
  const file = await BoltFile.open(sourceOf(bytes));
  assert.deepEqual([file.pageSizeBytes, file.pageCount * file.pageSizeBytes], [4096, bytes.length - 32]);
  const lines = await readWhole(file);
  const buckets = lines.filter((line) => line.endsWith("/")).join(" ");
  assert.equal(buckets, "alarm/ auth/ authRoles/ authUsers/ cluster/ key/ lease/ members/ members_removed/ meta/");
  assert.equal(lines.filter((line) => line.startsWith("key/")).length, 1 + 12);
  assert.ok(lines.includes("cluster/clusterVersion=3.4.0"));
});

test("get() finds keys across pages, and returns undefined for a missing key or a nested bucket", async () => {
  const file = await BoltFile.open(sourceOf(recordedFile("bbolt-1.4.3-pages-1k")));
  const many = await file.bucket("many");
  const get = async (key: string) => {
    const value = await many!.get(bytesOf(key));
    return value && textOf(value);
  };
  assert.equal(await get("key-0000"), "value 0 of round 2");
  assert.equal(await get("key-0599"), "value 599 of round 2");
  for (const key of ["", "a", "key-0100", "key-0100x", "z", "inner"]) assert.equal(await get(key), undefined, key);
  assert.equal((await (await file.bucket("long"))!.get(bytesOf("b")))!.length, 20_000);
});

test("bucket() opens nested buckets, and returns undefined for a plain or missing key", async () => {
  const file = await BoltFile.open(sourceOf(recordedFile("bbolt-1.4.3-pages-4k")));
  const inner = await (await file.bucket("many"))!.bucket(bytesOf("inner"));
  const innermost = await inner!.bucket(bytesOf("innermost"));
  assert.equal((await listOf(innermost!)).length, 100);
  assert.deepEqual(await listOf((await file.bucket("empty"))!), []);
  assert.equal(await inner!.bucket(bytesOf("a")), undefined);
  assert.equal(await file.bucket("none"), undefined);
});

test("open() uses the newer of the two meta pages, and falls back to the older if the newer is corrupt", async () => {
  const bytes = recordedFile("bbolt-1.4.3-pages-4k");
  // The file's last transaction has the ID 4. That is even, so its metadata is in the first meta page, which the lines
  // below modify.
  bytes[100] = 0;
  const whole = await BoltFile.open(sourceOf(bytes));
  bytes[60]! ^= 1;
  const older = await BoltFile.open(sourceOf(bytes));
  const round = async (file: BoltFile) => textOf((await (await file.bucket("many"))!.get(bytesOf("key-0000")))!);
  assert.equal(await round(whole), "value 0 of round 2");
  assert.equal(await round(older), "value 0 of round 1");
});

/** Returns the expected buckets and keys of the bbolt files in `testdata/`, as `readWhole` lists them. */
function expectedLines(): string[] {
  const numbered = (count: number, digits: number) =>
    Array.from({ length: count }, (_, i) => `${i}`.padStart(digits, "0"));
  const deep = numbered(100, 2).map((n) => `many/inner/innermost/deep-${n}=${"\0".repeat(Number(n))}`);
  const many = numbered(600, 4).filter((n) => Number(n) < 100 || Number(n) >= 300);
  return [
    "empty/",
    "long/",
    "long/a=short",
    `long/b=${"\0".repeat(20_000)}`,
    "long/c=behind",
    "many/",
    "many/inner/",
    "many/inner/a=1",
    "many/inner/innermost/",
    ...deep,
    ...many.map((n) => `many/key-${n}=value ${Number(n)} of round 2`),
  ];
}
