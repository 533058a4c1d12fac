/** Tests the calls of this system and, because they are plain BSD, those of macOS. */

import assert from "node:assert/strict";
import { execSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { macos } from "./macos.ts";
import { system } from "./system.ts";
import { windows } from "./windows.ts";

for (const [name, calls] of Object.entries({ "this system": system, macOS: macos })) {
  test(`${name}: a lock excludes another descriptor until its own is closed`, (t) => {
    const folder = mkdtempSync(join(tmpdir(), "system-"));
    t.after(() => rmSync(folder, { recursive: true }));

    for (const kind of ["wal", "bbolt"] as const) {
      const first = openSync(join(folder, kind), "a+");
      const second = openSync(join(folder, kind), "a+");
      assert.deepEqual([calls.tryLock(first, kind), calls.tryLock(second, kind)], [true, false]);
      closeSync(first);
      assert.equal(calls.tryLock(second, kind), true);
      closeSync(second);
      assert.throws(() => calls.tryLock(second, kind), { code: "EBADF" });
    }
  });

  test(`${name}: the descriptor limit is the one that a child process inherits`, () => {
    assert.equal(calls.descriptorLimit(), Number(execSync("ulimit -n", { encoding: "utf8" })));
  });

  test(`${name}: stopping a process tree ends a grandchild too`, async () => {
    const child = spawn("sh", ["-c", "sh -c 'echo started; sleep 600; :'; :"], { stdio: ["ignore", "pipe", "ignore"] });
    await once(child.stdout, "data");

    // The pipe closes once every process that holds it has ended.
    const [[, signal]] = await Promise.all([once(child, "close"), calls.stopProcessTree(child.pid!)]);
    assert.equal(signal, "SIGTERM");
  });
}

test("Windows: taskkill is asked to end the tree, and without it the process itself still ends", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "system-"));
  const { PATH } = process.env;
  t.after(() => {
    Object.assign(process.env, { PATH });
    rmSync(folder, { recursive: true });
  });
  const signalOfStop = async () => {
    const child = spawn(process.execPath, ["--eval", "setInterval(Number, 1000)"]);
    return (await Promise.all([once(child, "exit"), windows.stopProcessTree(child.pid!)]))[0][1];
  };

  Object.assign(process.env, { PATH: folder });
  assert.equal(await signalOfStop(), "SIGKILL");

  writeFileSync(join(folder, "taskkill"), '#!/bin/sh\n[ "$1 $3 $4" = "/pid /t /f" ] && kill "$2"', { mode: 0o755 });
  assert.equal(await signalOfStop(), "SIGTERM");
});
