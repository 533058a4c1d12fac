import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import type { CollectionListener } from "./garbage-collections.ts";
import { type MemoryReleaseParts, releaseMemoryByLoad } from "./memory-release.ts";

const mebibyte = 1024 * 1024;

interface Second {
  readonly mebibytes: number;
  /** The CPU load, as a fraction of a core. */
  readonly load: number;
  /** The MiB of buffers. */
  readonly buffers?: number;
  /** What V8 collects by itself as the second ends. */
  readonly collected?: "young" | "all";
}

/** Returns a function that simulates one second, and resolves to the number of requested collections so far. */
function watchedProcess(spies: Pick<MemoryReleaseParts["memory"], "limitYoung" | "trim"> = {}) {
  const clock = new FakeClock();
  let anonymousBytes = 60 * mebibyte;
  let bufferBytes = 0;
  let workedMs = 0;
  let collections = 0;
  let onCollection: CollectionListener = () => {};
  releaseMemoryByLoad({
    clock,
    onCollections: (listener) => {
      onCollection = listener;
    },
    activeMs: () => workedMs,
    cpuMs: () => workedMs,
    memory: {
      measure: () => ({ anonymousBytes, mappedBytes: 0, bufferBytes, heapShare: 0 }),
      ...spies,
      collectIncrementally: async () => {
        collections++;
        onCollection("all", clock.nowMs());
      },
    },
  });

  return async ({ mebibytes, load, buffers = 0, collected = "young" }: Second) => {
    anonymousBytes = mebibytes * mebibyte;
    bufferBytes = buffers * mebibyte;
    workedMs += 1000 * load;
    clock.advance(1000);
    onCollection(collected, clock.nowMs());
    await Promise.resolve();
    return collections;
  };
}

test("one garbage collection runs each time memory use has grown by 8 MiB, but not while the process is busy", async () => {
  const collectionsAfter = watchedProcess();

  assert.equal(await collectionsAfter({ mebibytes: 67, load: 0 }), 0);
  assert.equal(await collectionsAfter({ mebibytes: 200, load: 0.3 }), 0);
  assert.equal(await collectionsAfter({ mebibytes: 200, load: 0 }), 1);
  assert.equal(await collectionsAfter({ mebibytes: 200, load: 0 }), 1);
  assert.equal(await collectionsAfter({ mebibytes: 208, load: 0 }), 2);
});

test("a busy process collects when its buffers have grown by 8 MiB, and the larger it is, the more rarely", async () => {
  const collectionsAfter = watchedProcess();
  const busy = (buffers: number) => collectionsAfter({ mebibytes: 250, load: 1, buffers });

  assert.deepEqual([await busy(0), await busy(0), await busy(7), await busy(8)], [0, 0, 0, 1]);
  assert.deepEqual([await busy(60), await busy(5), await busy(12), await busy(13)], [1, 1, 1, 2]);
});

test("a busy process whose caches hold many buffers lets more pile up, and collects none in its first 3 s", async () => {
  const collectionsAfter = watchedProcess();
  const busy = (buffers: number) => collectionsAfter({ mebibytes: 100, load: 1, buffers });

  assert.deepEqual([await busy(40), await busy(40), await busy(40)], [0, 0, 1]);
  assert.deepEqual([await busy(77), await busy(78)], [1, 2]);
});

test("a busy process leaves its buffers to V8 while that runs full collections often", async () => {
  const collectionsAfter = watchedProcess();
  const second = { mebibytes: 250, load: 1, buffers: 60 };

  for (let count = 0; count < 3; count++) await collectionsAfter({ ...second, collected: "all" });
  assert.deepEqual([await collectionsAfter(second), await collectionsAfter(second)], [0, 1]);
});

test("the young generation is limited every second in which the process has not been busy for 30 s", async () => {
  const limits: number[] = [];
  const collectionsAfter = watchedProcess({ limitYoung: (bytesMax) => limits.push(bytesMax) });

  for (const load of [0, 0.15, 0.3]) await collectionsAfter({ mebibytes: 60, load });
  assert.deepEqual(limits, [2 * mebibyte, 2 * mebibyte]);

  for (let second = 1; second <= 30; second++) await collectionsAfter({ mebibytes: 60, load: 0.15 });
  assert.equal(limits.length, 3);
});

test("the C heap is trimmed once each time memory use has grown by 1/64, but not while the process is busy", async (t) => {
  const trim = t.mock.fn();
  const collectionsAfter = watchedProcess({ trim });
  const trimsAfter = async (second: { mebibytes: number; load: number }): Promise<number> => {
    assert.equal(await collectionsAfter(second), 0);
    return trim.mock.callCount();
  };

  assert.equal(await trimsAfter({ mebibytes: 60.5, load: 0.1 }), 0);
  assert.equal(await trimsAfter({ mebibytes: 61, load: 0.3 }), 0);
  assert.equal(await trimsAfter({ mebibytes: 61, load: 0.1 }), 1);
  assert.equal(await trimsAfter({ mebibytes: 61.5, load: 0.1 }), 1);

  assert.equal(await trimsAfter({ mebibytes: 50, load: 0.1 }), 1);
  assert.equal(await trimsAfter({ mebibytes: 51, load: 0.1 }), 2);
});

test("limitYoung() collects the young generation only if it holds more than the limit", () => {
  const program = `
    import { getHeapSpaceStatistics } from "node:v8";
    import { NodeMemory } from ${JSON.stringify(new URL("node-memory.js", import.meta.url))};
    const usedBytes = () => getHeapSpaceStatistics().find((space) => space.space_name === "new_space").space_used_size;
    const memory = new NodeMemory(2 ** 30);
    while (usedBytes() < 8 * 2 ** 20) globalThis.garbage = new Array(1000).fill(0);
    for (const limit of [16, 2]) {
      memory.limitYoung(limit * 2 ** 20);
      console.log(usedBytes() >= 8 * 2 ** 20);
    }`;
  const args = ["--min-semi-space-size=32", "--max-semi-space-size=32", "--input-type=module", "--eval", program];

  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 60_000 });
  assert.equal(stdout + stderr, "true\nfalse\n");
});

test("under light load, a process that grows from 100 to 120 MiB waits five seconds for its next collection", async () => {
  const collectionsAfter = watchedProcess();
  assert.equal(await collectionsAfter({ mebibytes: 100, load: 0.15 }), 1);

  for (let second = 1; second < 5; second++) assert.equal(await collectionsAfter({ mebibytes: 120, load: 0.15 }), 1);

  assert.equal(await collectionsAfter({ mebibytes: 120, load: 0.15 }), 2);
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

  // V8 retains a class without instances only as a heuristic, which rarely fails. A blocking collection discards the
  // code in every run.
  const runs = Array.from({ length: 3 }, () => spawnSync(process.execPath, args, { encoding: "utf8" }));
  for (const { stdout, stderr } of runs) assert.match(stdout + stderr, /^true (true|false)\n$/);
  assert.ok(runs.some(({ stdout }) => stdout === "true true\n"));
});
