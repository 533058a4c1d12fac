import assert from "node:assert/strict";
import { test } from "node:test";
import { keptRequest } from "./payloads.ts";

test("keptRequest() copies a request into a buffer of at most 2 KiB, so that overwriting the ring does not change it", () => {
  const ring = new Uint8Array(new SharedArrayBuffer(4096));
  const sizes = Array.from({ length: 200 }, (_, i) => (i * 37) % 1500);

  const requests = sizes.map((size, i) => keptRequest(ring.fill(i).subarray(0, size)));

  for (const [i, request] of requests.entries()) {
    assert.deepEqual(request, new Uint8Array(sizes[i]!).fill(i));
    assert.ok(request.buffer.byteLength <= 2048);
  }
});
