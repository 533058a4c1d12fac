import assert from "node:assert/strict";
import { test } from "node:test";
import { raw } from "@etcd-ts/proto";
import fc from "fast-check";
import { KvsBuffer, KvsMemory } from "./kvs-buffer.ts";

const mebibyte = 1024 * 1024;

test("KvsBuffer encodes the kvs field for records of any size, and releases all its memory when it is drained", () => {
  const memory = new KvsMemory();
  const { freeBytes } = memory;
  const size = fc.oneof(fc.nat(300), fc.integer({ min: 131_060, max: 131_075 }), fc.nat(400_000));
  fc.assert(
    fc.property(fc.array(size, { maxLength: 6 }), (sizes) => {
      const kvs = sizes.map((length, i) => new Uint8Array(length).fill(i + 1));
      const expected = raw.RangeResponseRaw.encode({ header: undefined, kvs, more: false, count: 0 });
      const buffer = new KvsBuffer(memory);
      for (const kv of kvs) buffer.add(kv);
      const copy = Buffer.alloc(3 + buffer.sizeBytes);
      assert.equal(buffer.copyTo(copy, 3), copy.length);
      assert.ok(copy.subarray(3).equals(expected));
      assert.ok(Buffer.concat(Array.from(buffer.drain(), (piece) => piece.slice())).equals(expected));
      assert.equal(memory.freeBytes, freeBytes);
    }),
  );
});

test("once the shared memory budget is used up, a large KvsBuffer only counts its bytes, but a small one still stores them", () => {
  const memory = new KvsMemory(8 * mebibyte);
  const first = new KvsBuffer(memory);
  const second = new KvsBuffer(memory);
  const small = new KvsBuffer(memory);
  first.add(new Uint8Array(3.5 * mebibyte));
  for (let i = 0; i < 3; i++) second.add(new Uint8Array(0.5 * mebibyte));
  small.add(new Uint8Array(0.75 * mebibyte));
  assert.deepEqual([first.isComplete, second.isComplete, small.isSmall], [true, false, true]);
  assert.equal(second.sizeBytes, 3 * (0.5 * mebibyte + 4));
  first.drain().next();
  for (const buffer of [first, first, second, small]) buffer.discard();
  assert.equal(memory.freeBytes, 4 * mebibyte);
});
