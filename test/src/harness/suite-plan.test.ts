import assert from "node:assert/strict";
import { test } from "node:test";
import type { Check } from "./suite.ts";
import { planSuite, usageOf } from "./suite-plan.ts";

const run = () => {};
const fixture = () => assert.fail("planning opens no fixture");
const options = { seed: 1, exec: "etcd", all: false };
const demoChecks: readonly Check[] = [
  { name: "npm, git", run },
  { name: "pnpm, git", run, isInSample: false },
  { name: "slow", run, isOnDemand: true },
  { name: "round", run, parts: ["kill the leader", "pause the leader", "restart"] },
];

async function select(args: readonly string[], checks = demoChecks): Promise<string[]> {
  const { selected } = await planSuite({ name: "demo", options, checks: () => checks }, { args, fixture });
  return selected.map(({ check, parts }) => [check.name, ...parts].join("/"));
}

test("without options, all checks run except those with isOnDemand", async () => {
  assert.deepEqual(await select([]), ["npm, git", "pnpm, git", "round"]);
});

test("--sample leaves out the checks that are not in the sample", async () => {
  assert.deepEqual(await select(["--sample"]), ["npm, git", "round"]);
});

test("--only prefers an exact name, and otherwise selects every name that contains the word", async () => {
  assert.deepEqual(await select(["--only", "npm, git"]), ["npm, git"]);
  assert.deepEqual(await select(["--only", "slow,git", "--sample"]), ["npm, git", "pnpm, git", "slow"]);
});

test("--only selects parts of a check, unless it also names the whole check", async () => {
  assert.deepEqual(await select(["--only", "the leader"]), ["round/kill the leader/pause the leader"]);
  assert.deepEqual(await select(["--only", "the leader,round"]), ["round"]);
});

test("each command-line option is parsed as the type of its default value", async () => {
  let seen: unknown;
  const checks = (context: object) => {
    seen = context;
    return demoChecks;
  };

  const args = ["--all", "22", "--seed=7"];
  await planSuite({ name: "demo", options, allowPositionals: true, checks }, { args, fixture });

  const expected = { seed: 7, exec: "etcd", all: true };
  assert.deepEqual(seen, { options: expected, positionals: ["22"], isSample: false, fixture });
});

test("the help lists the shared options and the suite's own, with their defaults", () => {
  const usage = usageOf({ name: "demo", usage: "[SET]", options, checks: () => [] });
  assert.match(usage, /demo \[SET\] \[OPTIONS\]\n {2}--only TEXT\n.*--seed N \(default: 1\)/s);
});

const mistakes: readonly [string[], RegExp][] = [
  [["--only", "slow,fast"], /"fast" matches none/],
  [["--only", "slow,"], /"" matches none/],
  [["--only", ""], /--only needs a value/],
  [["--only"], /argument missing/],
  [["--only", "slow", "--only", "round"], /--only is given twice/],
  [["--sede", "1"], /unknown option --sede; .*--seed/],
  [["--seed", "x"], /--seed must be a whole number/],
  [["--jobs", "0"], /at least 1/],
  [["--sample", "slow"], /unexpected argument "slow"/],
];

for (const [args, message] of mistakes)
  test(`planSuite() rejects ${JSON.stringify(args)}`, () => assert.rejects(select(args), message));

test("planSuite() rejects a suite that has no checks, or two checks with the same name", async () => {
  await assert.rejects(select([], []), /select no check/);
  await assert.rejects(select([], [...demoChecks, { name: "slow", run }]), /two checks are named "slow"/);
});
