import assert from "node:assert/strict";
import { test } from "node:test";
import { QuotaUsage } from "./quota-usage.ts";

test("free pages count against the quota only while countsFreePages is set", () => {
  const sizes = { sizeBytes: 10_000, sizeInUseBytes: 1_000, stagedBytes: 50, spareBytes: 100 };
  const usage = new QuotaUsage({ ...sizes, get: () => undefined, put() {} });
  assert.equal(usage.bytes, 950);
  usage.countsFreePages = true;
  assert.equal(usage.bytes, 9_950);
});

test("the growth that an import has caused is not counted, and shrinks in proportion with the store", () => {
  const bytesAt = (databaseBytes: number, sizes: number[]) => {
    // The record of an import has the size of the database, and then that of the store once it is known.
    let record: Uint8Array = new Uint8Array(16);
    new DataView(record.buffer).setBigUint64(0, BigInt(databaseBytes));
    const put = (_bucket: unknown, _key: unknown, value: Uint8Array) => {
      record = value;
    };
    const store = { sizeBytes: 0, sizeInUseBytes: 1000, stagedBytes: 0, get: () => record, put };
    const usage = new QuotaUsage(store);

    return sizes.map((size) => {
      store.sizeInUseBytes = size;
      return usage.bytes;
    });
  };

  assert.deepEqual(bytesAt(600, [1000, 3000, 500]), [600, 2600, 300]);
  assert.deepEqual(bytesAt(2000, [1000]), [1000]);
});
