// Tests the suite's own logic, on a tiny module. It needs no instrumenter.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { procFileSystem, skipWithout } from "../../harness/index.ts";
import { coverageOf, type MeasuredTest } from "./coverage.ts";
import { identify, link } from "./instrument.ts";
import { judge, rankTests } from "./judge.ts";
import { draw, isMutated, type Mutant } from "./mutant.ts";
import { summarize } from "./report.ts";
import { TrialProcess } from "./trial-process.ts";

const mutantOf = (number: number) => ({ id: `id${number}`, number }) as Mutant;

/**
 * A module as Stryker writes it. Mutant 0 is wrong, 1 is harmless, 2 never resolves, 3 loops, 4 is static, and 5 is not
 * reached.
 */
const instrumented = `
const two = stryMutAct_9fa48("4") ? 3 : (stryCov_9fa48("4"), 2);
export async function double(x) {
  if (stryMutAct_9fa48("2")) await new Promise(() => {});
  while (stryMutAct_9fa48("3"));
  return stryMutAct_9fa48("0") ? x : stryMutAct_9fa48("1") ? x + x : (stryCov_9fa48("0", "1", "2", "3"), two * x);
}`;

function startTrials(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-mutants-"));
  const tests = `
    import assert from "node:assert/strict";
    import { test } from "${new URL("test-registry.js", import.meta.url)}";
    import { double } from "./double.mjs";
    test("broken", async () => assert.equal(await double(1), 7));
    test("zero", async () => assert.equal(await double(0), 0));
    test("one", async () => assert.equal(await double(1), 2));`;
  writeFileSync(join(folder, "double.mjs"), link(instrumented, 0));
  writeFileSync(join(folder, "double.test.mjs"), tests);

  const worker = fileURLToPath(new URL("trial-worker.js", import.meta.url));
  const trials = new TrialProcess({ worker, folder, mutantCount: 6, nodeOptions: [] });
  t.after(() => {
    trials.stop();
    rmSync(folder, { recursive: true });
  });
  return { folder, trials };
}

test("a mutant is caught only by a test that passes without it", { skip: skipWithout(procFileSystem) }, async (t) => {
  const { folder, trials } = startTrials(t);
  const { tests, problems } = await coverageOf("double.test.mjs", folder, trials);
  assert.deepEqual([tests.length, [...tests[0]!.reached], problems.length], [2, [1, 1, 1, 1, 0, 0], 1]);

  const killerOf = async (number: number, among = tests) =>
    (await judge(mutantOf(number), { tests: among, trials, isStatic: number === 4, budgetMs: 60_000 })).killer?.title;
  assert.deepEqual([await killerOf(0), await killerOf(1), await killerOf(2)], ["one", undefined, "zero"]);
  assert.deepEqual([await killerOf(4), await killerOf(1)], ["one", undefined]);
  assert.equal(await killerOf(1, [{ ...tests[0]!, index: 0 }]), undefined);

  const looping = await trials.run({ file: "double.test.mjs", index: 1, mutant: 3 }, 200);
  assert.match(looping.failure ?? "", /timeout after 200 ms of CPU time/);
});

test("a survivor gets tests until its budget is used up, and a later run continues from there", async () => {
  const tests = Array<MeasuredTest>(5).fill({ cpuMs: 10 } as MeasuredTest);
  const judging = { tests, trials: { run: async () => ({ cpuMs: 10 }), stop() {} }, isStatic: false };

  const earlier = await judge(mutantOf(0), { ...judging, budgetMs: 20 });
  assert.deepEqual(earlier, { id: "id0", reaching: 5, tried: 2, cpuMs: 20 });
  assert.deepEqual(await judge(mutantOf(0), { ...judging, budgetMs: 99, earlier }), {
    ...earlier,
    tried: 5,
    cpuMs: 50,
  });
});

test("only the tests that reach a mutant run, those next to its file first", () => {
  const files = ["p/dist/other/x.test.js", "p/dist/a/sibling.test.js", "p/dist/a/own.test.js", "p/dist/a/idle.test.js"];
  const tests = files.map((file, at) => ({
    file,
    index: 0,
    title: "",
    cpuMs: 1,
    reached: Uint8Array.of(Number(at < 3)),
  }));

  assert.deepEqual(
    rankTests("p/src/a/own.ts", [0], tests).map(({ file }) => file),
    files.slice(0, 3).reverse(),
  );
});

test("a draw depends only on the seed and the IDs, and tests and fixtures are never mutated", () => {
  const all = Array.from({ length: 100 }, (_, number) => mutantOf(number));
  assert.deepEqual(draw(all.toReversed(), { seed: 1, count: 5 }), draw(all, { seed: 1, count: 9 }).slice(0, 5));
  assert.notDeepEqual(draw(all, { seed: 1, count: 5 }), draw(all, { seed: 2, count: 5 }));

  const paths = ["member/a.ts", "member/a.test.ts", "member/testing/a.ts", "state/mvcc/a.ts"];
  assert.deepEqual(
    paths.map((path) => isMutated(`packages/server/src/${path}`)),
    [true, false, false, false],
  );
});

test("a mutant keeps its ID when lines are inserted, and equal changes of equal lines get different IDs", () => {
  const at = (line: number) => {
    const location = { start: { line, column: 2 }, end: { line, column: 7 } };
    return { id: "0", mutatorName: "ConditionalExpression", replacement: "true", location };
  };
  const [first, second] = identify("a.ts", "f(a < b);\nf(a < b);", [at(0), at(1)]);
  const [moved] = identify("a.ts", "\nf(a < b);", [at(1)]);

  assert.deepEqual([moved?.id, moved?.original, moved?.line], [first?.id, "a < b", 2]);
  assert.notEqual(first?.id, second?.id);
});

test("the rate leaves out only the equivalent mutants that survived", () => {
  const survivor = (id: string, tried: number, reaching: number) => ({ id, tried, reaching, cpuMs: 0 });
  const caught = { ...survivor("caught", 1, 1), killer: { file: "", title: "", failure: "" } };
  const equivalents = { caught: "wrongly listed", same: "no effect" };

  assert.deepEqual(summarize([caught, survivor("same", 1, 1), survivor("a", 0, 0), survivor("b", 1, 2)], equivalents), {
    line:
      "mutants: 1 of 3 caught (33.3 %), 1 more are equivalent; survivors: " +
      "2, of which 1 are not reached and 1 used up the budget",
    isMet: false,
  });
  assert.equal(summarize([...Array(19).fill(caught), survivor("a", 0, 0)], {}).isMet, true);
});
