/**
 * `npm run bench -- data [--keys 1000000] [--go-etcdctl BINARY] [--exec BINARY]`: measures the duration and peak memory
 * of `import`, `export`, `diff` and `ls`, with a tenth of the keys and with all of them. It also measures the copy rate
 * of Go's `make-mirror` between two servers of the same kind.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { EtcdClient, services } from "@etcd-ts/client";
import {
  bin,
  eventually,
  numberOption,
  Program,
  parseOptions,
  runProgram,
  ServerProcess,
  textOption,
} from "@etcd-ts/test";

const valueBytes = 256;
const folderCount = 10;
/**
 * Maximum time for which the rate of `make-mirror` is sampled. It writes one key at a time, so a full copy would take
 * too long.
 */
const mirrorSampleMs = 15_000;
const targets = { megabytesMax: 256, growthMax: 13, speedupMin: 5, lsSecondsMax: 1 };
const reportPeakMemory = 'data:text/javascript,process.on("exit",()=>console.error(process.resourceUsage().maxRSS))';

type Costs = Record<"import" | "export" | "diff" | "ls", { readonly seconds: number; readonly megabytes: number }>;

/** Runs the benchmark and prints its figures. Returns exit code 1 if a figure misses its target. */
export async function main(args: readonly string[], ownBinary: string): Promise<number> {
  const options = parseOptions(args, ["keys", "go-etcdctl", "exec"]);
  const keyCount = numberOption(options, "keys", 1_000_000);
  const binary = textOption(options, "exec", ownBinary);
  const goEtcdctl = textOption(options, "go-etcdctl", "etcdctl");

  const small = await withServer(binary, (endpoint) => measureCommands(endpoint, Math.ceil(keyCount / 10)));
  const { large, mirrorRate } = await withServer(binary, async (from) => ({
    large: await measureCommands(from, keyCount),
    mirrorRate: await withServer(binary, (to) => measureMirror(goEtcdctl, { from, to, keyCount })),
  }));

  const importRate = keyCount / large.import.seconds;
  const speedup = importRate / mirrorRate;
  console.log(
    `import ${Math.round(importRate)} keys/s, make-mirror ${Math.round(mirrorRate)} keys/s: ` +
      `${speedup.toFixed(1)} times`,
  );

  const misses: string[] = [];
  for (const name of ["import", "export", "diff"] as const) {
    if (large[name].megabytes > targets.megabytesMax) misses.push(`the memory of ${name}`);
    if (large[name].seconds > targets.growthMax * small[name].seconds) misses.push(`the scaling of ${name}`);
  }
  if (speedup < targets.speedupMin) misses.push("the rate of import");
  if (large.ls.seconds > targets.lsSecondsMax) misses.push("the time of ls");

  console.log(misses.length === 0 ? "all targets are met" : `missed: ${misses.join(", ")}`);
  return misses.length === 0 ? 0 : 1;
}

async function withServer<Result>(binary: string, use: (endpoint: string) => Promise<Result>): Promise<Result> {
  const server = await ServerProcess.start({ binary });
  return use(server.endpoint).finally(() => server.stop());
}

async function measureCommands(endpoint: string, keyCount: number): Promise<Costs> {
  const dir = mkdtempSync(join(tmpdir(), "etcd-data-tools-"));
  const measure = async (args: readonly string[], expected: string) => {
    const command = ["--import", reportPeakMemory, bin("etcdctl"), "--endpoints", endpoint, ...args];
    const startMs = performance.now();
    const { code, stdout, stderr } = await runProgram(process.execPath, command, { cwd: dir, timeout: 600_000 });
    const cost = { seconds: (performance.now() - startMs) / 1_000, megabytes: (Number(stderr) * 1024) / 1e6 };

    assert.ok(code === 0 && stdout.includes(expected) && cost.megabytes > 0, `${args[0]} failed: ${stderr}${stdout}`);
    console.log(`${keyCount} keys, ${args[0]}: ${cost.seconds.toFixed(2)} s, ${Math.round(cost.megabytes)} MB`);
    return cost;
  };

  try {
    await writeFile(join(dir, "in.jsonl"), generateExport(keyCount));
    return {
      import: await measure(["import", "in.jsonl"], `: ${keyCount} created`),
      export: await measure(["export", "-o", "out.jsonl"], `Exported ${keyCount} keys`),
      diff: await measure(["diff", "out.jsonl"], ""),
      ls: await measure(["ls", "/data/"], `/data/${folderCount - 1}/`),
    };
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

function* generateExport(keyCount: number): Generator<string> {
  let piece = '{"etcd_export":1,"prefix":"","revision":0}\n';
  for (let i = 0; i < keyCount; i++) {
    const key = `/data/${Math.floor((i * folderCount) / keyCount)}/${String(i).padStart(10, "0")}`;
    piece += `${JSON.stringify({ key, value: key.padEnd(valueBytes, "v") })}\n`;
    if (i % 1_000 !== 0) continue;
    yield piece;
    piece = "";
  }
  yield `${piece}{"etcd_export_end":true,"keys":${keyCount}}\n`;
}

/** Runs `make-mirror`, and returns the number of keys that it copies per second, timed from the first copied key. */
async function measureMirror(
  goEtcdctl: string,
  { from, to, keyCount }: { from: string; to: string; keyCount: number },
): Promise<number> {
  const mirror = new Program([goEtcdctl, "--endpoints", from, "make-mirror", to]);
  const client = new EtcdClient({ endpoints: to });
  const copiedCount = async () => {
    assert.ok(mirror.alive, `make-mirror has exited: ${mirror.output}`);
    return (await client.call(services.KV.Range, { key: Uint8Array.of(0) })).header!.revision - 1;
  };

  try {
    const first = await eventually("make-mirror has started", async () => (await copiedCount()) || undefined);
    const startMs = performance.now();
    let last = first;
    while (last < keyCount && performance.now() - startMs < mirrorSampleMs) {
      await sleep(100);
      last = await copiedCount();
    }
    return (1_000 * (last - first)) / (performance.now() - startMs);
  } finally {
    client.close();
    await mirror.kill();
  }
}
