import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { youngGenerationSizer } from "./young-generation.ts";

test("the young generation may grow only while it is collected 22 times in a second", () => {
  const decisions: boolean[] = [];
  let nowMs = 0;
  const onCollection = youngGenerationSizer({ allowYoungGrowth: (wanted) => void decisions.push(wanted) });
  const isAllowedAfter = (count: number, intervalMs: number) => {
    for (let i = 0; i < count; i++) {
      nowMs += intervalMs;
      onCollection(nowMs);
    }
    return decisions.at(-1);
  };

  assert.equal(isAllowedAfter(40, 48), false);
  assert.equal(isAllowedAfter(21, 47), true);
  assert.equal(isAllowedAfter(1, 5_000), false);
  assert.equal(isAllowedAfter(20, 10), false);
  assert.equal(isAllowedAfter(1, 10), true);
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
