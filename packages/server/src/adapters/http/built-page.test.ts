import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { BuiltPage } from "./built-page.ts";

test("BuiltPage.find() returns a file with its Brotli and gzip versions, and undefined for a .br file, a folder or a ../ path", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "built-page-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  mkdirSync(join(folder, "assets"));
  write("index.html", "<p>");
  write("assets/a.js", "1");
  write("assets/a.js.br", "2");
  write("assets/a.js.gz", "3");
  const page = new BuiltPage([join(folder, "missing"), folder]);
  const script = page.find("assets/a.js");
  assert.equal(script?.type, "text/javascript; charset=utf-8");
  assert.deepEqual(
    Object.entries(script.forms).map(([encoding, content]) => `${encoding} ${content}`),
    ["identity 1", "br 2", "gzip 3"],
  );
  assert.notEqual(page.find("index.html")?.tag, script.tag);
  for (const path of ["assets/a.js.br", "assets", "../index.html", ""]) assert.equal(page.find(path), undefined, path);
});

test("BuiltPage.find() returns undefined if none of the build folders exists", () => {
  assert.equal(new BuiltPage(["/nowhere"]).find("index.html"), undefined);
});
