import assert from "node:assert/strict";
import { test } from "node:test";
import { exampleIn, sectionOf, settingsIn } from "./manual.ts";

const restore = "Restore\n\n```yaml\na: { b: 1 }\n# `c: 2`\n```\n\nAdd `d-e: true` or `f.g=3`, and run `h --i=4`.\n\n";

test("a section ends at the next heading", () => {
  const page = `# Page\n\n## Restore more\n\n### ${restore}## Next\n`;
  assert.equal(sectionOf(page, "Restore"), restore);
  assert.equal(sectionOf(page, "Missing"), undefined);
});

test("a setting in the prose is an instruction, and one in a code block is an example", () => {
  assert.deepEqual(settingsIn(restore), [
    ["d-e", "true"],
    ["f.g", "3"],
  ]);
  assert.deepEqual(exampleIn(restore), { a: { b: 1 } });
});
