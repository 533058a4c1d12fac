import assert from "node:assert/strict";
import { test } from "node:test";
import { Reader, readUint64 } from "./reader.ts";
import { sizeOfVarint, sizeOfVarint32, writeVarint, writeVarint32 } from "./writer.ts";

function naiveVarint(value: number): number[] {
  return value < 128 ? [value] : [128 + (value % 128), ...naiveVarint(Math.floor(value / 128))];
}

const ways = [
  { bitsMax: 53, sizeOf: sizeOfVarint, write: writeVarint },
  { bitsMax: 32, sizeOf: sizeOfVarint32, write: writeVarint32 },
];
for (const { bitsMax, sizeOf, write } of ways) {
  test(`the smallest and largest number of each width up to ${bitsMax} bits round-trips`, () => {
    for (let bits = 0; bits <= bitsMax; bits++) {
      for (const value of [Math.floor(2 ** (bits - 1)), 2 ** bits - 1]) {
        const bytes = new Uint8Array(sizeOf(value));
        assert.equal(write(bytes, bytes.length, value), 0);
        assert.deepEqual([...bytes], naiveVarint(value));
        assert.equal(readUint64(new Reader(bytes), bytes.length), value);
      }
    }
  });
}
