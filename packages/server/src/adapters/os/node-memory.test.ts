import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { collectGarbage } from "./node-memory.ts";

test("a full garbage collection frees an unreachable object in the old generation", async () => {
  const holder: { object?: object } = { object: {} };
  const reference = new WeakRef(holder.object!);
  collectGarbage();
  collectGarbage("young");
  delete holder.object;
  // A weak reference keeps its target until the end of the turn.
  await nextTurn();
  collectGarbage();
  assert.equal(reference.deref(), undefined);
});
