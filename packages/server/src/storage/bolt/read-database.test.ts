import assert from "node:assert/strict";
import { test } from "node:test";
import { BoltFile, BulkWriter, type WriteBytes } from "@etcd-ts/bbolt";
import { authpb } from "@etcd-ts/proto";
import { compareBytes } from "../../lib/bytes.ts";
import { backendKeyBytesMax, buckets } from "../../ports/index.ts";
import { MemoryBackend } from "../backend/testing/index.ts";
import { settleImportedSize } from "./imported-size.ts";
import { readDatabase } from "./read-database.ts";
import { writeDatabase } from "./write-database.ts";

type Pair = readonly [key: Uint8Array, value: Uint8Array];

const text = (value: string) => new TextEncoder().encode(value);

function fileOf(fill: (write: WriteBytes) => void): Promise<BoltFile> {
  const bytes = new Uint8Array(1024 * 1024);
  fill((piece, position) => bytes.set(piece, position));
  const read = async (into: Uint8Array, position: number) => {
    const piece = bytes.subarray(position, position + into.length);
    into.set(piece);
    return piece.length;
  };
  return BoltFile.open({ sizeBytes: async () => bytes.length, read });
}

async function imported(bucket: string, pairs: readonly Pair[]): Promise<MemoryBackend> {
  const file = await fileOf((write) => {
    const writer = new BulkWriter({ write });
    writer.bucket(text(bucket));
    for (const [key, value] of pairs) writer.put(key, value);
    writer.finish();
  });
  const backend = new MemoryBackend();
  await backend.replace(readDatabase(file, []));
  return backend;
}

function revisionKey(main: bigint): Uint8Array {
  const key = new Uint8Array(17);
  new DataView(key.buffer).setBigUint64(0, main);
  return key;
}

for (const [bucket, encode] of [
  [buckets.authRoles, (name: Uint8Array) => authpb.Role.encode(authpb.Role.create({ name }))],
  [buckets.authUsers, (name: Uint8Array) => authpb.User.encode(authpb.User.create({ name }))],
] as const) {
  test(`names of any length in ${bucket} are imported within the backend's key size limit, and are exported in full`, async () => {
    const lookAlike = `${"r".repeat(backendKeyBytesMax - 8)}\0\0\0\0\0\0\0\0`;
    const names = [1, 1977, 1978, 1979, 2500, 5000, 32_768].map((length) => "r".repeat(length));
    const keys = [...names, lookAlike, "z"].map(text).sort(compareBytes);
    const pairs = keys.map((name): Pair => [name, Uint8Array.from(encode(name))]);
    const backend = await imported(bucket, pairs);
    const stored = backend.slice(bucket, { start: new Uint8Array(0), limit: 100 });
    assert.equal(stored.filter(({ key }) => key.length <= backendKeyBytesMax).length, pairs.length);

    const content = { view: backend.view(), storageVersion: undefined, extensionPrefixes: [] };
    const file = await fileOf((write) => void [...writeDatabase(content, { write })]);
    const written: Pair[] = [];
    for await (const entries of (await file.bucket(bucket))!.slices()) {
      for (const { key, value } of entries) written.push([Uint8Array.from(key), Uint8Array.from(value)]);
    }
    assert.deepEqual(written, pairs);
  });
}

const nothing = new Uint8Array(0);
for (const [what, bucket, pairs, reason] of [
  ["an unknown bucket", "kez", [[text("a"), nothing]], /unknown bucket "kez"/],
  ["a revision beyond 2^53", "key", [[revisionKey(10n ** 16n), nothing]], /holds revision 10000000000000000/],
  ["a revision just below 2^53", "key", [[revisionKey(2n ** 53n - 5n), nothing]], /holds revision 9007199254740987/],
  ["a compaction > 2^53", "meta", [[text("scheduledCompactRev"), revisionKey(2n ** 63n - 1n)]], /holds revision 92233/],
  ["a malformed revision key", "key", [[text("short"), nothing]], /expected a revision/],
  [
    "names that differ only in invalid UTF-8",
    "authRoles",
    [0xfe, 0xff].map((byte): Pair => [Uint8Array.of(byte), nothing]),
    /two role names are not valid UTF-8/,
  ],
] as const) {
  test(`importing a database with ${what} fails and says why`, () => assert.rejects(imported(bucket, pairs), reason));
}

test("a database whose revision was bumped to the limit of 9e15 and then grew by 1e12 can be imported", async () => {
  const key = revisionKey(9n * 10n ** 15n + 10n ** 12n);
  assert.ok((await imported("key", [[key, nothing]])).get(buckets.key, key));
});

test("an import records the size of the bbolt pages in use, and only the first settleImportedSize() sets the store size", async () => {
  const pairs = [1n, 2n, 3n].map((main): Pair => [revisionKey(main), new Uint8Array(10_000)]);
  const backend = await imported("key", pairs);
  const size = settleImportedSize(backend, 50_000)!;
  assert.ok(size.databaseBytes >= 30_000 && size.databaseBytes <= 9 * 4096, `${size.databaseBytes} bytes`);
  assert.deepEqual(settleImportedSize(backend, 70_000), { ...size, storeBytes: 50_000 });
});
