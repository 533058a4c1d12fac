import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { collectGarbage, NodeMemory } from "./node-memory.ts";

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

test("an incremental collection leaves process.emitWarning as it was", async () => {
  const before = Object.getOwnPropertyDescriptor(process, "emitWarning");
  const keepAlive = setInterval(() => {}, 1_000);
  await new NodeMemory(2 ** 40).collectIncrementally().finally(() => clearInterval(keepAlive));
  assert.deepEqual(Object.getOwnPropertyDescriptor(process, "emitWarning"), before);
});
