import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { youngGenerationSizer } from "./young-generation.ts";

/** Returns a function that reports collections to a new sizer, and returns whether growth is allowed afterwards. */
function sizedGeneration(): (count: number, intervalMs: number, capacityBytes?: number) => boolean | undefined {
  let isAllowed: boolean | undefined;
  let nowMs = 0;
  const onCollection = youngGenerationSizer({
    allowYoungGrowth: (wanted) => {
      isAllowed = wanted;
    },
  });

  return (count, intervalMs, capacityBytes = 1) => {
    for (let i = 0; i < count; i++) {
      nowMs += intervalMs;
      onCollection(nowMs, capacityBytes);
    }
    return isAllowed;
  };
}

test("the young generation may grow only while it is collected 16 times in a second", () => {
  const isAllowedAfter = sizedGeneration();

  assert.equal(isAllowedAfter(40, 70), false);
  assert.equal(isAllowedAfter(15, 65), true);
  assert.equal(isAllowedAfter(1, 5_000), false);
  assert.equal(isAllowedAfter(14, 10), false);
  assert.equal(isAllowedAfter(1, 10), true);
});

test("the collections before a doubling let the young generation double again only if the load needs that", () => {
  const steady = sizedGeneration();
  assert.equal(steady(40, 40, 4), true);
  for (let i = 0; i < 20; i++) assert.equal(steady(1, 80, 8), false);

  const heavy = sizedGeneration();
  assert.equal(heavy(100, 20, 4), true);
  assert.equal(heavy(1, 40, 8), true);
});

test("V8's young generation stays small after allowYoungGrowth(false), and grows after allowYoungGrowth(true)", () => {
  const program = `
    import { getHeapSpaceStatistics } from "node:v8";
    import { NodeMemory } from ${JSON.stringify(new URL("node-memory.js", import.meta.url))};
    const memory = new NodeMemory(2 ** 34);
    const survivors = [];
    function youngBytesAfterWork(isAllowed) {
      memory.allowYoungGrowth(isAllowed);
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
