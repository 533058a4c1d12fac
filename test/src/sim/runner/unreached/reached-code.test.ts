import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { runSeeds } from "../run-seeds.ts";
import { printUnreached } from "./print-unreached.ts";
import { ReachedCode, stillUnreached } from "./reached-code.ts";

test("a block is unreached if the innermost range around it has no count, and stays reached in later reports", () => {
  const report = (...ranges: [number, number, number][]) =>
    ranges.map(([startOffset, endOffset, count]) => {
      return { functionName: "", isBlockCoverage: true, ranges: [{ startOffset, endOffset, count }] };
    });

  const first = stillUnreached([[0, 100]], report([20, 30, 2], [0, 100, 1], [10, 50, 0], [90, 100, 0]));
  assert.deepEqual(first.join(" "), "10,20 30,50 90,100");
  assert.deepEqual(stillUnreached(first, report([0, 100, 1], [0, 40, 0])).join(" "), "10,20 30,40");
});

test("the report of a single member lists the follower's code but not the leader's, also after it was saved", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-coverage-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "reached.json");

  const reached = new ReachedCode(file);
  await runSeeds({ seed: 1, end: 2, seconds: 1, hosts: 1 }, () => true, { reached });
  reached.save();

  const lines: string[] = [];
  printUnreached(new ReachedCode(file), (line) => lines.push(line));
  assert.match(lines.join("\n"), /^raft\/src\/core\/follower\.ts:\d+ takeHeartbeat: function /m);
  assert.doesNotMatch(lines.join("\n"), /function becomeLeader/);
});
