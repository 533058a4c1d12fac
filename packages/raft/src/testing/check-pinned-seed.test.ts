import assert from "node:assert/strict";
import { test } from "node:test";
import { checkPinnedSeed } from "./check-pinned-seed.ts";

async function checkSeedTwo(showingSeed: number) {
  const tried: number[] = [];
  const printed: string[] = [];
  const shows = (seed: number) => {
    tried.push(seed);
    return seed === showingSeed;
  };

  await checkPinnedSeed({ name: "a test", diagnostic: (line) => printed.push(line) }, { seed: 2, seedsMax: 5, shows });
  return { tried, printed };
}

test("checkPinnedSeed() tries no other seed if shows() is true for the pinned seed", async () => {
  assert.deepEqual(await checkSeedTwo(2), { tried: [2], printed: [] });
});

test("checkPinnedSeed() searches for another seed if the pinned seed is stale, and prints the replacement", async () => {
  assert.deepEqual(await checkSeedTwo(3), {
    tried: [2, 1, 3],
    printed: ['stale pin: replace seed 2 with 3 in "a test"'],
  });
});

test("checkPinnedSeed() fails if shows() is false for every seed up to seedsMax", async () => {
  await assert.rejects(checkSeedTwo(6), /nor any seed up to 5/);
});
