/** `bin/launch.cjs` around a program of one line. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDirectory } from "./etcd-process.ts";

test("V8 knows every flag that a server sets, and takes what was kept at the next start", (t) => {
  const folder = freshDirectory(t);
  cpSync(new URL("../../../bin", import.meta.url), join(folder, "bin"), { recursive: true });
  mkdirSync(join(folder, "dist"));
  writeFileSync(join(folder, "dist/etcd.cjs"), '// build1\n(() => setImmediate(() => process.emit("settled")))');
  const compiled = join(folder, "dist/compiled");
  const keptByStart = () => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [join(folder, "bin/etcd")], { encoding: "utf8" });
    assert.deepEqual([status, stdout, stderr], [0, "", ""]);
    return readdirSync(compiled).map((name) => statSync(join(compiled, name)).ino);
  };
  const first = keptByStart();
  assert.equal(first.length, 1);
  assert.deepEqual(keptByStart(), first, "the second start compiled anew");
});
