import assert from "node:assert/strict";
import { test } from "node:test";
import { resultsOf, summaryOf, surprisesIn } from "./verdicts.ts";

const stdout = "--- FAIL: TestA (1.00s)\n    --- PASS: TestA/x (0.10s)\n    --- FAIL: TestA/y (0.10s)\n";
const failing = resultsOf("TestA", { code: 1, stdout });

test("a failure is a surprise unless it, or a test around it, is expected", () => {
  assert.deepEqual(surprisesIn(failing, ["TestAB"]), ["TestA/y failed"]);
  assert.deepEqual(surprisesIn(failing, ["TestA/y"]), []);
  assert.deepEqual(surprisesIn(failing, ["TestA"]), []);
  assert.equal(summaryOf(failing, 2), "0 pass (1 with subtests), 1 fail, 0 skip, 2 left out");
});

test("an expected failure that passes or is skipped is a surprise", () => {
  assert.deepEqual(surprisesIn(failing, ["TestA/x"]), ["TestA/y failed", "TestA/x no longer fails"]);

  const skipped = resultsOf("TestA", { code: 0, stdout: "--- SKIP: TestA (0.00s)\n" });
  assert.deepEqual(surprisesIn(skipped, ["TestA"]), ["TestA no longer fails"]);
});

test("a test has passed if its member is merely still exiting", () => {
  const stdout = "--- PASS: TestA (0.00s)\nPASS\n";
  const stderr = "Unexpected goroutines running after all test(s).\n";
  assert.deepEqual(resultsOf("TestA", { code: 1, stdout, stderr }), [{ name: "TestA", outcome: "PASS" }]);
});

test("a test has failed if it reports nothing, or if its program fails afterwards", () => {
  for (const run of [
    { code: 0, stdout: "testing: warning: no tests to run\nPASS\n" },
    { code: 1, stdout: "--- PASS: TestA (0.00s)\nPASS\npanic: closed twice\n" },
  ])
    assert.deepEqual(surprisesIn(resultsOf("TestA", run), []), ["TestA failed"]);
});
