// Tests the policy's rules on load through the guard that carries them out, on a fake process without a near limit.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type HeapTuning, silentLogger } from "../../ports/index.ts";
import { FakeClock, RecordedMetrics } from "../../ports/testing/index.ts";
import { type CompactableHistory, MemoryGuard } from "./memory-guard.ts";

const mebibyte = 1024 * 1024;

/** Sizes are in MiB, and `load` is a fraction of a core. */
const quiet = { anonymous: 60, buffers: 0, youngUsed: 0, youngCapacity: 4, load: 0 };

function fixture(limitBytes = 2 ** 40, history?: CompactableHistory) {
  const clock = new FakeClock();
  const state = { ...quiet };
  const seen = { collections: 0, scavenges: 0, mayGrow: true };
  const measured = { count: 0 };
  let cpuMs = 0;
  let report: Parameters<HeapTuning["watch"]>[0] | undefined;

  const tuning: HeapTuning = {
    cpuMs: () => cpuMs,
    measureYoung: () => {
      const capacityBytes = state.youngCapacity * mebibyte;
      return { usedBytes: state.youngUsed * mebibyte, capacityBytes, sizeBytes: 2 * capacityBytes };
    },
    watch(listener) {
      report = listener;
      return () => (report = undefined);
    },
    allowYoungGrowth: (isAllowed) => (seen.mayGrow = isAllowed),
    scavenge() {
      seen.scavenges++;
      state.youngUsed = 0;
    },
    async collectInBackground() {
      seen.collections++;
      await Promise.resolve();
      report?.("all");
    },
  };
  const measure = () => {
    measured.count++;
    return {
      anonymousBytes: state.anonymous * mebibyte,
      bufferBytes: state.buffers * mebibyte,
      mappedBytes: 0,
      heapShare: 0,
    };
  };
  const memory = { limitBytes, measure, collect() {}, releaseMappedPages() {}, tuning };
  const guard = new MemoryGuard({ memory, clock, log: silentLogger, metrics: new RecordedMetrics() }, history);
  guard.start();

  /** Lets `count` steps pass. V8 itself ends each with a collection of `generation`, if that is given. */
  const run = async (changes: Partial<typeof quiet>, count = 1, stepMs = 1000, generation?: "young" | "all") => {
    Object.assign(state, changes);
    for (let i = 0; i < count; i++) {
      cpuMs += stepMs * state.load;
      clock.advance(stepMs - 1);
      if (generation !== undefined) report?.(generation);
      clock.advance(1);
      await new Promise(setImmediate);
    }
    return { ...seen };
  };
  const collectionsAfter = async (...args: Parameters<typeof run>) => (await run(...args)).collections;
  return { guard, run, collectionsAfter, measured };
}

test("a process that is not busy collects after each growth of 8 MiB, for at most 1 % of its time", async () => {
  const { collectionsAfter } = fixture();

  assert.equal(await collectionsAfter({ anonymous: 67 }, 10), 0);
  assert.equal(await collectionsAfter({ anonymous: 68 }), 1);
  assert.equal(await collectionsAfter({ anonymous: 120 }, 6), 1);
  assert.equal(await collectionsAfter({}), 2);
  assert.equal(await collectionsAfter({}, 100), 2);
});

test("a busy process collects only when its buffers have grown by 8 MiB, and the larger it is, the more rarely", async () => {
  const { collectionsAfter } = fixture();
  const busy = (buffers: number) => collectionsAfter({ anonymous: 250, load: 1, buffers });
  await collectionsAfter({}, 3);

  assert.deepEqual([await busy(0), await busy(0), await busy(7), await busy(8)], [0, 0, 0, 1]);
  assert.deepEqual([await busy(60), await busy(5), await busy(12), await busy(13)], [1, 1, 1, 2]);
});

test("a busy process whose caches hold many buffers lets more pile up, and collects none in its first 3 s", async () => {
  const { collectionsAfter } = fixture();
  const busy = (buffers: number) => collectionsAfter({ load: 1, buffers });

  assert.deepEqual([await busy(50), await busy(50), await busy(50)], [0, 0, 0]);
  assert.deepEqual([await busy(50), await busy(99), await busy(100)], [1, 1, 2]);
});

test("a busy process leaves its buffers to V8 while that runs full collections often", async () => {
  const { collectionsAfter } = fixture();

  assert.equal(await collectionsAfter({ anonymous: 250, load: 1, buffers: 60 }, 3, 1000, "all"), 0);
  assert.equal(await collectionsAfter({}, 2), 1);
});

test("30 s after a heavy load, the young generation is limited again", async () => {
  const { run } = fixture();

  assert.equal((await run({ youngUsed: 2 })).scavenges, 0);
  assert.equal((await run({ youngUsed: 3 })).scavenges, 1);
  await run({ load: 0.3, youngUsed: 3 });
  assert.deepEqual(await run({ load: 0.15 }, 29), { collections: 0, scavenges: 1, mayGrow: false });
  assert.deepEqual(await run({}), { collections: 0, scavenges: 2, mayGrow: false });
});

test("the young generation may grow only while it is filled 16 times a second, at its present size", async () => {
  const { run } = fixture();
  const mayGrow = async (youngCapacity: number, count: number, stepMs: number) =>
    (await run({ youngCapacity }, count, stepMs, "young")).mayGrow;

  assert.equal(await mayGrow(4, 40, 70), false);
  assert.equal(await mayGrow(4, 40, 40), true);
  for (let i = 0; i < 20; i++) assert.equal(await mayGrow(8, 1, 80), false);
  assert.equal(await mayGrow(8, 100, 20), true);
  assert.equal(await mayGrow(16, 1, 40), true);
});

test("the young generation stops growing at its share of the limit", async () => {
  const { run } = fixture(256 * mebibyte);

  assert.equal((await run({ youngCapacity: 4 }, 100, 20, "young")).mayGrow, true);
  assert.equal((await run({ youngCapacity: 8 }, 100, 20, "young")).mayGrow, false);
});

test("a compaction does not let the young generation grow", async () => {
  const { run } = fixture(2 ** 40, { freedRevision: () => undefined, fit() {} });

  assert.equal((await run({}, 100, 20, "young")).mayGrow, false);
});

test("a burst of requests is not delayed by a collection before the load is known", async () => {
  const { collectionsAfter } = fixture();
  await collectionsAfter({}, 10);

  assert.equal(await collectionsAfter({ anonymous: 80, load: 1 }, 20, 100, "young"), 0);
});

test("a stopped guard collects no more", async () => {
  const { guard, collectionsAfter } = fixture();

  guard.stop();

  assert.equal(await collectionsAfter({ anonymous: 200 }, 60, 1000, "young"), 0);
});

test("a process that rejects requests and is not busy checks its memory seldom, so that V8 shrinks the heap", async () => {
  const { run, measured } = fixture(128 * mebibyte);
  const checksInSecond = async (load: number) => {
    await run({ anonymous: 100, load }, 15);
    measured.count = 0;
    await run({});
    return measured.count;
  };

  assert.ok((await checksInSecond(1)) >= 100);
  assert.ok((await checksInSecond(0)) < 20);
});
