/**
 * `npm run bench -- store`: fills a cluster with a large store and measures its maintenance. See README.md in this
 * folder.
 */
import { tmpdir } from "node:os";
import { numberOption, parseOptions, textOption } from "@etcd-ts/test";
import { startLargeStore } from "./large-store.ts";
import { printHeading } from "./observer.ts";
import { operations, valuesOf } from "./operations.ts";

/** Runs the benchmark, by default on `ourBinary`, and removes its data. */
export async function main(args: readonly string[], ourBinary: string): Promise<void> {
  const options = parseOptions(args, [
    "keys",
    "versions",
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

  // `process.exit` runs the handlers that kill the members and remove their files; a signal's default action would skip
  // them.
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
  const data = {
    keys,
    versions: numberOption(options, "versions", 1),
    batch: numberOption(options, "batch", 1),
    valueOf: valuesOf(kind),
  };
  console.log(`${binary}: ${members} member(s), ${keys} keys of ${kind === "pods" ? kind : `${kind} random bytes`}`);

  const store = await startLargeStore(members, { binary, parentDir: textOption(options, "dir", tmpdir()) });
  const run = { binary, store, data, isCold: options["cold"] !== undefined, isLive };
  try {
    printHeading();
    for (const [name, operation] of Object.entries(operations)) if (wanted.includes(name)) await operation(run);
  } catch (error) {
    console.error(store.cluster.logs);
    throw error;
  } finally {
    store.client.close();
    await store.cluster.stop();
  }
}
