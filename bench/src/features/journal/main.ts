/**
 * `npm run bench -- journal`: the speed, scaling and table sizes of the PostgreSQL journal. See README.md in this
 * folder.
 */
import { numberOption, parseOptions, textOption } from "@etcd-ts/test";
import { addServers } from "./add-servers.ts";
import { compare, comparedNames } from "./compare.ts";
import type { Settings } from "./settings.ts";
import { checkpointLargeStore, churnTables } from "./sizes.ts";

const parts = { servers: addServers, churn: churnTables, large: checkpointLargeStore };

/** Runs the command and returns its exit code. `ours` is the default of `--exec`. */
export async function main(args: readonly string[], ours: string): Promise<number> {
  // `process.exit` runs the handlers that kill the servers; a signal's default action would skip them.
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
  try {
    const settings = settingsOf(args, ours);
    await compare(settings);
    for (const [name, run] of Object.entries(parts)) if (settings.wants(name)) await run(settings);
    return 0;
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    return 1;
  }
}

function settingsOf(args: readonly string[], ours: string): Settings {
  const options = parseOptions(args, ["kine", "exec", "only", "seconds", "rounds", "megabytes"]);
  const missing = Object.keys(options).find((name) => options[name] === true || options[name] === "0");
  if (missing !== undefined) throw new Error(`--${missing} needs a value other than 0`);
  const kine = textOption(options, "kine", "") || undefined;
  const known = ["compare", ...comparedNames, ...Object.keys(parts)];
  const only = textOption(options, "only", ["compare", ...Object.keys(parts)].join()).split(",");
  const unknown = only.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`unknown name "${unknown}" in --only; choose from ${known.join(",")}`);
  const chosen = only.flatMap((name) => (name === "compare" ? comparedNames : name));
  if (kine === undefined && chosen.some((name) => name.startsWith("kine")))
    console.log("left out: kine; name its program with --kine PATH");
  return {
    ours: textOption(options, "exec", ours),
    kine,
    seconds: numberOption(options, "seconds", 4),
    rounds: numberOption(options, "rounds", 3),
    megabytes: numberOption(options, "megabytes", 500),
    wants: (name) => chosen.includes(name),
  };
}
