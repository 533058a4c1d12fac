import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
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

test("a collection in the background leaves process.emitWarning as it was", async () => {
  const before = Object.getOwnPropertyDescriptor(process, "emitWarning");
  const keepAlive = setInterval(() => {}, 1_000);
  await new NodeMemory(2 ** 40).tuning.collectInBackground().finally(() => clearInterval(keepAlive));
  assert.deepEqual(Object.getOwnPropertyDescriptor(process, "emitWarning"), before);
});

test("a collection in the background frees garbage, keeps optimized code, and prints no warning", () => {
  const program = `
    import { NodeMemory } from ${JSON.stringify(new URL("node-memory.js", import.meta.url))};
    class Request { id = 0; }
    let last;
    function serve() { last = new Request(); }
    %PrepareFunctionForOptimization(serve);
    for (let i = 0; i < 100; i++) serve();
    %OptimizeFunctionOnNextCall(serve);
    serve();
    const garbage = new WeakRef(last);
    last = undefined;
    const alive = setInterval(() => {}, 1000);
    await new Promise(setImmediate);
    await new NodeMemory(2 ** 30).tuning.collectInBackground();
    clearInterval(alive);
    console.log(garbage.deref() === undefined, %ActiveTierIsTurbofan(serve));`;
  const args = ["--allow-natives-syntax", "--input-type=module", "--eval", program];

  // V8 retains a class without instances only as a heuristic, which rarely fails. A blocking collection discards the
  // code in every run.
  const runs = Array.from({ length: 3 }, () => spawnSync(process.execPath, args, { encoding: "utf8" }));
  for (const { stdout, stderr } of runs) assert.match(stdout + stderr, /^true (true|false)\n$/);
  assert.ok(runs.some(({ stdout }) => stdout === "true true\n"));
});

test("V8's young generation stays small after allowYoungGrowth(false), and grows after allowYoungGrowth(true)", () => {
  const program = `
    import { getHeapSpaceStatistics } from "node:v8";
    import { NodeMemory } from ${JSON.stringify(new URL("node-memory.js", import.meta.url))};
    const memory = new NodeMemory(2 ** 34);
    const survivors = [];
    function youngBytesAfterWork(isAllowed) {
      memory.tuning.allowYoungGrowth(isAllowed);
      for (let i = 0; i < 1_000_000; i++) survivors.push({ i });
      return getHeapSpaceStatistics().find((space) => space.space_name === "new_space").space_size;
    }
    console.log(JSON.stringify([youngBytesAfterWork(false), youngBytesAfterWork(true)]));`;
  const args = ["--max-semi-space-size=32", "--input-type=module", "--eval", program];

  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });

  assert.equal(stderr, "");
  const [heldBytes, grownBytes] = JSON.parse(stdout) as [number, number];
  assert.ok(grownBytes >= 2 * heldBytes, `${heldBytes} bytes while held, ${grownBytes} afterwards`);
});

test("a scavenge empties the young generation, and is reported to a watcher", async () => {
  const { tuning } = new NodeMemory(2 ** 40);
  const keepAlive = setInterval(() => {}, 10);
  const reported = new Promise<() => void>((resolve) => {
    const unwatch = tuning.watch((generation) => generation === "young" && resolve(unwatch));
  });
  collectGarbage();
  const garbage = Array.from({ length: 50 }, () => new Array(1000).fill(0));
  const usedBytes = tuning.measureYoung().usedBytes;
  garbage.length = 0;

  tuning.scavenge();

  assert.ok(tuning.measureYoung().usedBytes < usedBytes / 2);
  (await reported)();
  clearInterval(keepAlive);
});
