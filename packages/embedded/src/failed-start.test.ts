/** Tests that a start that fails leaves no file open, because the host program goes on and may try again. */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readdirSync, readlinkSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { EtcdServer } from "./index.ts";

// Not a unit test: it stores data in LMDB.

const descriptors = "/proc/self/fd";

/** Returns the files below `folder` that this process has open. */
function openFilesIn(folder: string): string[] {
  return readdirSync(descriptors).flatMap((name) => {
    try {
      const path = readlinkSync(join(descriptors, name));
      return path.startsWith(folder) ? [path] : [];
    } catch {
      // The descriptor was closed since the listing.
      return [];
    }
  });
}

/** The flags that fail a start at each stage, given the path of an empty file. */
const failures: Readonly<Record<string, (empty: string) => Record<string, string>>> = {
  "before the member starts": (empty) => ({ "auth-token": `jwt,sign-method=RS256,priv-key=${empty}` }),
  "while the member starts": (empty) => ({ "wal-dir": empty }),
  "after the member has started": (empty) => ({
    "listen-client-urls": "https://127.0.0.1:0",
    "cert-file": empty,
    "key-file": empty,
  }),
};

for (const [stage, flagsWith] of Object.entries(failures)) {
  const skip = !existsSync(descriptors) && "needs Linux's /proc";

  test(`a start that fails ${stage} closes its files`, { skip }, async (t) => {
    const folder = realpathSync(mkdtempSync(join(tmpdir(), "etcd-failed-start-")));
    t.after(() => rmSync(folder, { recursive: true }));
    const empty = join(folder, "empty");
    const auditLog = join(folder, "audit.log");
    writeFileSync(empty, "");

    const flags = { ...flagsWith(empty), "audit-log": auditLog };
    await assert.rejects(EtcdServer.start({ dataDir: join(folder, "data"), flags }));
    assert.ok(existsSync(auditLog), "the start got as far as opening the audit log");

    // The audit log's descriptor is closed in the background.
    for (let polls = 0; polls < 500 && openFilesIn(folder).length > 0; polls++) await sleep(10);
    assert.deepEqual(openFilesIn(folder), []);
  });
}
