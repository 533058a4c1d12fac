import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../testing/index.ts";
import { releaseMemoryWhenIdle } from "./idle-release.ts";

test("memory is released once after growth, and only while the process is idle and its heap is small", () => {
  const clock = new FakeClock();
  const now = { anonymousBytes: 50e6, heapBytes: 20e6, activeMs: 0, collections: 0 };
  releaseMemoryWhenIdle({
    clock,
    load: { activeMs: () => now.activeMs, heapBytes: () => now.heapBytes },
    memory: {
      measure: () => ({ anonymousBytes: now.anonymousBytes, mappedBytes: 0, bufferBytes: 0, heapShare: 0 }),
      collect: () => void now.collections++,
    },
  });
  const collectionsAfter = (change: Partial<typeof now>): number => {
    Object.assign(now, change);
    clock.advance(500);
    return now.collections;
  };
  assert.equal(collectionsAfter({ anonymousBytes: 70e6 }), 0);
  assert.equal(collectionsAfter({ anonymousBytes: 200e6, activeMs: 100 }), 0);
  assert.equal(collectionsAfter({ heapBytes: 500e6 }), 0);
  assert.equal(collectionsAfter({ heapBytes: 20e6 }), 1);
  assert.equal(collectionsAfter({}), 1);
});
