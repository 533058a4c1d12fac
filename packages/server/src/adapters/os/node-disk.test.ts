import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdtemp, rm } from "node:fs/promises";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { diskContract } from "../../ports/testing/index.ts";
import { NodeDisk } from "./node-disk.ts";
import { nodeDiskError } from "./node-disk-error.ts";

for (const { name, run } of diskContract) {
  test(`real disk: ${name}`, async (t) => {
    const dir = await mkdtemp(join(tmpdir(), "etcd-disk-"));
    t.after(() => rm(dir, { recursive: true, force: true }));
    await run({ disk: new NodeDisk(), dir }, assert);
  });
}

test("stat() reports the permissions of a directory that other users can access", async (t) => {
  const dir = await mkdtemp(join(tmpdir(), "etcd-disk-"));
  t.after(() => rm(dir, { recursive: true, force: true }));
  const modes = [];
  for (const mode of [0o700, 0o755, 0o710]) {
    await chmod(dir, mode);
    modes.push((await new NodeDisk().stat(dir))?.openMode);
  }
  assert.deepEqual(modes, [undefined, "drwxr-xr-x", "drwx--x---"]);
});

test("mkdir() fails at once where directories cannot be created, such as below /proc", async () => {
  await assert.rejects(new NodeDisk({ syncs: true }).mkdir("/proc/etcd/member"), /mkdir/);
});

test("lockDirectory() fails while another process holds the lock, and succeeds once it is killed", async (t) => {
  const dir = await mkdtemp(join(tmpdir(), "etcd-disk-"));
  t.after(() => rm(dir, { recursive: true, force: true }));
  const module = new URL("./node-disk.js", import.meta.url).href;
  const script = `
    const { NodeDisk } = await import(${JSON.stringify(module)});
    await new NodeDisk().lockDirectory(${JSON.stringify(dir)});
    process.stdout.write("locked");
    setInterval(() => {}, 1000);`;
  const owner = spawn(process.execPath, ["--input-type=module", "-e", script], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  t.after(() => owner.kill("SIGKILL"));
  await once(owner.stdout, "data");
  const disk = new NodeDisk();
  await assert.rejects(disk.lockDirectory(dir), { code: "ELOCKED" });
  owner.kill("SIGKILL");
  await once(owner, "exit");
  await (await disk.lockDirectory(dir)).release();
});

test("an exceeded quota, for which Node has no error code, is a lack of space", () => {
  const cause = Object.assign(new Error("Unknown system error"), { code: "UNKNOWN", errno: -constants.errno.EDQUOT });
  const { code, message } = nodeDiskError(cause, { operation: "write", path: "wal" });
  assert.deepEqual([code, message], ["ENOSPC", "write wal: ENOSPC: disk quota exceeded"]);
});
