/**
 * The full-store benchmark: one member's history fills its quota. Each recipe for clearing the NOSPACE alarm then runs
 * on a copy of that data directory, while clients retry their puts.
 */
import { randomBytes } from "node:crypto";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { services } from "@etcd-ts/proto";
import { runProgram, ServerProcess } from "@etcd-ts/test";
import type { LoadClient } from "../../generator/load-client.ts";
import { connectWire } from "../../generator/wire-client.ts";
import { ask, inParallel, putAll, putRandom } from "./calls.ts";

const timeoutMs = 600_000;
const retryMs = 50;

/** The `etcdctl` commands of docs/space.md, and those of etcd's maintenance guide. */
const recipes = {
  manual: ["compact --physical --command-timeout 10m REV", "alarm disarm"],
  upstream: ["compact REV", "defrag", "alarm disarm"],
};

/** The parameters of one run. The server's own `etcdctl` must be in the folder of `binary`. */
export interface FullStoreRun {
  readonly binary: string;
  readonly quotaBytes: number;
  readonly valueBytes: number;
}

/** Runs the benchmark, prints its figures, and resolves with whether writes work after each recipe. */
export async function runFullStore(run: FullStoreRun): Promise<boolean> {
  const dir = mkdtempSync(join(tmpdir(), "etcd-full-"));
  const full = join(dir, "full");
  const copy = join(dir, "copy");
  let isMet = true;

  try {
    await withServer(run, full, (client) => fill(client, run));
    for (const [name, commands] of Object.entries(recipes)) {
      console.log(`  ${name} recipe`);
      cpSync(full, copy, { recursive: true });
      await runProgram("sync", ["-f", copy], { timeout: timeoutMs });
      if (!(await withServer(run, copy, (client, server) => recover({ ...run, client, server }, commands))))
        isMet = false;
      rmSync(copy, { recursive: true });
    }
    return isMet;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

async function withServer<Result>(
  { binary, quotaBytes }: FullStoreRun,
  dataDir: string,
  use: (client: LoadClient, server: ServerProcess) => Promise<Result>,
): Promise<Result> {
  const flags = [`--quota-backend-bytes=${quotaBytes}`, "--log-level=info", "--warning-apply-duration=1h"];
  const server = await ServerProcess.spawn({ binary, dataDir, flags });
  try {
    await logged(server, "ready to serve client requests");
    const client = await connectWire(server.endpoint);
    return await use(client, server).finally(() => client.close());
  } finally {
    await server.stop();
  }
}

async function logged(server: ServerProcess, text: string): Promise<void> {
  for (const endMs = performance.now() + timeoutMs; !server.output.includes(text); await sleep(retryMs))
    if (!server.alive || performance.now() > endMs) throw new Error(`no "${text}" in ${server.output.slice(-4096)}`);
}

/** Overwrites 12,800 keys, 128 in each transaction, until the quota refuses. */
async function fill(client: LoadClient, { quotaBytes, valueBytes }: FullStoreRun): Promise<void> {
  let count = 0;
  let isFull = false;

  await inParallel((2 * quotaBytes) / valueBytes / 128, async (index) => {
    if (isFull) return;
    const value = randomBytes(valueBytes);
    const puts = Array.from({ length: 128 }, (_, i) => ({ key: Buffer.from(`/${index % 100}/${i}`), value }));
    try {
      await putAll(client, puts);
      count += puts.length;
    } catch (error) {
      isFull ||= String(error).includes("database space exceeded");
    }
  });

  if (!isFull) throw new Error("the store did not fill up");
  console.log(`  full after ${count} puts of ${valueBytes} bytes`);
}

/** Runs the commands, even after one has failed, and observes the clients until the compaction is over. */
async function recover(
  { client, server, binary, valueBytes }: FullStoreRun & { client: LoadClient; server: ServerProcess },
  commands: readonly string[],
): Promise<boolean> {
  const { header } = await ask(client, services.Maintenance.Status);
  const startMs = performance.now();
  const elapsed = () => `${((performance.now() - startMs) / 1000).toFixed(1)} s`;
  const state = { isOver: false, workingSince: undefined as string | undefined };

  const retrying = inParallel(32, async (index) => {
    for (; !state.isOver; await sleep(retryMs)) {
      const response = await putRandom(client, `/0/${index}`, valueBytes).catch(() => undefined);
      state.workingSince = response === undefined ? undefined : (state.workingSince ?? elapsed());
    }
  });
  const compacted = logged(server, "finished scheduled compaction").then(elapsed, String);

  for (const command of commands) {
    const words = ["--endpoints", server.endpoint, ...command.replace("REV", String(header!.revision)).split(" ")];
    const { code } = await runProgram(join(dirname(binary), "etcdctl"), words, { timeout: timeoutMs });
    console.log(`    ${elapsed()}: ${command} ${code === 0 ? "succeeded" : "FAILED"}`);
  }
  console.log(`    ${await compacted}: the compaction is over`);

  await sleep(5_000);
  state.isOver = true;
  await retrying;
  console.log(state.workingSince ? `    writes work from ${state.workingSince} on` : "    writes still fail");
  return state.workingSince !== undefined;
}
