import assert from "node:assert/strict";
import { test } from "node:test";
import { V8Profiler } from "./v8-profiler.ts";

const { signal } = new AbortController();

test("take() returns CPU profiles in V8's .cpuprofile format, and heap and allocation profiles in its .heapprofile format", async () => {
  const profiler = new V8Profiler();
  const cpu = JSON.parse((await profiler.take("cpu", { seconds: 0.05, signal }))!) as Record<string, unknown>;
  assert.ok(Array.isArray(cpu["nodes"]) && Array.isArray(cpu["samples"]) && Array.isArray(cpu["timeDeltas"]));
  for (const kind of ["heap", "allocations"] as const) {
    const heap = JSON.parse((await profiler.take(kind, { seconds: 0.01, signal }))!) as Record<string, unknown>;
    assert.ok(Object.hasOwn(heap, "head"));
  }
});

test("one profile runs at a time, and stops when its request is cancelled", async () => {
  const profiler = new V8Profiler();
  const leaving = new AbortController();
  const first = profiler.take("cpu", { seconds: 3600, signal: leaving.signal });
  assert.equal(await profiler.take("heap", { seconds: 0, signal }), undefined);
  leaving.abort();
  assert.notEqual(await first, undefined);
  assert.notEqual(await profiler.take("heap", { seconds: 0, signal }), undefined);
});
