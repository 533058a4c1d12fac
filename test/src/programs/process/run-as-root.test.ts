/**
 * Runs `etcdutl` on the files of another user, as `sudo` does. Only root can set that up: for any other user, the tests
 * use that user's own files, and show that the commands are not hindered.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { bin, ServerProcess } from "../../harness/index.ts";
import { freshDirectory } from "./start-member.ts";

const ownUid = process.geteuid!();
const memberUid = ownUid === 0 ? 4242 : ownUid;

function call(program: string, ...args: readonly string[]) {
  return promisify(execFile)(process.execPath, [bin(program), ...args]);
}

function pathsIn(folder: string): string[] {
  return [folder, ...fs.readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => join(folder, name))];
}

function giveToMember(folder: string): void {
  for (const path of pathsIn(folder)) fs.lchownSync(path, memberUid, -1);
}

function foreignPathsIn(folder: string): string[] {
  return pathsIn(folder).filter((path) => fs.lstatSync(path).uid !== memberUid);
}

/**
 * Leaves a stopped member's data directory and archive in `home`, which belongs to the member's user, and a snapshot
 * outside it.
 */
async function fixture(t: TestContext) {
  const outside = freshDirectory(t);
  const home = join(outside, "home");
  const dataDir = join(home, "data");
  const archive = join(home, "archive");
  const snapshot = join(outside, "saved.db");

  const server = await ServerProcess.start({
    binary: bin("etcd"),
    dataDir,
    flags: ["--backup-url", `file://${archive}`],
  });
  try {
    await call("etcdctl", "--endpoints", server.endpoint, "put", "a", "1");
    await call("etcdctl", "--endpoints", server.endpoint, "snapshot", "save", snapshot);
  } finally {
    await server.stop();
  }

  giveToMember(home);
  return { outside, home, dataDir, archive, snapshot };
}

test("the files that a command creates in a data directory or an archive belong to the member's user", async (t) => {
  const { outside, home, dataDir, archive, snapshot } = await fixture(t);
  const commands = [
    ["defrag", "--data-dir", dataDir],
    ["export", "--data-dir", dataDir, "--snapshot", join(outside, "exported.db")],
    ["backup", "--data-dir", dataDir, "--backup-dir", join(home, "v2")],
    ["recover", "--keep=this", "--data-dir", dataDir, "--once", "token"],
    ["rebuild", "--data-dir", dataDir],
    ["snapshot", "restore", snapshot, "--data-dir", join(home, "new/data"), "--wal-dir", join(home, "wal")],
    ["snapshot", "restore", `file://${archive}`, "--data-dir", join(home, "restored")],
    ["snapshot", "set-default", `file://${archive}`],
  ];

  for (const command of commands) {
    await call("etcdutl", ...command);
    assert.deepEqual(foreignPathsIn(home), [], command.join(" "));
  }
  assert.equal(fs.statSync(join(outside, "exported.db")).uid, ownUid);
});

test("root follows a link of the member's user only to that user's files", async (t) => {
  const { outside, home, dataDir } = await fixture(t);
  const store = join(dataDir, "member/store");
  const defragmentAt = (target: string) => {
    fs.renameSync(fs.realpathSync(store), target);
    fs.rmSync(store, { force: true });
    fs.symlinkSync(target, store);
    fs.lchownSync(store, memberUid, -1);
    fs.chownSync(target, target.startsWith(home) ? memberUid : ownUid, -1);
    return call("etcdutl", "defrag", "--data-dir", dataDir).then(
      () => "done",
      (error: Error) => error.message,
    );
  };

  assert.equal(await defragmentAt(join(home, "other-disk")), "done");
  assert.deepEqual(foreignPathsIn(home), []);
  assert.match(
    await defragmentAt(join(outside, "foreign")),
    ownUid === 0 ? /store is a symbolic link of user 4242/ : /done/,
  );
});
