/** Tests restoring an export, and reading a backup archive without restoring it. */
import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { services } from "@etcd-ts/client";
import { bin, eventually, runProgram } from "../../harness/index.ts";
import { freshDirectory } from "../process/index.ts";
import { startDataServer } from "./data-server.ts";

const binary = bin("etcd");

/** A sample export in version 1 of the format, which every later release must be able to read. */
const exported = `{"etcd_export":1,"prefix":"","revision":90}
{"key":"a","value":"1","create_revision":5,"mod_revision":70,"version":3}
{"key":"b","value_base64":"AP8=","create_revision":7,"mod_revision":7,"version":1,"lease":"e4c","ttl":3660}
{"key_base64":"/w==","value":"","create_revision":70,"mod_revision":70,"version":1}
{"etcd_export_end":true,"keys":3}
`;

function restore(dir: string, content: string, ...flags: string[]) {
  writeFileSync(join(dir, "keys.jsonl"), content);
  return runProgram(bin("etcdutl"), ["snapshot", "restore", "keys.jsonl", "--data-dir", "data", ...flags], {
    cwd: dir,
  });
}

test("without a bump, a restored export keeps its revisions and leases, and has no earlier history", async (t) => {
  const dir = freshDirectory(t);
  assert.match((await restore(dir, exported, "--bump-revision=0")).stderr, /restored 3 keys at revision 90/);

  const etcd = await startDataServer({ binary, name: "default", dataDir: join(dir, "data") });
  try {
    assert.equal(await etcd.ctl("export"), exported);
    assert.match((await etcd.run("get a --rev 89")).stderr, /compacted/);

    await etcd.ctl("put a 2");
    assert.match(await etcd.ctl("export a"), /"create_revision":5,"mod_revision":91,"version":4/);

    await etcd.ctl("lease revoke e4c");
    assert.equal(await etcd.ctl("get b"), "");
  } finally {
    await etcd.stop();
  }
});

test("restore rejects an export that is truncated, partial or missing fields, and creates no data directory", async (t) => {
  const dir = freshDirectory(t);
  for (const [removed, message] of [
    [/.*export_end.*/, /cut off/],
    [/"prefix":"",/, /only an export of all keys/],
    [/.*"key":"a".*/, /written with 3 keys, and now has 2/],
    [/,"ttl":3660/, /line 3: key "b" needs the ttl/],
    [/"mod_revision":70,/, /line 2: key "a" needs a version, and revisions/],
  ] as const) {
    const { code, stderr } = await restore(dir, exported.replace(removed, ""));
    assert.match(stderr, message);
    assert.deepEqual([code, existsSync(join(dir, "data"))], [1, false]);
  }
});

test("--from reads a backup archive at its newest point, at a revision or at a time", async (t) => {
  const url = `file://${freshDirectory(t)}`;
  const etcd = await startDataServer({ binary, flags: ["--backup-url", url, "--backup-interval", "50ms"] });
  const archived = (revision: number) =>
    eventually(`revision ${revision} is archived`, async () => {
      const { newestRestorable } = await etcd.client.call(services.Backup.Status, {});
      return newestRestorable?.revision === revision || undefined;
    });

  try {
    await etcd.ctl("put k old");
    await archived(2);
    const time = new Date().toISOString();
    assert.equal(await etcd.ctl(`diff ${url}`), "");

    await etcd.client.call(services.Lease.LeaseGrant, { id: 1n, ttl: 600 });
    await etcd.ctl("put leased 1 --lease 1");
    await etcd.ctl("put k new");
    await archived(4);

    assert.equal(await etcd.ctl(`export --from ${url}`), await etcd.ctl("export"));
    for (const point of ["@2", `@${time}`, " --rev 2"])
      assert.equal(await etcd.ctl(`get k --from ${url}${point}`), "k\nold\n");
    assert.match(await etcd.ctl(`rollback k --from ${url}@${time}`), /to revision 2: 0 created, 1 updated/);
  } finally {
    await etcd.stop();
  }

  const { stderr } = await etcd.run(`get a --from ${url}@999999`);
  assert.match(stderr, /pass @\d+ after the URL/);
});
