/** One cell of the matrix: backs up the machines of a real cluster one after another under load, and restores some. */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  bin,
  type CheckContext,
  type ClusterMember,
  eventually,
  ProcessCluster,
  runProgram,
} from "../../harness/index.ts";
import { copyTools, restore } from "./copy-tools.ts";

/** The cluster, how it is copied, and which machines are restored. A cluster of two has a witness. */
export interface Cell {
  readonly tool: keyof typeof copyTools;
  readonly size: number;
  readonly isStopped: boolean;
  readonly joins: boolean;
  readonly hasBackup: boolean;
  readonly restoresAll: boolean;
}

const writePauseMs = 20;
const serveMsMax = 90_000;
/** How long a restarted member runs before the next is stopped. Its peers have recorded that run by then. */
const runMs = 6_000;

/**
 * Runs one cell, and returns how the cluster came back. Rejects if it does not, or lacks a write that still existed.
 */
export async function restoreMachines(cell: Cell, { dir, defer }: CheckContext): Promise<string> {
  const cluster = await ProcessCluster.start(cell.size, {
    parentDir: dir,
    flags: flagsOf(cell, dir),
    ...(cell.joins && { bootstrapExpect: cell.size }),
  });
  defer(() => cluster.stop());
  const { members } = cluster;
  const last = members.at(-1)!;

  // A copy from before the first upload names no timeline, and so cannot be compared with the backup.
  if (cell.hasBackup) for (const member of members) await awaitBackup(member);

  const load = new AbortController();
  defer(() => load.abort());
  const writing = writeUntil(load.signal, members);
  for (const member of members) {
    if (member === last) await put(last, "in the last copy");
    if (cell.isStopped) await member.process!.stop();
    await copyTools[cell.tool].save(member.dataDir, join(dir, `saved-${member.name}`));
    if (cell.isStopped) await cluster.run(member).then(() => sleep(runMs));
  }
  await put(last, "after the copies");
  load.abort();
  await writing;

  const restored = cell.restoresAll ? members : [members[0]!];
  await Promise.all(restored.map(({ process }) => process!.kill("SIGKILL")));
  for (const { name, dataDir } of restored)
    await restore(copyTools[cell.tool], { saved: join(dir, `saved-${name}`), dir: dataDir });

  // A majority that elects a leader before the newest copy runs cannot know of its writes, with any etcd.
  for (const member of restored.toReversed()) {
    await cluster.spawn(member);
    if (member === last) await eventually("the newest copy listens", () => fetch(`${member.peerUrl}/version`));
  }

  const chosen = await serveOrChoose(cell, members);
  for (const member of members) await put(member, `later at ${member.name}`);
  for (const key of cell.restoresAll ? ["in the last copy"] : ["in the last copy", "after the copies"]) {
    const { count } = await members[0]!.client.call("KV.Range", { key: Buffer.from(key), countOnly: true });
    assert.equal(Number(count), 1, `the key "${key}" is lost\n${cluster.logs}`);
  }

  if (chosen) return "served after one command, because the backup has more";
  return (
    "served by itself; " +
    `${members.filter(({ process }) => process!.output.includes("going on with")).length} resumed`
  );
}

async function awaitBackup({ endpoint }: ClusterMember): Promise<void> {
  const status = () => runProgram(bin("etcdctl"), ["--endpoints", endpoint, "snapshot", "backup-status"]);
  await eventually(
    "the backup has begun",
    async () => /newest restorable: rev/.test((await status()).stdout) || undefined,
  );
}

function flagsOf({ size, hasBackup }: Cell, dir: string): string[] {
  const folder = (name: string) => {
    mkdirSync(join(dir, name));
    return `--${name}-url=file://${join(dir, name)}`;
  };
  return [...(size === 2 ? [folder("witness")] : []), ...(hasBackup ? [folder("backup")] : [])];
}

/**
 * Waits until the first member serves. If members wait because of the backup, keeps their data, and resolves with true.
 */
async function serveOrChoose({ hasBackup }: Cell, members: readonly ClusterMember[]): Promise<boolean> {
  const endMs = Date.now() + serveMsMax;

  for (; Date.now() < endMs; await sleep(500)) {
    const pages = await Promise.all(members.map(readiness));
    if (pages.every(({ isReady }) => isReady)) return false;

    const waiting = members[pages.findIndex(({ text }) => text.includes("the backup has later writes"))];
    if (!hasBackup || waiting === undefined) continue;

    const { code, stderr } = await runProgram(bin("etcdutl"), [
      "recover",
      "--data-dir",
      waiting.dataDir,
      "--keep=this",
    ]);
    assert.equal(code, 0, stderr);
    return true;
  }
  assert.fail(`the members do not serve: ${JSON.stringify(await Promise.all(members.map(readiness)))}`);
}

async function readiness({ clientUrl }: ClusterMember): Promise<{ isReady: boolean; text: string }> {
  const response = await fetch(`${clientUrl}/readyz`, { signal: AbortSignal.timeout(5_000) }).catch(() => undefined);
  return { isReady: response?.ok === true, text: (await response?.text()) ?? "" };
}

function put({ client }: ClusterMember, key: string): Promise<unknown> {
  return eventually(`"${key}" is written`, () => client.call("KV.Put", { key: Buffer.from(key) }, 5_000));
}

async function writeUntil(signal: AbortSignal, members: readonly ClusterMember[]): Promise<void> {
  for (let count = 0; !signal.aborted; count++) {
    const { client } = members[count % members.length]!;
    await client.call("KV.Put", { key: Buffer.from(`load/${count % 100}`) }, 1_000).catch(() => {});
    await sleep(writePauseMs);
  }
}
