import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { decideThreadCount, type LoadSample } from "./decide-thread-count.ts";

const idle: LoadSample = { mainShare: 0.02, threadsShare: 0, messagesPerSecond: 0, bytesPerSecond: 0 };
/** A light load: 50 puts of 2 KiB, 50 gets and 50 watch events per second. */
const ordinaryDay: LoadSample = { ...idle, mainShare: 0.12, messagesPerSecond: 150, bytesPerSecond: 350_000 };
const lists: LoadSample = { ...idle, mainShare: 0.95, messagesPerSecond: 170, bytesPerSecond: 340e6 };
const smallGets: LoadSample = { ...idle, mainShare: 0.9, messagesPerSecond: 40_000, bytesPerSecond: 3e6 };

const repeat = (sample: LoadSample, count: number) => Array.from({ length: count }, () => sample);
const decide = (count: number, samples: LoadSample[]) => decideThreadCount({ samples, count, countMax: 6 });

test("light client traffic starts no thread, even if the main thread is starved or busy with other work", () => {
  assert.equal(decide(0, repeat(ordinaryDay, 60)), 0);
  assert.equal(decide(0, repeat({ ...ordinaryDay, mainShare: 1 }, 60)), 0);
});

test("heavy traffic starts no thread while the main thread keeps up", () => {
  assert.equal(decide(0, repeat({ ...lists, mainShare: 0.6 }, 60)), 0);
});

test("three seconds of heavy load from large ranges or small gets start two threads, and shorter bursts do not", () => {
  assert.equal(decide(0, [idle, ...repeat(lists, 3)]), 2);
  assert.equal(decide(0, repeat(smallGets, 3)), 2);
  assert.equal(decide(0, repeat(lists, 2)), 0);
  assert.equal(decide(0, [lists, lists, ordinaryDay, lists, lists]), 0);
});

test("the number of I/O threads doubles, up to the limit, while they are busy, but not if only the main thread is busy", () => {
  assert.equal(decide(2, repeat({ ...lists, threadsShare: 1.5 }, 3)), 4);
  assert.equal(decide(4, repeat({ ...lists, threadsShare: 4 }, 3)), 6);
  assert.equal(decide(6, repeat({ ...lists, threadsShare: 6 }, 60)), 6);
  assert.equal(decide(2, repeat({ ...lists, threadsShare: 1 }, 60)), 2);
});

test("a minute of low load halves the number of I/O threads, or reduces two threads to none", () => {
  assert.equal(decide(6, repeat(ordinaryDay, 59)), 6);
  assert.equal(decide(6, repeat(ordinaryDay, 60)), 3);
  assert.equal(decide(4, repeat({ ...lists, threadsShare: 0.5 }, 60)), 2);
  assert.equal(decide(2, repeat(ordinaryDay, 60)), 0);
  assert.equal(decide(2, [...repeat(idle, 30), lists, ...repeat(idle, 29)]), 2);
});

test("under heavy traffic, the last two I/O threads are stopped only if their load plus the main thread's load is low", () => {
  assert.equal(decide(2, repeat({ ...lists, mainShare: 0.2, threadsShare: 0.3 }, 60)), 2);
  assert.equal(decide(2, repeat({ ...lists, mainShare: 0.1, threadsShare: 0.2 }, 60)), 0);
});

test("under any steady load, the number of threads settles within its limit", () => {
  const share = (max: number) => fc.double({ min: 0, max, noNaN: true });
  const load = fc.record({ mainWork: share(1), ioWork: share(10), countMax: fc.integer({ min: 2, max: 8 }) });

  fc.assert(
    fc.property(load, fc.nat(8), ({ mainWork, ioWork, countMax }, initial) => {
      const step = (count: number) => {
        const mainShare = Math.min(1, count === 0 ? mainWork + ioWork : mainWork);
        const samples = repeat({ ...lists, mainShare, threadsShare: Math.min(count, ioWork) }, 60);
        return decideThreadCount({ samples, count, countMax });
      };

      let count = Math.min(initial, countMax);
      for (let i = 0; i < 5; i++) count = step(count);
      assert.equal(step(count), count);
      assert.ok(count <= countMax);
    }),
  );
});
