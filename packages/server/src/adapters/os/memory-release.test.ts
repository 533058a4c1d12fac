import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { releaseMemoryWhenIdle } from "./idle-release.ts";

test("memory is released once after growth, and only while the process is idle", async () => {
  const clock = new FakeClock();
  const now = { anonymousBytes: 50e6, activeMs: 0, collections: 0 };
  releaseMemoryWhenIdle({
    clock,
    activeMs: () => now.activeMs,
    memory: {
      measure: () => ({ anonymousBytes: now.anonymousBytes, mappedBytes: 0, bufferBytes: 0, heapShare: 0 }),
      collectIncrementally: () => Promise.resolve(void now.collections++),
    },
  });
  const collectionsAfter = async (change: Partial<typeof now>): Promise<number> => {
    Object.assign(now, change);
    clock.advance(500);
    await Promise.resolve();
    return now.collections;
  };
  assert.equal(await collectionsAfter({ anonymousBytes: 70e6 }), 0);
  assert.equal(await collectionsAfter({ anonymousBytes: 200e6, activeMs: 100 }), 0);
  assert.equal(await collectionsAfter({}), 1);
  assert.equal(await collectionsAfter({}), 1);
  assert.equal(await collectionsAfter({ anonymousBytes: 240e6 }), 2);
});

test("an incremental collection frees garbage, keeps optimized code, and prints no warning", () => {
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
    await new NodeMemory(2 ** 30).collectIncrementally();
    clearInterval(alive);
    console.log(garbage.deref() === undefined, %ActiveTierIsTurbofan(serve));`;
  const args = ["--allow-natives-syntax", "--input-type=module", "--eval", program];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.deepEqual({ stdout, stderr }, { stdout: "true true\n", stderr: "" });
});
