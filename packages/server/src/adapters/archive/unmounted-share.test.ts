import assert from "node:assert/strict";
import { promises as fs, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { FolderStore } from "./folder-store.ts";

interface Host {
  /** The mount point in fstab, and the lines of mountinfo after that of `/`. In both, `@` is the test's folder. */
  readonly entry: string;
  readonly mounts?: string;
  readonly folder?: string;
}

function storeOn(t: TestContext, { entry, mounts = "", folder = "share/etcd" }: Host) {
  const parent = realpathSync(mkdtempSync(join(tmpdir(), "etcd-mount-")));
  t.after(() => rmSync(parent, { recursive: true, force: true }));
  mkdirSync(`${parent}/share/old`, { recursive: true });
  symlinkSync(`${parent}/share`, `${parent}/link`);
  symlinkSync(`${parent}/share/old`, `${parent}/deep`);

  const tables: Record<string, string> = {
    "/etc/fstab": `UUID=1 / ext4 defaults 0 1\n/swap none swap sw\n #nas:/a @ nfs\n\nnas:/b\t${entry}\tnfs\n`,
    "/proc/self/mountinfo": `20 1 8:1 / / rw\n${mounts}\n`,
  };
  t.mock.method(fs, "readFile", async (path: string) => tables[path]!.replaceAll("@", parent));

  const path = `${parent}/${folder}`;
  return { parent, store: new FolderStore({ kind: "folder", url: `file://${path}`, path, mode: 0o600 }) };
}

const unmounted: Record<string, Host> = {
  "is not mounted": { entry: "@/share/" },
  "is not mounted, and hides an archive": { entry: "@/share", folder: "share/old" },
  "has no mount point, and a space in its name": { entry: "@/my\\040share", folder: "my share/etcd" },
  "is reached through a link": { entry: "@/share", folder: "deep/etcd" },
  "is a link": { entry: "@/link", folder: "link/etcd" },
  "is only bound to itself": { entry: "@/share", mounts: "21 20 8:1 @/share @/share rw" },
};

for (const [what, host] of Object.entries(unmounted)) {
  test(`a folder is neither empty nor writable if its share ${what}`, async (t) => {
    const { parent, store } = storeOn(t, host);
    const error = { name: "ObjectStoreError", message: /is in \/etc\/fstab, but is not mounted/ };
    await assert.rejects(store.folders(""), error);
    await assert.rejects(store.list("", { limit: 1 }), error);
    await assert.rejects(store.get("a"), error);
    await assert.rejects(store.put("a", new Uint8Array(1)), error);
    assert.deepEqual(readdirSync(`${parent}/share`, { recursive: true }), ["old"]);
  });
}

const usable: Record<string, Host> = {
  "its share is mounted": { entry: "@/share", mounts: "21 20 0:50 / @/share rw" },
  "its share is mounted through a link": { entry: "@/link", folder: "link/etcd", mounts: "21 20 0:50 / @/share rw" },
  "another local folder is bound there": { entry: "@/share", mounts: "21 20 8:1 /srv @/share rw" },
  "a nearer mount hides the entry": { entry: "@", mounts: "21 20 0:50 / @/share rw" },
  "only a similar name is in fstab": { entry: "@/sha" },
};

for (const [what, host] of Object.entries(usable)) {
  test(`a new folder is empty if ${what}`, async (t) => {
    assert.deepEqual(await storeOn(t, host).store.folders(""), []);
  });
}
