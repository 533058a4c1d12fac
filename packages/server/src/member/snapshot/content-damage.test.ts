// Tests the bytes of a content stream, and the error for each way in which one can be damaged.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type BackendPair, buckets } from "../../ports/index.ts";
import { decodeContent, encodePairs } from "./store-content.ts";

const pair = (bucket: BackendPair["bucket"], sizeBytes = 1): BackendPair => ({
  bucket,
  key: Uint8Array.of(7),
  value: new Uint8Array(sizeBytes),
});

async function* streamOf<T>(items: readonly T[]): AsyncGenerator<T> {
  yield* items;
}

async function all<T>(stream: AsyncIterable<T>): Promise<T[]> {
  const items: T[] = [];
  for await (const item of stream) items.push(item);
  return items;
}

const encode = (...pairs: BackendPair[]) => all(encodePairs(streamOf(pairs)));
const decode = (...chunks: Uint8Array[]) => all(decodeContent(streamOf(chunks)));

test("a record has its bucket's name, its key and its value, each after its length", async () => {
  const [bytes] = await encode(pair(buckets.key));
  assert.deepEqual([...bytes!.slice(0, -4)], [3, 107, 101, 121, 0, 0, 0, 1, 7, 0, 0, 0, 1, 0, 0]);
});

test("a stream is sent in pieces of about 256 KiB", async () => {
  const pieces = await encode(...Array<BackendPair>(5).fill(pair(buckets.key, 128 * 1024 - 13)));
  assert.deepEqual(
    pieces.map(({ length }) => length),
    [256 * 1024, 256 * 1024, 128 * 1024 + 5],
  );
});

test("buckets with similar names stay apart, wherever the stream is split, and empty chunks are harmless", async () => {
  const pairs = [buckets.members, buckets.membersRemoved, buckets.members, buckets.cluster].map((bucket) =>
    pair(bucket),
  );
  const [bytes] = await encode(...pairs);

  for (let at = 0; at <= bytes!.length; at++)
    assert.deepEqual(await decode(bytes!.slice(0, at), bytes!.slice(at)), pairs);
  assert.deepEqual(await decode(...(await encode())), []);
});

test("each kind of damage has its own error", async () => {
  const bytes = (await encode(pair(buckets.key)))[0]!;
  const fails = (message: RegExp, ...chunks: Uint8Array[]) =>
    assert.rejects(decode(...chunks), { name: "StoreContentError", message });

  await fails(/the content is truncated/, bytes.slice(0, -1));
  await fails(/unexpected data after the end/, bytes, Uint8Array.of(0));
  await fails(/unexpected data after the end/, Uint8Array.of(...bytes, 0));
  await fails(/^checksum \d+, computed \d+$/, bytes.with(8, 8));
  await fails(/bucket "kex" is unknown/, bytes.with(3, 120));
  await fails(/a field of 536870913 bytes/, bytes.with(4, 0x20));
  await fails(/the content is truncated/, bytes.with(4, 0x20).with(7, 0));
});
