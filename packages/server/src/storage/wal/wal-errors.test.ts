import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskError, type DiskErrorCode } from "../../ports/index.ts";
import { ShortWalError, throwWithRepair, WalCorruptionError, WalFailedError } from "./wal-errors.ts";

const diskError = (code: DiskErrorCode) => new DiskError(code, { operation: "write", path: "file" });

test("advice is added to the error of a full or failing disk, and to no other", () => {
  assert.throws(
    () => throwWithRepair(diskError("ENOSPC")),
    /\. Free disk space, then restart the member if it has stopped$/,
  );
  assert.throws(() => throwWithRepair(diskError("EIO")), /\. Check the disk, then restart/);

  for (const error of [diskError("EACCES"), Object.assign(new Error("other"), { code: "EIO" })]) {
    const { message } = error;
    assert.throws(() => throwWithRepair(error), { message });
  }
});

test("the errors of a WAL name the file and keep their cause", () => {
  const cause = new Error("why");
  const failed = new WalFailedError(cause, "file");
  assert.deepEqual([failed.name, failed.cause], ["WalFailedError", cause]);
  assert.match(failed.message, /^writing file failed \(why\)\. Check the disk/);

  const corrupt = new WalCorruptionError({ file: "file", offset: 8, expected: "this", found: "that", cause });
  assert.deepEqual([corrupt.name, corrupt.cause], ["WalCorruptionError", cause]);
  assert.match(
    corrupt.message,
    /^file at 8: expected this, found that\. .*etcdctl member remove.*etcdutl snapshot restore/,
  );
});

test("the evidence of a short WAL describes the fault without the advice", () => {
  const { evidence } = new ShortWalError({ file: "file", offset: 8, expected: "this", found: "that" });
  assert.equal(evidence, "the WAL is older than the other files (file: expected this, found that)");
});
