/**
 * `npm run bench`: runs etcd-ts and the real etcd alternately under the same loads, on fresh directories. The ratio of
 * two figures taken a minute apart is more reliable than either figure. See bench/README.md.
 */
import { spawnSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import type { ProcessCluster } from "@etcd-ts/test";
import { bigStoreLoads, type Load, loads } from "../generator/loads.ts";
import { addResidents } from "../generator/resident-clients.ts";
import { positive, runCommand } from "../measuring/command.ts";
import { inTurn } from "../measuring/in-turn.ts";
import { type Measurement, measure } from "../measuring/measurement.ts";
import { countsHead, countsLines } from "../measuring/member-counts.ts";
import {
  type Binaries,
  type Effort,
  type Side,
  sides,
  startCluster,
  startServer,
  targetOf,
} from "../measuring/servers.ts";
import { measureBigStore } from "./big-store.ts";
import { coldStarts, measureColdStart } from "./cold-start.ts";
import { type Row, rowOf, tableFoot, tableHead, tableLine } from "./report.ts";

/** The number and length of the rounds without `--quick`. */
export const fullEffort = {
  rounds: 5,
  seconds: 2,
  warmUpSeconds: 1,
  unmeasuredSeconds: 5,
  bigStoreKeys: 1_000_000,
  starts: 7,
};
const quickEffort = {
  rounds: 2,
  seconds: 0.5,
  warmUpSeconds: 0.2,
  unmeasuredSeconds: 0.5,
  bigStoreKeys: 50_000,
  starts: 1,
};

/** The servers to measure, and for how long. */
export interface Measuring {
  readonly binaries: Binaries;
  readonly effort: Effort;
  /** Receives the table lines with each member's work per operation. Undefined without `--counts`. */
  readonly onCounts?: ((lines: readonly string[]) => void) | undefined;
}

type Rounds = Record<Side, Measurement[]>;

/** Measures one load on fresh clusters of both servers. */
export async function measureLoad(load: Load, measuring: Measuring): Promise<Row> {
  const rounds = await (load.isCold === true ? measureCold : measureWarm)(load, measuring);
  for (const side of sides) {
    const counted = rounds[side].at(-1)?.counted;
    if (counted === undefined) continue;
    rounds[side].pop();
    measuring.onCounts?.(countsLines(`${load.name} ${side}`, counted));
  }
  return rowOf(load.name, rounds);
}

/**
 * Returns one boolean per round: whether the round reads the members' counters. If counters were requested, only an
 * extra last round reads them, because reading them delays requests.
 */
function roundsOf({ effort, onCounts }: Measuring): boolean[] {
  const timed = new Array<boolean>(effort.rounds).fill(false);
  return onCounts === undefined ? timed : [...timed, true];
}

/** Warms up both servers, then measures them alternately. */
async function measureWarm(load: Load, measuring: Measuring): Promise<Rounds> {
  const { binaries, effort } = measuring;
  const servers: Partial<Record<Side, ProcessCluster>> = {};
  const rounds: Rounds = { ours: [], etcd: [] };
  try {
    const start = async (side: Side): Promise<void> => {
      const binary = binaries[side];
      if (binary === undefined) return;
      servers[side] = await startCluster(binary, load);
      await addResidents(targetOf(servers[side]).endpoints, load);
    };
    await Promise.all(sides.map(start));
    for (const side of sides) {
      const fill = load.filled === true;
      // Warm up at full speed: at a low request rate, JIT compilation would take minutes.
      const unmeasured = { ...load, perSecond: undefined };
      const seconds = effort.unmeasuredSeconds * (load.unmeasuredTimes ?? 1);
      if (servers[side] !== undefined)
        await measure(targetOf(servers[side]), { ...effort, load: unmeasured, fill, seconds });
    }
    for (const [round, counts] of roundsOf(measuring).entries()) {
      for (const side of inTurn(sides, round)) {
        if (servers[side] === undefined) continue;
        rounds[side].push(await measure(targetOf(servers[side]), { ...effort, load, fill: false, counts }));
      }
    }
  } finally {
    await Promise.all(Object.values(servers).map((server) => server.stop()));
  }
  return rounds;
}

/** Measures servers without a warm-up, on a fresh cluster for each round. */
async function measureCold(load: Load, measuring: Measuring): Promise<Rounds> {
  const { binaries, effort } = measuring;
  const rounds: Rounds = { ours: [], etcd: [] };
  for (const [round, counts] of roundsOf(measuring).entries()) {
    for (const side of inTurn(sides, round)) {
      const binary = binaries[side];
      if (binary === undefined) continue;
      const servers = await startCluster(binary, load);
      try {
        await addResidents(targetOf(servers).endpoints, load);
        rounds[side].push(await measure(targetOf(servers), { ...effort, load, fill: false, counts, warmUpSeconds: 0 }));
      } finally {
        await servers.stop();
      }
    }
  }
  return rounds;
}

interface Settings {
  readonly effort: Effort;
  readonly isQuick: boolean;
  /** Whether to also report each member's work per operation. */
  readonly counts: boolean;
  readonly json: string | undefined;
  readonly only: readonly string[];
  readonly binaries: Binaries;
}

/** Runs the benchmark with a command line's arguments and returns the exit code. */
export function main(args: string[], ourBinary: string): Promise<number> {
  return runCommand(() => compare(readSettings(args, ourBinary)));
}

/** Measures and prints the selected loads. Throws at the end if any failed. */
async function compare(settings: Settings): Promise<void> {
  const { effort, binaries } = settings;
  for (const side of sides) console.log(`${side}: ${binaries[side] ?? "missing, left out"}`);
  console.log(`${effort.rounds} rounds of ${effort.seconds} s each, in alternation\n\n${tableHead}`);
  const rows: Row[] = [];
  const counted: string[] = [];
  const onCounts = settings.counts ? (lines: readonly string[]) => void counted.push(...lines) : undefined;
  let failures = 0;
  const isWanted = selectionOf(settings.only);
  const report = (row: Row): void => {
    rows.push(row);
    console.log(tableLine(row));
  };
  const attempt = async (name: string, run: () => Promise<void>): Promise<void> => {
    await run().catch((error) => {
      failures++;
      console.log(`| ${name} | failed: ${String(error)} |`);
    });
  };
  for (const load of loads) {
    if (isWanted(load.name))
      await attempt(load.name, async () => report(await measureLoad(load, { binaries, effort, onCounts })));
  }
  for (const name of Object.keys(coldStarts) as (keyof typeof coldStarts)[]) {
    if (isWanted(name)) await attempt(name, async () => report(await measureColdStart(name, { binaries, effort })));
  }
  if (Object.values(bigStoreLoads).some(({ name }) => isWanted(name))) {
    await attempt("big store", async () => {
      for (const row of await measureBigStore({ binaries, effort })) if (isWanted(row.load)) report(row);
    });
  }
  console.log(tableFoot);
  if (counted.length > 0) console.log(`\nfor each operation:\n\n${[countsHead, ...counted].join("\n")}`);
  if (!settings.isQuick && settings.only.length === 0) await checkPerf(binaries);
  if (settings.json !== undefined) writeFileSync(settings.json, `${JSON.stringify(rows, undefined, 2)}\n`);
  if (failures > 0) throw new Error(`${failures} of the loads failed`);
}

/**
 * Returns a filter for load names. A full name, such as `put-1`, selects only that load. Any other word matches as a
 * substring.
 */
function selectionOf(only: readonly string[]): (name: string) => boolean {
  const known = new Set([
    ...Object.keys(coldStarts),
    ...[...loads, ...Object.values(bigStoreLoads)].map(({ name }) => name),
  ]);
  const matches = (name: string, word: string): boolean => (known.has(word) ? name === word : name.includes(word));
  return (name) => only.length === 0 || only.some((word) => matches(name, word));
}

/** Parses the command line. Throws for an unknown option or an invalid number. */
function readSettings(args: string[], ourBinary: string): Settings {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      quick: { type: "boolean", default: false },
      counts: { type: "boolean", default: false },
      only: { type: "boolean", default: false },
      rounds: { type: "string" },
      seconds: { type: "string" },
      keys: { type: "string" },
      json: { type: "string" },
      client: { type: "string", default: "wire" },
      exec: { type: "string", default: ourBinary },
      etcd: { type: "string", default: "etcd" },
    },
  });
  if (values.only !== positionals.length > 0) throw new Error("name the loads after --only");

  const base = values.quick ? quickEffort : fullEffort;
  const effort: Effort = {
    ...base,
    rounds: positive("--rounds", values.rounds ?? String(base.rounds)),
    seconds: positive("--seconds", values.seconds ?? String(base.seconds)),
    bigStoreKeys: positive("--keys", values.keys ?? String(base.bigStoreKeys)),
    client: values.client,
  };

  const binaries: Binaries = {};
  if (existsSync(values.exec) || isOnPath(values.exec)) binaries.ours = values.exec;
  if (isOnPath(values.etcd)) binaries.etcd = values.etcd;
  return { effort, isQuick: values.quick, counts: values.counts, json: values.json, only: positionals, binaries };
}

function isOnPath(program: string): boolean {
  return spawnSync(program, ["--version"], { stdio: "ignore" }).status === 0;
}

/** Runs `etcdctl check perf`, if etcdctl is installed, against each server, and prints its PASS and FAIL lines. */
async function checkPerf(binaries: Binaries): Promise<void> {
  if (!isOnPath("etcdctl")) return;
  for (const side of sides) {
    const binary = binaries[side];
    if (binary === undefined) continue;
    const server = await startServer(binary);
    const check = ["--endpoints", server.endpoint, "check", "perf", "--load", "l"];
    const { stdout } = spawnSync("etcdctl", check, { encoding: "utf8", env: { ...process.env, ETCDCTL_API: "3" } });
    console.log(
      `\netcdctl check perf --load l, ${side}:\n${stdout
        .split("\n")
        .filter((line) => /PASS|FAIL/.test(line))
        .join("\n")}`,
    );
    await server.stop();
  }
}
