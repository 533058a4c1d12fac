import assert from "node:assert/strict";
import { test } from "node:test";
import { search, setUps } from "./check-production.ts";

for (const [name, setUp] of Object.entries(setUps))
  test(`the production record keeps its promises for three events after ${name}`, () => {
    const { breach, transitions } = search(setUp, 3);
    assert.equal(breach, undefined);
    assert.ok(transitions > 1_000, `only ${transitions} events were possible`);
  });
