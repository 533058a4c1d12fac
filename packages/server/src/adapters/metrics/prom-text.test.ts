import assert from "node:assert/strict";
import { test } from "node:test";
import { Gauge, Registry } from "prom-client";
import { familyHead, labelsText, numberText } from "./prom-text.ts";

test("a metric family renders as in prom-client, with special characters in help text and labels, and extreme values", async () => {
  const help = 'a "b" \\ c\nd é';
  for (const labels of [{}, { first: help, second: "" }] as Record<string, string>[]) {
    for (const value of [0, -1.5, 1e-7, 2 ** 64, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]) {
      const registry = new Registry();
      new Gauge({ name: "g", help, labelNames: Object.keys(labels), registers: [registry] }).set(labels, value);
      const ours = `${familyHead({ name: "g", help, type: "gauge" })}g${labelsText(labels)} ${numberText(value)}\n`;
      assert.equal(ours, await registry.metrics());
    }
  }
});
