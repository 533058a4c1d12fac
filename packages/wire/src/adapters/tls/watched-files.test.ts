import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { WatchedFiles } from "./watched-files.ts";

function directory(t: { after(run: () => void): void }): string {
  const dir = mkdtempSync(join(tmpdir(), "watched-"));
  t.after(() => rmSync(dir, { recursive: true }));
  return dir;
}

test("refresh() keeps the old value if the file changes while it is read, and loads the new content on the next call", (t) => {
  const file = join(directory(t), "file");
  writeFileSync(file, "old");
  let next = "";
  const files = new WatchedFiles([file], () => {
    const text = readFileSync(file, "utf8");
    if (next !== "") writeFileSync(file, next);
    next = "";
    return text;
  });
  writeFileSync(file, "half");
  next = "half and half";
  assert.deepEqual([files.refresh(), files.value], [false, "old"]);
  assert.deepEqual([files.refresh(), files.value], [true, "half and half"]);
  assert.equal(files.refresh(), false);
});

test("files replaced through a symlink, as in Kubernetes, are reloaded", (t) => {
  const dir = directory(t);
  for (const version of ["1", "2"]) {
    mkdirSync(join(dir, version));
    writeFileSync(join(dir, version, "file"), version);
  }
  symlinkSync("1", join(dir, "data"));
  const file = join(dir, "data", "file");
  const files = new WatchedFiles([file], () => readFileSync(file, "utf8"));
  symlinkSync("2", join(dir, "next"));
  renameSync(join(dir, "next"), join(dir, "data"));
  assert.deepEqual([files.refresh(), files.value], [true, "2"]);
  rmSync(file);
  assert.throws(() => files.refresh(), /ENOENT/);
  assert.equal(files.value, "2");
});
