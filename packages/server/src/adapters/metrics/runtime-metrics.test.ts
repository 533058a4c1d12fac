import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordedMetrics } from "../../ports/testing/index.ts";
import { declareRuntimeMetrics } from "./runtime-metrics.ts";

test("the memory metrics have Go's names, and are consistent", () => {
  const metrics = new RecordedMetrics();
  declareRuntimeMetrics(metrics);
  const read = (name: string) => metrics.value(`go_memstats_${name}_bytes`)!;
  assert.ok(read("alloc") > 0);
  assert.ok(read("heap_inuse") <= read("heap_sys"));
  assert.ok(read("heap_idle") > 0);
  assert.ok(read("sys") > read("alloc"));
});
