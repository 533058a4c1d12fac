/** Checks the one file of the package `@etcd-ts/client` against what other bundlers do to it. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";

const folder = new URL("../../../../packages/client/dist/bundle/", import.meta.url);

test("no string of the client's bundle continues on a second line, which Rollup would indent", () => {
  const [name] = readdirSync(folder).filter((file) => file.endsWith(".cjs"));
  assert.equal(readFileSync(new URL(name!, folder), "utf8").includes("\\\n"), false);
});
