/** `bin/launch.cjs` around a program of one line. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDirectory } from "./start-member.ts";

test("V8 knows every flag that a server sets, and a start writes nothing into the installation", (t) => {
  const folder = freshDirectory(t);
  cpSync(new URL("../../../bin", import.meta.url), join(folder, "bin"), { recursive: true });
  mkdirSync(join(folder, "dist"));
  writeFileSync(join(folder, "dist/etcd.cjs"), 'setImmediate(() => console.log(process.emit("settled")));');
  const { status, stdout, stderr } = spawnSync(process.execPath, [join(folder, "bin/etcd")], { encoding: "utf8" });
  assert.deepEqual([status, stdout, stderr], [0, "true\n", ""]);
  assert.deepEqual(readdirSync(join(folder, "dist")), ["etcd.cjs"]);
});
