/**
 * `npm run bench -- backup [--only put|restore --keys N --seconds S --rounds N --url URL --etcdutl GO_ETCDUTL --keep
 * FOLDER]`: the cost of continuous backup for puts, and the time and memory of a restore compared with Go's
 * `etcdutl snapshot restore` of the same state. `--keep` keeps the archive and the snapshot file in a folder, or reuses
 * them if the folder already has them.
 */
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import {
  numberOption,
  type Options,
  Program,
  parseOptions,
  processFigures,
  ServerProcess,
  textOption,
} from "@etcd-ts/test";
import { bigStoreLoads, loads } from "../generator/loads.ts";
import { type Figures, measure } from "../measuring/measurement.ts";
import { median } from "../measuring/median.ts";
import { targetOf } from "../measuring/servers.ts";

const quota = ["--quota-backend-bytes", String(8 * 2 ** 30)];
const job = { client: "wire", warmUpSeconds: 1, fill: false };

/** The settings of one run: the folder of the etcd-ts binaries, a scratch folder, and the command-line options. */
interface Run {
  readonly bin: string;
  readonly dir: string;
  readonly options: Options;
}

/** Runs the benchmarks and prints their figures. */
export async function main(args: readonly string[], bin: string): Promise<void> {
  const options = parseOptions(args, ["only", "keys", "seconds", "rounds", "url", "etcdutl", "keep"]);
  const dir = mkdtempSync(join(tmpdir(), "etcd-bench-backup-"));
  try {
    if (options["only"] !== "restore") await measurePuts({ bin, dir, options });
    if (options["only"] !== "put") await measureRestore({ bin, dir, options });
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

async function measurePuts({ bin, dir, options }: Run): Promise<void> {
  const load = loads.find(({ name }) => name === "put-256")!;
  const backup = ["--backup-url", textOption(options, "url", `file://${dir}/puts`)];
  const figures = { off: [] as Figures[], on: [] as Figures[] };
  for (let round = 0; round < numberOption(options, "rounds", 3); round++) {
    for (const side of round % 2 === 0 ? (["off", "on"] as const) : (["on", "off"] as const)) {
      const server = await ServerProcess.start({
        binary: join(bin, "etcd"),
        flags: [...quota, ...(side === "on" ? backup : [])],
      });
      const measuring = measure(targetOf(server), { ...job, load, seconds: numberOption(options, "seconds", 5) });
      figures[side].push((await measuring.finally(() => server.stop())).figures);
    }
  }
  for (const name of ["throughput", "cpuUsPerOp", "rssMb"] as const) {
    const [off = 0, on = 0] = [figures.off, figures.on].map((all) => median(all.map((one) => one[name] ?? 0)));
    console.log(
      `put ${name}: ${off.toFixed(1)} without backup, ${on.toFixed(1)} with it (${(on / off).toFixed(3)} times)`,
    );
  }
}

async function measureRestore({ bin, dir, options }: Run): Promise<void> {
  const keyCount = numberOption(options, "keys", 1_000_000);
  const source = textOption(options, "keep", dir);
  const url = `file://${resolve(source)}/archive`;
  const file = join(source, "snapshot.db");
  if (!existsSync(file)) await fillArchive({ bin, dir, options }, { url, file, keyCount });
  const ours = await timed(join(bin, "etcdutl"), ["snapshot", "restore", url, "--data-dir", join(dir, "ours")]);
  console.log(`${ours.output.split("\n")[0]}\nrestore of ${keyCount} keys and as many changes: ${ours.text}`);
  const goTool = textOption(options, "etcdutl", "");
  if (goTool === "") return;
  const go = await timed(goTool, ["snapshot", "restore", file, "--data-dir", join(dir, "go")]);
  console.log(
    `Go's etcdutl on a snapshot file of the final state: ${go.text}; ` +
      `ours takes ${(ours.seconds / go.seconds).toFixed(2)} times as long`,
  );
}

/**
 * Writes a backup archive (a checkpoint of all keys, then one put to each key), and a snapshot file of the final state.
 */
async function fillArchive(
  { bin, dir }: Run,
  { url, file, keyCount }: { url: string; file: string; keyCount: number },
) {
  const dataDir = join(dir, "original");
  for (const flags of [[], ["--backup-url", url]]) {
    const server = await ServerProcess.start({
      binary: join(bin, "etcd"),
      dataDir,
      flags: [...quota, ...flags],
      startTimeoutMs: 120_000,
    });
    try {
      await measure(targetOf(server), { ...job, load: { ...bigStoreLoads.fill, keyCount }, seconds: 0 });
      if (flags.length > 0)
        await timed(join(bin, "etcdctl"), ["--endpoints", server.endpoint, "snapshot", "save", file]);
    } finally {
      await server.stop();
    }
  }
  rmSync(dataDir, { recursive: true });
}

/**
 * Runs a command. Returns its duration, its stderr, and a summary with its CPU time and peak memory (without mapped
 * files).
 */
async function timed(program: string, args: readonly string[]) {
  const startMs = performance.now();
  const child = new Program([program, ...args]);
  let ownBytes = 0;
  let cpuUs = 0;
  const sampler = setInterval(() => {
    const now = processFigures(child.pid);
    [ownBytes, cpuUs] = [Math.max(ownBytes, now.ownBytes), Math.max(cpuUs, now.cpuUs)];
  }, 20);
  const { code } = await child.exited.finally(() => clearInterval(sampler));
  const output = child.stderr;
  if (code !== 0) throw new Error(`${program} failed: ${output}`);
  const seconds = (performance.now() - startMs) / 1000;
  return {
    seconds,
    output,
    text: `${seconds.toFixed(2)} s, ${(cpuUs / 1e6).toFixed(2)} s of CPU, ${Math.round(ownBytes / 1e6)} MB`,
  };
}
