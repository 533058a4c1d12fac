import assert from "node:assert/strict";
import { test } from "node:test";
import { buckets } from "../../ports/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { forgetRefused, wasRefused, writeRefused } from "./refused-changes.ts";

const key = new TextEncoder().encode("refusedChanges");

test("refused changes are stored as a JSON list of indexes, until they are forgotten", () => {
  const backend = new MemoryBackend();
  writeRefused(backend, 4);
  writeRefused(backend, 9);
  assert.equal(new TextDecoder().decode(backend.get(buckets.meta, key)), "[4,9]");

  forgetRefused(backend);
  assert.equal(wasRefused(backend, 4), false);
});

test("only the newest thousand refused changes are kept", () => {
  const backend = new MemoryBackend();
  backend.put(buckets.meta, key, new TextEncoder().encode(JSON.stringify([...Array(1000).keys()])));
  writeRefused(backend, 1000);

  assert.deepEqual(
    [0, 1, 1000].map((index) => wasRefused(backend, index)),
    [false, true, true],
  );
});
