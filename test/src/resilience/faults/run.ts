/**
 * Uses strace to fail the system calls of real LMDB with EIO or ENOSPC, one call per run. It covers each write, sync
 * and rename of commits, of a defragmentation and of a store replacement. The process must not die of a signal, or sync
 * a file again after a failed sync. The store must then hold its last durable commit or the one in flight. Finally, a
 * real server gets two such faults, must exit with 1, and must lose no acknowledged put.
 */
import assert from "node:assert/strict";
import { cpSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { bin, type Check, defineSuite, EtcdClient, runProgram, ServerProcess } from "../../harness/index.ts";

const workload = fileURLToPath(
  new URL("../../../../packages/server/dist/adapters/lmdb/testing/commit-workload.js", import.meta.url),
);
const calls = ["pwrite64", "pwritev", "writev", "write", "fdatasync", "fsync", "rename"];
const errors = ["EIO", "ENOSPC"];
/**
 * Environment that limits libuv's thread pool to one thread, because strace counts the calls for fault injection per
 * thread.
 */
const env = { ...process.env, UV_THREADPOOL_SIZE: "1" };

interface Ended {
  readonly code: number | string;
  readonly lines: readonly string[];
  readonly stderr: string;
}

async function run([program = "", ...args]: readonly string[]): Promise<Ended> {
  const { code, signal, stdout, stderr } = await runProgram(program, args, { env, timeout: 60_000 });
  return { code: signal ?? code, lines: stdout.trim().split("\n"), stderr };
}

/** Returns the strace command that records calls on these paths, and fails one of them if `fault` is given. */
function strace(trace: string, { paths, fault }: { paths: readonly string[]; fault?: string }): string[] {
  const only = paths.flatMap((path) => ["-P", path]);
  const injection = fault === undefined ? [] : ["-e", `inject=${fault}`];
  return [
    "strace",
    "-f",
    "-qq",
    "-y",
    "--seccomp-bpf",
    "-o",
    trace,
    "-e",
    `trace=${calls.join()}`,
    ...only,
    ...injection,
  ];
}

/**
 * Runs the workload under strace on a copy of a store, with `fault` injected if given. Checks the outcome, and returns
 * the recorded system calls.
 */
async function tryFault(template: string, fault?: string): Promise<string[]> {
  const store = `${template}-${fault ?? "none"}`.replaceAll(/[:=]/g, "-");
  cpSync(template, store, { recursive: true });
  const folders = ["format2.1", "format2.2", "format2.3", "partial.2", "partial.3"].map((name) => join(store, name));
  const paths = [store, ...folders, ...folders.map((folder) => join(folder, "data.mdb"))];
  const traced = strace(`${store}.trace`, fault === undefined ? { paths } : { paths, fault });
  const { code, lines, stderr } = await run([...traced, process.execPath, workload, store]);
  assert.equal(code, lines.includes("commit failed") ? 1 : 0, `${fault}: ${stderr}`);
  const trace = readFileSync(`${store}.trace`, "utf8").split("\n");
  const failedAt = trace.findIndex((line) => line.includes("(INJECTED)"));
  assert.equal(
    failedAt >= 0,
    lines.some((line) => line.endsWith("failed")),
    `${fault}: a failure went unnoticed`,
  );
  if (code === 1)
    assert.deepEqual(
      trace.slice(failedAt + 1).filter((line) => /sync\(/.test(line)),
      [],
      `${fault}: synced again`,
    );
  const last = (word: string) => lines.findLast((line) => line.startsWith(word))?.split(" ")[1];
  const checked = await run([process.execPath, workload, store, "check"]);
  assert.equal(checked.code, 0, `${fault}: ${checked.stderr}`);
  assert.ok(
    [last("durable"), last("begin")].includes(checked.lines[0]!.split(" ")[1]),
    `${fault}: the content is wrong`,
  );
  rmSync(store, { recursive: true });
  return trace;
}

/** Returns an strace `inject=` value for each combination of a system call in the trace and an entry of `errors`. */
function faultsOf(trace: readonly string[]): string[] {
  return calls.flatMap((call) => {
    const threads = trace.filter((line) => line.includes(` ${call}(`)).map((line) => line.split(" ")[0]);
    const most = Math.max(0, ...threads.map((thread) => threads.filter((other) => other === thread).length));
    return errors.flatMap((error) => Array.from({ length: most }, (_, at) => `${call}:error=${error}:when=${at + 1}`));
  });
}

async function tryServer(binary: string, { dataDir, fault }: { dataDir: string; fault: string }): Promise<void> {
  const file = join(dataDir, "member", "store", "format2.1", "data.mdb");
  const via = strace(`${dataDir}.trace`, { paths: [file], fault });
  const server = await ServerProcess.start({ binary, dataDir, via, env: { UV_THREADPOOL_SIZE: "1" } });
  const client = new EtcdClient(server.endpoint);
  let acknowledged = 0;
  const put = () =>
    client.call("KV.Put", { key: Buffer.from(`k${acknowledged}`), value: Buffer.alloc(100_000) }, 20_000);
  while (acknowledged < 5_000 && (await put().catch(() => undefined)) !== undefined) acknowledged++;
  client.close();
  assert.ok(acknowledged < 5_000, `${fault}: the server did not notice`);
  assert.deepEqual(await server.exited, { code: 1, signal: null }, `${fault}: ${server.output}`);
  assert.ok(server.output.includes(file), server.output);
  const again = await ServerProcess.start({ binary, dataDir });
  const reader = new EtcdClient(again.endpoint);
  const { count } = await reader.call("KV.Range", {
    key: Buffer.from("k"),
    rangeEnd: Buffer.from("l"),
    countOnly: true,
  });
  reader.close();
  await again.stop();
  assert.ok(Number(count) >= acknowledged, `${fault}: ${count} of ${acknowledged} puts are left`);
}

/**
 * Creates a template store. Returns its path and the faults to inject: one in every `every` of the workload's possible
 * faults, plus all `fdatasync` faults.
 */
async function planFaults(dir: string, every: number): Promise<{ template: string; faults: string[] }> {
  const template = join(realpathSync(dir), "store");
  assert.equal((await run([process.execPath, workload, template, "check"])).code, 0);

  const all = faultsOf(await tryFault(template));
  const faults = all.filter((fault, at) => at % every === 0 || fault.startsWith("fdatasync"));
  assert.ok(faults.length >= 10, "strace recorded too few calls: may it trace?");
  return { template, faults };
}

async function tryFaults(template: string, faults: readonly string[]): Promise<string> {
  let injectedCount = 0;
  for (const fault of faults) {
    const trace = await tryFault(template, fault);
    if (trace.some((line) => line.includes("(INJECTED)"))) injectedCount++;
  }

  // A run that makes fewer calls than the recorded run may never reach the call that is to fail, so require that most
  // faults were injected.
  const summary = `${injectedCount} of ${faults.length} faults were injected`;
  assert.ok(injectedCount > faults.length / 2, `only ${summary}`);
  return summary;
}

/**
 * Runs the faults suite, and returns the exit code. `--every N` injects only every Nth fault, and all `fdatasync`
 * faults.
 */
export const main = defineSuite({
  name: "faults",
  options: { every: 1 },
  concurrency: 2,
  checks: ({ options: { every }, fixture }) => {
    assert.ok(every > 0, "--every must be at least 1");
    const plan = fixture(({ dir }) => planFaults(dir, every));

    const storeChecks = errors.map(
      (error): Check => ({
        name: `store: ${error}`,
        needs: ["strace"],
        timeoutMs: 30 * 60_000,
        run: async () => {
          const { template, faults } = await plan();
          return await tryFaults(
            template,
            faults.filter((fault) => fault.includes(error)),
          );
        },
      }),
    );
    const serverChecks = ["fdatasync:error=EIO:when=4", "writev:error=ENOSPC:when=3"].map(
      (fault): Check => ({
        name: `server: ${fault}`,
        needs: ["strace"],
        run: ({ dir }) => tryServer(bin("etcd"), { dataDir: join(realpathSync(dir), "data"), fault }),
      }),
    );
    return [...storeChecks, ...serverChecks];
  },
});
