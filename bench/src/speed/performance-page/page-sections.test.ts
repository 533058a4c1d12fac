import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { replaceSection } from "./page-sections.ts";
import { sections } from "./sections.ts";

test("replaceSection() replaces only the named section, and is idempotent", () => {
  const page = "a\n<!-- begin x -->\nold\n<!-- end x -->\nb\n<!-- begin y -->\nkept\n<!-- end y -->\n";
  const section = { name: "x", content: "new" };

  const replaced = replaceSection(page, section);

  assert.equal(replaced, page.replace("old", "\nnew\n"));
  assert.equal(replaceSection(replaced, section), replaced);
});

test("replaceSection() throws if the section's end marker is missing", () => {
  assert.throws(() => replaceSection("<!-- begin x -->", { name: "x", content: "" }), /no section between/);
});

test("the performance page has every section that the benchmark writes", () => {
  const page = readFileSync(new URL("../../../../docs/performance.md", import.meta.url), "utf8");

  for (const name of Object.keys(sections)) assert.match(replaceSection(page, { name, content: "¤" }), /¤/);
});
