import assert from "node:assert/strict";
import fs, { mkdtempSync, rmSync, statSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { AuditFile } from "./audit-file.ts";

test("the file is fsynced a second after a write, at rotation, and when it is closed", async (t) => {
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
