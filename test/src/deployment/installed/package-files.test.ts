import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, extname, join } from "node:path";
import { test } from "node:test";
import { binFolder } from "../../harness/index.ts";

const root = dirname(binFolder);
const { files } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { files: string[] };

test("the package's list of files has no negation, which makes Yarn 1 pack the whole repository", () => {
  assert.deepEqual(
    files.filter((pattern) => pattern.startsWith("!")),
    [],
  );
});

test("that list has every built file except the source maps", () => {
  const built = readdirSync(join(root, "dist"), { withFileTypes: true }).filter((entry) => entry.isFile());
  const leftOut = built.map(({ name }) => extname(name)).filter((extension) => !files.includes(`dist/*${extension}`));

  assert.deepEqual([...new Set(leftOut)], [".map"]);
});
