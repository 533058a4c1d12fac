import assert from "node:assert/strict";
import fs, {
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { AuditFile } from "./audit-file.ts";

const restoreMocks = (t: TestContext) => () => {
  t.mock.restoreAll();
  syncBuiltinESMExports();
};

test("the audit log is fsynced one second after a write, at rotation, and when it is closed", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "audit-file-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const syncedSizes: number[] = [];
  const sync = (descriptor: number, done?: (error: null) => void) => {
    syncedSizes.push(fs.fstatSync(descriptor).size);
    done?.(null);
  };
  t.mock.method(fs, "fsync", sync);
  t.mock.method(fs, "fsyncSync", sync);
  syncBuiltinESMExports();
  t.after(restoreMocks(t));
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const path = join(folder, "audit.log");
  const rotation = { sizeBytesMax: 13, backupsMax: 0, ageDaysMax: 0, compresses: false, usesLocalTime: false };
  const file = new AuditFile({ path, rotation });
  file.append("one\n");
  file.append("two\n");
  t.mock.timers.tick(1_000);
  await nextTurn();
  assert.deepEqual(syncedSizes, [8]);
  file.append("six\n");
  file.append("rotated\n");
  await nextTurn();
  assert.deepEqual(syncedSizes, [8, 12]);
  file.append("end\n");
  file.close();
  assert.deepEqual(syncedSizes, [8, 12, statSync(path).size]);
});

function openLog(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "audit-file-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "audit.log");
  const rotation = { sizeBytesMax: Infinity, backupsMax: 0, ageDaysMax: 0, compresses: false, usesLocalTime: false };
  const lost: number[] = [];
  const file = new AuditFile({ path, rotation, onLost: (count) => lost.push(count) });
  const compress = () => {
    writeFileSync(`${path}.1.gz`, gzipSync(readFileSync(path)));
    rmSync(path);
  };
  /** Arranges for `rotate` to run after AuditFile has checked its path, and just before its next write. */
  const beforeNextWrite = (rotate: () => void) => {
    t.mock.method(fs, "writeSync", (descriptor: number, bytes: Buffer) => {
      restoreMocks(t)();
      rotate();
      return fs.writeSync(descriptor, bytes);
    });
    syncBuiltinESMExports();
  };
  /** Closes the log, and returns the text of each of its files, newest first. */
  const finish = async () => {
    await file.settle();
    file.close();
    const texts: string[] = [];
    for await (const pieces of file.files()!) {
      texts.push("");
      for await (const piece of pieces) texts[texts.length - 1] += piece;
    }
    return texts;
  };
  return { folder, path, file, lost, compress, beforeNextWrite, finish };
}

test("after an external tool renames the audit log and creates a new file, the next line goes to the new file", async (t) => {
  const { path, file, finish } = openLog(t);
  file.append("one\n");
  renameSync(path, `${path}.1`);
  writeFileSync(path, "");
  file.append("two\n");
  assert.deepEqual(await finish(), ["two\n", "one\n"]);
});

test("audit lines stay queued while the log file is missing, and are written once retry() has created it", async (t) => {
  const { file, compress, finish } = openLog(t);
  file.append("one\n");
  compress();
  file.append("two\n");
  assert.equal(file.queuedBytes, 4);
  while (file.queuedBytes > 0) file.retry();
  assert.deepEqual(await finish(), ["two\n", "one\n"]);
});

test("an audit line that was written to a file that a rotation had already compressed is written again to the new file", async (t) => {
  const { file, lost, compress, beforeNextWrite, finish } = openLog(t);
  file.append("one\n");
  beforeNextWrite(compress);
  file.append("two\n");
  assert.deepEqual([await finish(), lost], [["two\n", "one\n"], []]);
});

for (const isDuringWrite of [false, true])
  test(`no audit line is lost or duplicated by a copytruncate rotation ${isDuringWrite ? "during a write" : "between writes"}`, async (t) => {
    const { path, file, lost, beforeNextWrite, finish } = openLog(t);
    file.append("één\ntwo\nsix\n");
    writeFileSync(`${path}.1`, "één\ntw");
    if (isDuringWrite) beforeNextWrite(() => truncateSync(path));
    else truncateSync(path);
    file.append("ten\n");
    assert.deepEqual([await finish(), lost], [["ten\ntwo\nsix\n", "één\n"], []]);
  });

test("lines are reported as lost if the file is truncated without having been copied", async (t) => {
  const { path, file, lost, finish } = openLog(t);
  file.append("one\ntwo\n");
  writeFileSync(`${path}.1`, "an earlier file\n");
  truncateSync(path);
  await finish();
  assert.deepEqual(lost, [2]);
});

test("if the copytruncate copy lacks more lines than are buffered in memory, the rest are reported as lost", async (t) => {
  const { path, file, lost, finish } = openLog(t);
  const line = `${"x".repeat(999)}\n`;
  for (let batch = 0; batch < 60; batch++) file.append(line.repeat(100));
  writeFileSync(`${path}.1`, line);
  truncateSync(path);
  const lineCount = (await finish()).join("").length / line.length;
  assert.ok(lineCount > 2_000 && lineCount < 6_000);
  assert.deepEqual(lost, [6_000 - lineCount]);
});

test("files() returns the rotated audit logs newest first, in numbered and dated naming schemes, and skips unrelated files", async (t) => {
  const { folder, finish } = openLog(t);
  const rotated = [
    "audit.log.2",
    "audit.log.10.gz",
    "audit.log-20260131.gz",
    "audit.3.log",
    "audit-2026-01-30T12-00-00.000.log.gz",
  ];
  for (const [at, name] of [...rotated, "audit.log.2.gz", "audit-2.log", "audit.log.4.xz", "other.log.1"].entries()) {
    writeFileSync(join(folder, name), name.endsWith(".gz") ? gzipSync(`${name}\n`) : `${name}\n`);
    utimesSync(join(folder, name), 1_000 - at, 1_000 - at);
  }
  assert.deepEqual(await finish(), ["", ...rotated.map((name) => `${name}\n`)]);
});
