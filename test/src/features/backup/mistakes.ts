/**
 * Tests one member's encrypted archive with corrupt objects, wrong keys and arguments, a copied data directory, and
 * Go's etcdctl.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { bin, EtcdClient, eventually, ServerProcess } from "../../harness/index.ts";
import { attempt, snapshot } from "./commands.ts";

/** Runs the scenario of operator mistakes in an empty folder, and returns a one-line summary. */
export async function runMistakes(dir: string): Promise<string> {
  const archive = join(dir, "archive");
  const keyFile = join(dir, "key");
  const dataDir = join(dir, "original");
  const url = `file://${archive}`;
  const key = ["--backup-key-file", keyFile];
  writeFileSync(keyFile, `${"k".repeat(32)}\n`);
  const write = async (from: string, values: readonly string[]) => {
    const flags = ["--backup-url", url, ...key, "--backup-interval", "50ms"];
    const server = await ServerProcess.start({ binary: bin("etcd"), dataDir: from, flags });
    const client = new EtcdClient(server.endpoint);
    try {
      for (const value of values) {
        const { header } = await client.call("KV.Put", { key: Buffer.from("key"), value: Buffer.from(value) });
        const metrics = async () => await (await fetch(`http://${server.endpoint}/metrics`)).text();
        const line = `etcd_backup_newest_restorable_revision ${header.revision}`;
        await eventually(
          "the put is archived",
          async () => new RegExp(`^${line}$[\\s\\S]*^etcd_backup_uploading 1`, "m").test(await metrics()) || undefined,
        );
      }
    } finally {
      client.close();
      await server.stop();
    }
  };
  await write(dataDir, ["a", "b", "c"]);
  await checkErrors({ dir, archive, key });
  // Restore the exported snapshot with Debian's etcdctl 3.4, to check that Go's code can read it.
  await snapshot("export", url, join(dir, "snapshot.db"), ...key);
  await promisify(execFile)("etcdctl", [
    "snapshot",
    "restore",
    join(dir, "snapshot.db"),
    "--data-dir",
    join(dir, "go"),
  ]);
  cpSync(dataDir, join(dir, "copy"), { recursive: true });
  await write(dataDir, ["original"]);
  await write(join(dir, "copy"), ["copy", "copy"]);
  const timelines: { timeline: string; ranges: { to: { revision: number } }[] }[] = JSON.parse(
    await snapshot("list", url, "-w", "json"),
  );
  assert.deepEqual(
    timelines.map(({ ranges }) => ranges.at(-1)!.to.revision),
    [5, 6],
  );
  for (const { timeline } of timelines) await snapshot("verify", url, ...key, "--timeline", timeline);
  return "damage, wrong keys and wrong arguments are reported; Go restores an export; a copied member branches";
}

async function checkErrors({
  dir,
  archive,
  key,
}: {
  dir: string;
  archive: string;
  key: readonly string[];
}): Promise<void> {
  const url = `file://${archive}`;
  const target = join(dir, "restored");
  const fails = async (args: readonly string[], expected: RegExp) => {
    const { code, output } = await attempt("etcdutl", ["snapshot", "restore", "--data-dir", target, ...args]);
    assert.match(output, expected);
    assert.ok(code !== 0 && !existsSync(target), `${args.join(" ")} left a data directory or exited with 0`);
  };
  writeFileSync(join(dir, "other-key"), "o".repeat(32));
  await fails([url], /object \S+\.checkpoint is encrypted: pass its key/);
  await fails([url, "--backup-key-file", join(dir, "other-key")], /object \S+ was encrypted with a different key/);
  await fails([`${url}-typo`], /no backup found at/);
  await fails([url, ...key, "--to-time", "2026-02-30T00:00:00Z"], /invalid --to-time/);
  await fails([url.slice("file://".length)], /is a folder, not a snapshot file.* pass file:\/\/\//);
  await fails([url, ...key, "--to-revision", "99"], /does not reach revision 99.*--to-revision 4/);
  const name = readdirSync(archive, { recursive: true, encoding: "utf8" }).find((one) => /-r3-.*\.segment$/.test(one))!;
  const intact = readFileSync(join(archive, name));
  writeFileSync(join(archive, name), intact.subarray(0, -1));
  await fails([url, ...key], new RegExp(`object ${name} is damaged.*--to-revision 2`));
  rmSync(join(archive, name));
  await fails([url, ...key], new RegExp(`object ${name} is missing.*--to-revision 2`));
  writeFileSync(join(archive, name), intact);
}
