import assert from "node:assert/strict";
import { test } from "node:test";
import { type Entry, EntryType } from "@etcd-ts/raft";
import { EntryPacker } from "./entry-packer.ts";

const slabBytes = 16 * 1024;

/** Returns entries of `dataBytes` each, whose data lies `strideBytes` apart in shared 16 KiB buffers (slabs). */
function entriesInSlabs({ dataBytes, strideBytes }: { dataBytes: number; strideBytes: number }): Entry[] {
  let slab = new Uint8Array(0);

  return Array.from({ length: 1024 }, (_, index) => {
    if (slab.length < strideBytes) slab = new Uint8Array(slabBytes);
    const data = slab.subarray(strideBytes - dataBytes, strideBytes).fill(index % 251);
    slab = slab.subarray(strideBytes);
    return { type: EntryType.normal, term: 1, index, data };
  });
}

test("EntryPacker copies entries that use a small part of their underlying buffers into buffers with no spare bytes", () => {
  for (const dataBytes of [30, 300, 3000]) {
    const entries = entriesInSlabs({ dataBytes, strideBytes: slabBytes });
    const before = entries.map(({ data }) => data.slice());

    const packer = new EntryPacker();
    for (const entry of entries) packer.add(entry);

    const buffers = [...new Set(entries.map(({ data }) => data.buffer))];
    const retainedBytes = buffers.reduce((sum, buffer) => sum + buffer.byteLength, 0);
    assert.equal(retainedBytes, entries.length * dataBytes);
    for (const [at, { data }] of entries.entries()) assert.deepEqual(data, before[at]);
  }
});

test("EntryPacker does not copy entries that nearly fill their underlying buffers", () => {
  const entries = entriesInSlabs({ dataBytes: 500, strideBytes: 512 });
  const before = entries.map(({ data }) => data);

  const packer = new EntryPacker();
  for (const entry of entries) packer.add(entry);

  assert.ok(entries.every(({ data }, at) => data === before[at]));
});

test("EntryPacker copies only data of up to 64 KiB that wastes more than half its size, and that may be off the heap", () => {
  const isCopied = (bufferBytes: number, start: number, end: number) => {
    const data = () => new Uint8Array(bufferBytes).subarray(start, end);
    const entries = Array.from({ length: 128 }, (_, index) => ({
      type: EntryType.normal,
      term: 1,
      index,
      data: data(),
    }));
    const before = entries[0]!.data;

    const packer = new EntryPacker();
    for (const entry of entries) packer.add(entry);
    return entries[0]!.data !== before;
  };

  assert.deepEqual([isCopied(100_000, 0, 65_536), isCopied(100_000, 0, 65_537)], [true, false]);
  assert.deepEqual([isCopied(151, 0, 100), isCopied(150, 0, 100)], [true, false]);
  assert.deepEqual([isCopied(200, 0, 65), isCopied(200, 1, 65), isCopied(200, 0, 64)], [true, true, false]);
});

test("EntryPacker leaves entries with buffers of their own alone, and they do not count towards a group", () => {
  const own = { type: EntryType.normal, term: 1, index: 0, data: new Uint8Array(100) };
  const { data } = own;
  const packer = new EntryPacker();
  for (const entry of [own, ...entriesInSlabs({ dataBytes: 100, strideBytes: 1024 })]) packer.add(entry);

  assert.equal(own.data, data);
});
