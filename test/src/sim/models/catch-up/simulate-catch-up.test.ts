import assert from "node:assert/strict";
import { test } from "node:test";
import { simulateCatchUp } from "./simulate-catch-up.ts";

test("followers that return slowly catch up by WAL or by one snapshot, and the leader then frees its WAL", async () => {
  const seen = new Set<string>();

  for (let seed = 1; seed <= 6; seed++) {
    const { complaints, counts } = await simulateCatchUp(seed);
    assert.deepEqual(complaints, [], `npm run suite -- sim --catch-up --seed ${seed}`);
    for (const [name, count] of Object.entries(counts)) if (count > 0) seen.add(name);
  }

  assert.deepEqual([...seen].sort(), ["returns by WAL", "returns by snapshot"]);
});
