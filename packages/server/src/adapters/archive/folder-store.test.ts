import assert from "node:assert/strict";
import {
  chmodSync,
  chownSync,
  existsSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { type FolderLocation, parseArchiveUrl } from "../../features/backup/archive/index.ts";
import { guardingOwners } from "../os/owner-guard.ts";
import { FolderStore } from "./folder-store.ts";

for (const [query, modes] of [
  ["", ["2700", "2700", "600"]],
  ["?mode=0640", ["2750", "2750", "640"]],
] as const) {
  test(`a folder URL with "${query}" makes files of mode ${modes[2]} despite the umask, and keeps the setgid bit`, async (t) => {
    const root = mkdtempSync(join(tmpdir(), "etcd-folder-"));
    const umask = process.umask(0o077);
    t.after(() => {
      process.umask(umask);
      rmSync(root, { recursive: true, force: true });
    });
    chmodSync(root, 0o2750);
    await new FolderStore(parseArchiveUrl(`file://${root}${query}`) as FolderLocation).put("a/b/c", Uint8Array.of(1));
    const modeOf = (path: string) => (statSync(join(root, path)).mode & 0o7777).toString(8);
    assert.deepEqual(["a", "a/b", "a/b/c"].map(modeOf), modes);
  });
}

test("a heartbeat that root writes belongs to the owner of its timeline's folder, but data does not", async (t) => {
  const root = mkdtempSync(join(tmpdir(), "etcd-folder-"));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const { uid: writer, gid } = statSync(root);
  const server = writer === 0 ? 65_534 : writer;
  mkdirSync(join(root, "old"));
  for (const folder of [root, join(root, "old")]) chownSync(folder, server, gid);

  const store = new FolderStore(parseArchiveUrl(`file://${root}`) as FolderLocation);
  const heartbeat = "old/heartbeats/99999999/9998.heartbeat";
  for (const name of [heartbeat, "old/data"]) await store.put(name, Uint8Array.of(1));

  const owners = ["old/heartbeats", heartbeat, "old/data"].map((path) => statSync(join(root, path)).uid);
  assert.deepEqual(owners, [server, server, writer]);
});

test("a tool that runs as root deletes nothing through a link that the archive's user has placed", async (t) => {
  const outside = mkdtempSync(join(tmpdir(), "etcd-folder-"));
  t.after(() => rmSync(outside, { recursive: true, force: true }));
  const isRoot = statSync(outside).uid === 0;
  const root = join(outside, "archive");
  mkdirSync(root);
  writeFileSync(join(outside, "file"), "");
  symlinkSync(outside, join(root, "segments"));
  if (isRoot) lchownSync(join(root, "segments"), 65_534, -1);

  const store = new FolderStore(parseArchiveUrl(`file://${root}`) as FolderLocation);
  await guardingOwners([], () => store.delete("segments/file")).catch(() => {});

  assert.equal(existsSync(join(outside, "file")), isRoot);
});

test("after pinFolder(), deleting the last object keeps the folder, and put() fails instead of recreating a pinned folder that is gone", async (t) => {
  const mountPoint = mkdtempSync(join(tmpdir(), "etcd-folder-"));
  t.after(() => rmSync(mountPoint, { recursive: true, force: true }));
  const store = new FolderStore(parseArchiveUrl(`file://${mountPoint}/backup`) as FolderLocation);
  await store.put("a/b/c", Uint8Array.of(1));

  store.pinFolder("a");
  await store.delete("a/b/c");
  assert.deepEqual(await store.folders(""), ["a"]);

  rmSync(join(mountPoint, "backup"), { recursive: true });
  await assert.rejects(store.put("a/b/c", Uint8Array.of(1)), /check that the share is mounted/);
  assert.deepEqual(readdirSync(mountPoint), []);
});

test("a folder that does not exist yet is empty, but a file or a dangling link in its path is an error", async (t) => {
  const parent = mkdtempSync(join(tmpdir(), "etcd-folder-"));
  t.after(() => rmSync(parent, { recursive: true, force: true }));
  writeFileSync(join(parent, "file"), "");
  symlinkSync(join(parent, "unmounted"), join(parent, "dangling"));
  symlinkSync(parent, join(parent, "link"));
  const storeAt = (path: string) => new FolderStore(parseArchiveUrl(`file://${parent}/${path}`) as FolderLocation);

  for (const path of ["new", "new/deeper", "link/new"]) assert.deepEqual(await storeAt(path).folders(""), []);
  for (const path of ["file", "file/backup", "dangling", "dangling/backup"]) {
    const error = { message: path.startsWith("file") ? /ENOTDIR/ : /dangling is a link to a folder that does not/ };
    await assert.rejects(storeAt(path).folders(""), error);
    await assert.rejects(storeAt(path).list("", { limit: 1 }), error);
  }
});
