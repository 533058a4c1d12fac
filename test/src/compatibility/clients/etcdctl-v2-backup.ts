/**
 * Checks the v2 command `etcdctl backup`, which reads a stopped member's newest snapshot file and the log after it.
 * Both Go etcd and etcd-ts must be able to bootstrap a cluster with every key from the backup. If the member has
 * a snapshot file, most keys are only in that file. If it has none yet, even Go's backup names no voter.
 */
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runProgram, ServerProcess } from "../../harness/index.ts";

const listing = ["get /many/0", "get /many/64", "ls --recursive --sort", "get /kept/1", "get /kept/dir/2", "get /gone"];

const snapshotCount = 20;
/** Number of keys to write: enough to trigger several snapshots and leave some keys after the last snapshot. */
const keys = 3 * snapshotCount + 5;

/**
 * Backs up a member with a snapshot file and one without, using the etcdctl binary `program`, and restores each backup
 * with Go etcd and with etcd-ts. Returns the violations, which are none if both have all the data.
 */
export async function checkBackup(binary: string, program = "etcdctl"): Promise<string[]> {
  const complaints: string[] = [];
  for (const hasSnapshot of [true, false]) complaints.push(...(await backUpAndRestore(binary, program, hasSnapshot)));
  return complaints;
}

async function backUpAndRestore(binary: string, program: string, hasSnapshot: boolean): Promise<string[]> {
  const flags = ["--enable-v2", ...(hasSnapshot ? [`--snapshot-count=${snapshotCount}`] : [])];
  const folder = mkdtempSync(join(tmpdir(), "etcd-backup-"));
  const backup = join(folder, "backup");
  const server = await ServerProcess.start({ binary, dataDir: join(folder, "data"), flags });
  for (let at = 0; at < keys; at++) await putKey(server, at);
  const commands = ["set /kept/1 one", "set /kept/dir/2 two", "mkdir /empty", "set /gone x", "rm /gone"];
  for (const command of commands) assert.match(await etcdctl(server, command), /exit 0$/);
  // A backup by Go's etcdctl can lose a write that compares the v2 index.
  if (program !== "etcdctl") await swapByIndex(server, "kept/1");
  const wanted = await Promise.all(listing.map((command) => etcdctl(server, command)));
  await server.stop();
  const made = await etcdctl(server, `backup --data-dir ${server.dataDir} --backup-dir ${backup}`, program);
  try {
    const snapshots = readdirSync(join(server.dataDir, "member", "snap")).filter((name) => name.endsWith(".snap"));
    assert.equal(snapshots.length > 0, hasSnapshot);
    assert.match(made, /exit 0$/);

    const complaints: string[] = [];
    for (const restoring of ["etcd", binary]) {
      const dataDir = join(folder, `restored-${complaints.length}-${restoring === binary}`);
      cpSync(backup, dataDir, { recursive: true });
      complaints.push(...(await compare({ restoring, dataDir, wanted })));
    }
    return complaints;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

interface Restored {
  readonly restoring: string;
  readonly dataDir: string;
  readonly wanted: readonly string[];
}

async function compare({ restoring, dataDir, wanted }: Restored): Promise<string[]> {
  let restored: ServerProcess | undefined;
  try {
    const flags = ["--enable-v2", "--force-new-cluster"];
    const started = await ServerProcess.start({ binary: restoring, dataDir, flags });
    restored = started;
    const found = await Promise.all(listing.map((command) => etcdctl(started, command)));
    return listing.flatMap((command, i) =>
      found[i] === wanted[i]
        ? []
        : [`${command} on the backup under ${restoring}\n--- before\n${wanted[i]}\n--- now\n${found[i]}`],
    );
  } catch (error) {
    return [`${restoring} cannot be started from the backup: ${String(error)}`];
  } finally {
    await restored?.stop();
  }
}

async function putKey({ endpoint }: ServerProcess, at: number): Promise<void> {
  const body = new URLSearchParams({ value: `value ${at}` });
  const { status } = await fetch(`http://${endpoint}/v2/keys/many/${at}`, { method: "PUT", body });
  if (status !== 201) throw new Error(`a key was not written: ${status}`);
}

async function swapByIndex({ endpoint }: ServerProcess, key: string): Promise<void> {
  const url = `http://${endpoint}/v2/keys/${key}`;
  const { node } = (await (await fetch(url)).json()) as { node: { modifiedIndex: number } };
  const { status } = await fetch(`${url}?value=swapped&prevIndex=${node.modifiedIndex}`, { method: "PUT" });
  assert.equal(status, 200);
}

async function etcdctl({ endpoint }: ServerProcess, command: string, program = "etcdctl"): Promise<string> {
  const { code, stdout, stderr } = await runProgram(
    program,
    ["--endpoints", `http://${endpoint}`, ...command.split(" ")],
    {
      env: { ...process.env, ETCDCTL_API: "2" },
    },
  );
  // Remove the v2 index from error messages, because it changes with every membership change.
  return `${stdout}${stderr.replace(/\[\d+\]/, "")}exit ${code}`;
}
