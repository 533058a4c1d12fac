/**
 * `npm run bench -- counters [--seconds 5] [--rounds 3]`: 50 callers count on one key, from three processes that each
 * embed a server on one PostgreSQL. The methods alternate, and the table has the medians of the rounds.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { numberOption, PostgresProcess, parseOptions } from "@etcd-ts/test";
import { runCommand } from "../measuring/command.ts";
import { brief, markdownTable } from "../measuring/comparison.ts";
import { inTurn } from "../measuring/in-turn.ts";
import { median } from "../measuring/median.ts";
import type { CountingMethod, CountingRound } from "./counting-instance.ts";

const methods: readonly CountingMethod[] = ["increment", "rateLimit", "update", "SQL upsert", "put"];

/** Runs the command and returns its exit code. */
export function main(args: readonly string[]): Promise<number> {
  return runCommand(async () => {
    const options = parseOptions(args, ["seconds", "rounds"]);
    const seconds = numberOption(options, "seconds", 5);
    const postgres = await PostgresProcess.start();
    const instances: ChildProcess[] = [];
    try {
      await postgres.query("CREATE TABLE counters (name text PRIMARY KEY, count bigint)");
      const script = fileURLToPath(new URL("counting-instance.js", import.meta.url));
      for (const callers of ["17", "17", "16"]) {
        instances.push(fork(script, [postgres.url(), callers]).once("exit", (code) => code && process.exit(code)));
        await once(instances.at(-1)!, "message");
      }

      const rounds = new Map(methods.map((method) => [method, [] as number[][]]));
      for (const method of methods) await measure(instances, { method, seconds });
      for (let round = 0; round < numberOption(options, "rounds", 3); round++)
        for (const method of inTurn(methods, round))
          rounds.get(method)!.push(await measure(instances, { method, seconds }));

      const rows = [...rounds].map(([method, all]) => [
        method,
        ...all[0]!.map((_, at) => brief(median(all.map((figures) => figures[at]!))!)),
      ]);
      console.log(markdownTable(["method", "per second", "p50, ms", "p99, ms", "slowest, ms"], rows));
    } finally {
      for (const instance of instances) instance.kill("SIGKILL");
      await postgres.stop();
    }
  });
}

async function measure(instances: readonly ChildProcess[], round: CountingRound): Promise<number[]> {
  const startMs = performance.now();
  const reports = instances.map(async (instance) => {
    instance.send(round);
    const [latenciesMs] = await once(instance, "message");
    return latenciesMs as number[];
  });

  const all = (await Promise.all(reports)).flat().sort((left, right) => left - right);
  const percentiles = [0.5, 0.99, 1].map((share) => all[Math.ceil(share * all.length) - 1]!);
  return [(1000 * all.length) / (performance.now() - startMs), ...percentiles];
}
