import assert from "node:assert/strict";
import { test } from "node:test";
import { search, setUps } from "./check-production.ts";

test("an old image raises the revision after production has left a clone's timeline without a client's write", () => {
  const restored = ["startEmpty 0", "write 0", "stop 0", "startEmpty 0", "expire 0", "stop 0", "start 0"];
  assert.equal(search([...restored, "image3 1", "write 1", "expire 0"], 2).breach, undefined);
});

test("a late restore beside a pending promotion loses only the write that its command gave up", () => {
  const pending = [...setUps["a restore that starts later"]!, "start 0", "promote 1", "stop 1", "stop 0"];
  assert.equal(search(pending, 2).breach, undefined);
});

for (const [name, setUp] of Object.entries(setUps))
  test(`the production record keeps its promises for three events after ${name}`, () => {
    const { breach, transitions } = search(setUp, 3);
    assert.equal(breach, undefined);
    assert.ok(transitions > 500, `only ${transitions} events were possible`);
  });
