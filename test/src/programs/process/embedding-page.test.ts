/** Runs the examples of docs/embedding.md verbatim, with the package that users would install. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDirectory } from "./start-member.ts";

const page = readFileSync(new URL("../../../../docs/embedding.md", import.meta.url), "utf8");
const installed = new URL("../../../../dist/index.js", import.meta.url).href;

/** Runs the page's TypeScript example with the zero-based index `at`, and returns its output. */
function runExample(at: number, folder: string): string {
  const example = [...page.matchAll(/^```ts\n(.*?)^```$/gms)][at]?.[1];
  assert.ok(example, "the page has this example");
  const file = join(folder, "example.mjs");
  writeFileSync(file, example.replace('"etcd-ts"', JSON.stringify(installed)));
  // Remove `NODE_TEST_CONTEXT`, or Node would treat the example's tests as subtests of the current test.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  return execFileSync(process.execPath, [file], { encoding: "utf8", env, timeout: 60_000 });
}

test("the first example of docs/embedding.md prints the value that it stored", (t) => {
  assert.equal(runExample(0, freshDirectory(t)), "hello\n");
});

test("both tests in the second example of docs/embedding.md pass", (t) => {
  const report = runExample(1, freshDirectory(t));
  assert.match(report, /\b(pass) 2\b/);
  assert.match(report, /\bfail 0\b/);
});

test("in the failover example of docs/embedding.md, the old leader returns a value written while it was down", (t) => {
  assert.equal(runExample(2, freshDirectory(t)), "hello\n");
});
