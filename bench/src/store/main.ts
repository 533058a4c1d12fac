/** `npm run bench -- store`: fills one server with a large store and measures its maintenance. See README.md in this folder. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { numberOption, parseOptions, textOption } from "@etcd-ts/test";
import { LargeCluster } from "./large-cluster.ts";
import { printHeading } from "./observer.ts";
import { operations, valuesOf } from "./operations.ts";

/** Runs the benchmark, by default on `ourBinary`, and removes its data. */
export async function main(args: readonly string[], ourBinary: string): Promise<void> {
  const options = parseOptions(args, [
    "keys",
    "value-bytes",
    "pods",
    "batch",
    "cold",
    "live",
    "members",
    "exec",
    "dir",
    "only",
  ]);
  const wanted = ["fill", ...textOption(options, "only", Object.keys(operations).join()).split(",")];
  const unknown = wanted.find((name) => !(name in operations));
  if (unknown !== undefined) throw new Error(`unknown operation ${unknown}; known: ${Object.keys(operations).join()}`);
  if (wanted.includes("restore")) wanted.push("save");
  const keys = numberOption(options, "keys", 500_000);
  const kind = options["pods"] === undefined ? numberOption(options, "value-bytes", 4096) : "pods";
  const binary = textOption(options, "exec", ourBinary);
  const members = numberOption(options, "members", 1);
  const isLive = options["live"] !== undefined;
  if (isLive && members < 3 && wanted.includes("restart")) throw new Error("a restart with --live needs --members 3");
  const root = mkdtempSync(join(textOption(options, "dir", tmpdir()), "etcd-bench-store-"));
  process.on("exit", () => rmSync(root, { recursive: true, force: true, maxRetries: 5 }));
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
  const cluster = new LargeCluster({ binary, root, members });
  const data = { keys, batch: numberOption(options, "batch", 1), valueOf: valuesOf(kind) };
  const run = { binary, root, members, cluster, data, isCold: options["cold"] !== undefined, isLive };
  console.log(`${binary}: ${members} member(s), ${keys} keys of ${kind === "pods" ? kind : `${kind} random bytes`}`);
  try {
    await cluster.start();
    printHeading();
    for (const [name, operation] of Object.entries(operations)) if (wanted.includes(name)) await operation(run);
  } catch (error) {
    for (const member of cluster.members) console.error(member.output.slice(-2000));
    throw error;
  } finally {
    await cluster.stop();
  }
}
