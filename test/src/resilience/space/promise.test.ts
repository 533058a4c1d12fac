/**
 * Tests that a store which is less than half full takes writes, under seeded loads on real LMDB. `SPACE_SEEDS=300` runs
 * more seeds, and `SPACE_FIRST_SEED` chooses the first. A seed fixes the load, but not the timing of the disk.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@etcd-ts/server/testing";
import { drawPlan, type Plan } from "./load.ts";
import { type Outcome, runLoad } from "./run-load.ts";

const firstSeed = Number(process.env["SPACE_FIRST_SEED"] ?? 1);
const seedCount = Number(process.env["SPACE_SEEDS"] ?? 4);
const mebibyte = 2 ** 20;

const plain: Plan = {
  quotaBytes: 8 * mebibyte,
  valueSizes: [800],
  isCompressed: false,
  currentShare: 0.4,
  writtenShare: 2,
  newPercent: 25,
  deletePercent: 0,
  scatterPercent: 0,
  usesLeases: false,
  compactor: "early",
  pauseMs: 10,
  snapshotCount: 0,
  restartCount: 0,
  crashes: false,
  hasGoMember: false,
};

const downloads = { quotaBytes: 256 * mebibyte, valueSizes: [1e6], newPercent: 100, snapshotCount: 2 };
const plans: Readonly<Record<string, Partial<Plan>>> = {
  "new records between status updates": {},
  "compressed records between status updates, with restarts": { isCompressed: true, restartCount: 3 },
  "such records, which only a client compacts": { compactor: "client" },
  "such records beside a Go member": { hasGoMember: true, valueSizes: [500], newPercent: 33, currentShare: 0.2 },
  "slow downloads of a snapshot": downloads,
  "a crash during such a download, without automatic disarming": { ...downloads, compactor: "client", crashes: true },
};

for (const [name, plan] of Object.entries(plans)) {
  test(`writes resume by themselves under ${name}`, async () => {
    assert.equal((await runLoad({ ...plain, ...plan }, new SeededRandom(1))).isVoid, false);
  });
}

test("writes resume by themselves under seeded loads", { timeout: 600_000 + seedCount * 120_000 }, async () => {
  const outcomes: Outcome[] = [];
  const failures: string[] = [];
  for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
    const random = new SeededRandom(seed);
    await runLoad(drawPlan(random), random).then(
      (outcome) => outcomes.push(outcome),
      (error: Error) => failures.push(`seed ${seed}: ${error.message}`),
    );
    if (seed % 25 === 0) console.log(`seed ${seed} is done, and ${failures.length} have failed`);
  }

  const sum = (figure: keyof Outcome) => outcomes.reduce((total, outcome) => total + Number(outcome[figure]), 0);
  const longestMs = Math.max(0, ...outcomes.map(({ longestRefusalMs }) => longestRefusalMs));
  console.log(
    `${outcomes.length} of ${seedCount} seeds passed, ${sum("isVoid")} with current keys above half of the quota. ` +
      `Of ${sum("writes")} transactions, ${sum("refusedForReader")} were refused during a download, and ` +
      `${sum("refused")} otherwise, for at most ${longestMs} ms. ` +
      `There were ${sum("defragmentations")} defragmentations.`,
  );
  assert.equal(failures.join("\n\n"), "");
});
