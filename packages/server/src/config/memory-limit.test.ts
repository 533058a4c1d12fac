import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMemoryLimit } from "./memory-limit.ts";

test("a memory limit is auto, off, or a size in bytes or with a Kubernetes-style unit such as 512Mi", () => {
  const values = { "512MiB": 2 ** 29, "512Mi": 2 ** 29, "1.5gib": 1.5 * 2 ** 30, "512MB": 512e6, "2 G": 2e9 };
  const others = { "536870912": 2 ** 29, auto: "auto", "": "auto", off: "off", "0": "off" };
  for (const [text, value] of Object.entries({ ...values, ...others }))
    assert.deepEqual(parseMemoryLimit(text), value, text);
});

test("the error for a malformed memory limit gives an example, and the error for a too small one gives the minimum", () => {
  for (const text of ["lots", "-1GiB", "512XB", "MiB"]) assert.throws(() => parseMemoryLimit(text), /such as/);
  assert.throws(() => parseMemoryLimit("512"), /512 bytes is below the minimum of 128MiB/);
});
