import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordedMetrics } from "../../ports/testing/index.ts";
import { declareRuntimeMetrics } from "./runtime-metrics.ts";

test("the go_memstats metrics are exported, with heap_inuse at most heap_sys, and alloc below sys", () => {
  const metrics = new RecordedMetrics();
  declareRuntimeMetrics(metrics);
  const read = (name: string) => metrics.value(`go_memstats_${name}_bytes`)!;
  assert.ok(read("alloc") > 0);
  assert.ok(read("heap_inuse") <= read("heap_sys"));
  assert.ok(read("heap_idle") > 0);
  assert.ok(read("sys") > read("alloc"));
});
