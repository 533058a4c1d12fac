import assert from "node:assert/strict";
import { test } from "node:test";
import { simulateBackup } from "./backup-simulation.ts";

test("the backup archive stays restorable through simulated cluster faults and outages of the backup destination", async () => {
  let restored = 0;
  for (let seed = 1; seed <= 6; seed++) {
    const verdict = await simulateBackup(seed, 12);
    assert.deepEqual(verdict.complaints, [], `seed ${seed}`);
    restored += verdict.restored;
  }
  assert.ok(restored >= 16, `${restored} revisions were restored`);
});

test("a late v2 write is told from another with the same expiration, and a restore into a gap is excused", async () => {
  assert.deepEqual((await simulateBackup(24, 20)).complaints, []);
  assert.deepEqual((await simulateBackup(73, 20)).complaints, []);
});

test("the same seed produces an archive with the same object names", async () => {
  assert.deepEqual((await simulateBackup(7, 5)).objectNames, (await simulateBackup(7, 5)).objectNames);
});
