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
