import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../ports/testing/index.ts";
import { type Staged, StagedWrites } from "./staged-writes.ts";

const keyOf = (n: number) => Uint8Array.of(n >> 8, n);

test("StagedWrites behaves like a sorted map under random sets, gets and scans, also when it packs entries into buffers", () => {
  const random = new SeededRandom(1);
  const writes = new StagedWrites({ packFromEntries: 5 });
  const model = new Map<number, Staged>();
  for (let step = 0, last = 0; step < 4000; step++) {
    last += random.below(4);
    const n = random.below(10) === 0 ? random.below(last + 1) : last;
    const size = random.below(50) === 0 ? 2000 : random.below(step < 2000 ? 10 : 300);
    const value = random.below(20) === 0 ? null : new Uint8Array(size).fill(step);
    assert.deepEqual(writes.set(keyOf(n), value), model.get(n));
    model.set(n, value);
    const start = random.below(last + 5);
    assert.deepEqual(writes.get(keyOf(start)), model.get(start));
    if (step % 40 !== 0) continue;
    const end = start + random.below(3000);
    const limit = 1 + random.below(1500);
    const found: unknown[] = [];
    writes.scan({ start: keyOf(start), end: keyOf(end) }, (key, staged) => found.push([key, staged]) < limit);
    const keys = [...model.keys()].filter((one) => one >= start && one < end).sort((a, b) => a - b);
    assert.deepEqual(
      found,
      keys.slice(0, limit).map((one) => [keyOf(one), model.get(one)]),
    );
  }
});
