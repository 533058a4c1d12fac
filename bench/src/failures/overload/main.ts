/** The command line of the overload benchmarks. README.md in this folder lists them, and their options. */
import { numberOption, type Options, parseOptions, textOption } from "@etcd-ts/test";
import { runChurn } from "./churn.ts";
import { runContainer } from "./container.ts";
import { runFullStore } from "./full-store.ts";
import { runHistory } from "./history.ts";
import { MemoryCap } from "./memory-cap.ts";
import { runNoisy } from "./noisy.ts";

const mebibyte = 1024 * 1024;
const noisyOptions = ["etcd", "only", "megabytes", "value-bytes", "seconds", "connections", "watches", "limit-mib"];
const historyOptions = ["only", "quota-mib", "limit-mib", "value-bytes", "key-bytes", "times", "rates"];
const fullOptions = ["etcd", "only", "quota-mib", "value-bytes"];
const containerOptions = ["exec", "limit-mib", "keys", "value-bytes", "watchers", "bursts"];

/** Runs a benchmark, and resolves with the exit code: 1 if a run of etcd-ts missed a target or was not possible. */
export async function main([name, ...args]: readonly string[], binary: string): Promise<number> {
  if (name === "noisy") return (await noisy(parseOptions(args, noisyOptions), binary)) ? 0 : 1;
  if (name === "container") return (await container(parseOptions(args, containerOptions), binary)) ? 0 : 1;
  if (name === "history") return (await history(parseOptions(args, historyOptions), binary)) ? 0 : 1;
  if (name === "full") return (await full(parseOptions(args, fullOptions), binary)) ? 0 : 1;
  if (name !== "churn") throw new Error(`unknown benchmark ${name}; expected noisy, churn, container, history or full`);
  const options = parseOptions(args, ["exec", "quota-mib", "times"]);
  const isMet = await runChurn({
    binary: textOption(options, "exec", binary),
    quotaBytes: numberOption(options, "quota-mib", 16) * mebibyte,
    times: numberOption(options, "times", 20),
  });
  console.log(isMet ? "  targets met" : "  TARGETS MISSED");
  return isMet ? 0 : 1;
}

async function noisy(options: Options, binary: string): Promise<boolean> {
  const limitMib = numberOption(options, "limit-mib", 512);
  const load = {
    dataBytes: numberOption(options, "megabytes", 200) * 1e6,
    valueBytes: numberOption(options, "value-bytes", 10_000),
    seconds: numberOption(options, "seconds", 16),
    listConnections: numberOption(options, "connections", 50),
    watchConnections: 12,
    watchesPerConnection: Math.ceil(numberOption(options, "watches", 1200) / 12),
  };
  const runs = [
    { name: "ours", binary, flags: [], capBytes: undefined },
    { name: "limited", binary, flags: ["--memory-limit", `${limitMib}MiB`], capBytes: limitMib * mebibyte },
    // Without a cap, Go etcd would use all the memory of the machine.
    { name: "etcd", binary: textOption(options, "etcd", ""), flags: [], capBytes: 4096 * mebibyte },
  ];
  const wanted = textOption(options, "only", "ours,limited,etcd").split(",");
  let isOk = true;
  for (const run of runs.filter((one) => wanted.includes(one.name) && one.binary !== "")) {
    const cap = run.capBytes === undefined ? "" : `, each member capped at ${run.capBytes / mebibyte} MiB`;
    console.log(`${run.name}${cap}`);
    const refusal = run.capBytes === undefined ? undefined : refusalOfCap(run.capBytes);
    const isMet = refusal === undefined && (await runNoisy({ ...load, ...run }));
    console.log(`  ${refusal ?? (isMet ? "targets met" : "TARGETS MISSED")}`);
    isOk &&= isMet || run.name === "etcd";
  }
  return isOk;
}

async function container(options: Options, binary: string): Promise<boolean> {
  const run = {
    binary: textOption(options, "exec", binary),
    capBytes: numberOption(options, "limit-mib", 256) * mebibyte,
    keys: numberOption(options, "keys", 420),
    valueBytes: numberOption(options, "value-bytes", 100_000),
    watchers: numberOption(options, "watchers", 4),
    bursts: numberOption(options, "bursts", 5),
  };
  const refusal = refusalOfCap(run.capBytes);
  const isMet = refusal === undefined && (await runContainer(run));
  console.log(`  ${refusal ?? (isMet ? "targets met" : "TARGETS MISSED")}`);
  return isMet;
}

async function history(options: Options, binary: string): Promise<boolean> {
  const quotaBytes = numberOption(options, "quota-mib", 16) * mebibyte;
  const memoryBytes = numberOption(options, "limit-mib", 256) * mebibyte;
  const load = { binary, totalBytes: numberOption(options, "times", 20) * quotaBytes };
  const valueBytes = numberOption(options, "value-bytes", 4096);
  const keyBytes = numberOption(options, "key-bytes", 512);
  const runs = [
    { name: "quota", resource: "store", limitBytes: quotaBytes, itemBytes: valueBytes, usesJournal: false },
    { name: "journal", resource: "store", limitBytes: quotaBytes, itemBytes: valueBytes, usesJournal: true },
    { name: "memory", resource: "memory", limitBytes: memoryBytes, itemBytes: keyBytes, usesJournal: false },
  ] as const;

  const wanted = textOption(options, "only", "quota,journal,memory").split(",");
  let isOk = true;
  for (const run of runs.filter(({ name }) => wanted.includes(name)))
    for (const rate of textOption(options, "rates", "8").split(",")) {
      console.log(`${run.name}, up to ${rate} MiB/s`);
      const isMet = await runHistory({ ...load, ...run, bytesPerSecond: Number(rate) * mebibyte });
      console.log(isMet ? "  targets met" : "  TARGETS MISSED");
      isOk &&= isMet;
    }
  return isOk;
}

async function full(options: Options, ours: string): Promise<boolean> {
  const quotaBytes = numberOption(options, "quota-mib", 2048) * mebibyte;
  const valueBytes = numberOption(options, "value-bytes", 256);
  const wanted = textOption(options, "only", "ours,etcd").split(",");

  let isOk = true;
  for (const [name, binary] of Object.entries({ ours, etcd: textOption(options, "etcd", "") })) {
    if (binary === "" || !wanted.includes(name)) continue;
    console.log(name);
    const isMet = await runFullStore({ binary, quotaBytes, valueBytes });
    isOk &&= isMet || name === "etcd";
  }
  return isOk;
}

function refusalOfCap(bytes: number): string | undefined {
  try {
    new MemoryCap(bytes).remove();
    return undefined;
  } catch (error) {
    return `not run: cannot create a cgroup: ${String(error)}`;
  }
}
