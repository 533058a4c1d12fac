/** The command line of `npm run suite -- sim`, for all models. */
import { parseArgs } from "node:util";
import { type SourceBug, sourceBugNamed } from "../deliberate-bugs/source-bugs.ts";
import { models, type SeedOptions } from "../models/models.ts";

/** A request to run the seeds of one model. */
export interface SeedsCommand extends SeedOptions {
  readonly kind: "seeds";
  /** The model's key in `models`. */
  readonly model: string;
  readonly seeds: number;
  readonly threads: number | undefined;
  /** Whether to continue after a failure. */
  readonly goesOn: boolean;
  readonly bug: SourceBug | undefined;
  readonly coverage: string | undefined;
}

/** A parsed command line of the simulator. */
export type Command =
  | SeedsCommand
  | { readonly kind: "help" }
  | { readonly kind: "production"; readonly depth: number }
  | { readonly kind: "spin"; readonly isQuick: boolean };

const options: Readonly<Record<string, { readonly value?: string; readonly help: string }>> = {
  seed: { value: "N", help: "The first seed (default 1). A single seed also prints its log." },
  seeds: { value: "COUNT", help: "The number of seeds (default 1)." },
  seconds: { value: "S", help: "The simulated time with faults, if the model takes it." },
  hosts: { value: "M", help: "The number of hosts, if the model takes it. With 0, the seed decides." },
  threads: { value: "COUNT", help: "The number of threads (default: one per CPU)." },
  all: { help: "Continue after a failure, and do not minimize it." },
  bug: { value: "NAME", help: "Plant a deliberate bug, such as unsynced-vote." },
  coverage: { value: "FILE", help: "Add the executed code to FILE, and list what no run has reached." },
  "witness-model": { help: "Check the formal models of the witness with Spin, in place of a simulation." },
  production: { help: "Check the production record against every sequence of six events, in place of a simulation." },
  quick: { help: "With --witness-model or --production, run only the short searches." },
  help: { help: "Print this text." },
};

const selectors = [...new Set(Object.keys(models).flatMap((key) => key.match(/\w[\w-]*/g) ?? []))].sort();

/** Parses the arguments. Throws for an unknown option, model or bug, and for an option that would have no effect. */
export function parseCommand(args: readonly string[]): Command {
  const typeOf = (name: string) => (options[name]?.value === undefined ? "boolean" : "string");
  const known = [...Object.keys(options), ...selectors].map((name) => [name, { type: typeOf(name) }] as const);
  const { values } = parseArgs({ args: [...args], options: Object.fromEntries(known) });
  const refuse = (names: readonly string[]) => {
    const given = names.find((name) => name in values);
    if (given !== undefined) throw new Error(`--${given} has no effect on this model`);
  };

  if ("help" in values) return { kind: "help" };
  if ("production" in values) {
    refuse(Object.keys(values).filter((name) => name !== "production" && name !== "quick"));
    return { kind: "production", depth: "quick" in values ? 4 : 6 };
  }
  if ("witness-model" in values) {
    refuse(Object.keys(values).filter((name) => name !== "witness-model" && name !== "quick"));
    return { kind: "spin", isQuick: "quick" in values };
  }

  const model = selectors.flatMap((name) => (name in values ? `--${name}` : [])).join(" ");
  const row = models[model];
  if (row === undefined) throw new Error(`no model combines ${model}`);
  refuse(["quick", ...(["seconds", "hosts"] as const).filter((name) => !row.takes?.includes(name))]);

  const number = (name: string, least: number) => {
    const text = values[name];
    if (text === undefined) return undefined;
    if (/^\d+$/.test(String(text)) && Number(text) >= least) return Number(text);
    throw new Error(`--${name} needs a whole number of at least ${least}, not "${text}"`);
  };
  const { bug, coverage } = values;
  return {
    kind: "seeds",
    model,
    seed: number("seed", 0) ?? 1,
    seeds: number("seeds", 1) ?? 1,
    seconds: number("seconds", 1),
    hosts: number("hosts", 0),
    threads: number("threads", 1),
    goesOn: "all" in values,
    bug: typeof bug === "string" ? sourceBugNamed(bug) : undefined,
    coverage: typeof coverage === "string" ? coverage : undefined,
  };
}

/** Returns the command line that repeats one seed of a command. */
export function commandLineOf({ model, seed, seconds, hosts, bug }: SeedsCommand): string {
  const given = Object.entries({ seed, seconds, hosts, bug: bug?.name }).filter(([, value]) => value !== undefined);
  return [`npm run suite -- sim ${model}`.trim(), ...given.map(([name, value]) => `--${name} ${value}`)].join(" ");
}

/** Returns the text of `--help`, with all options and models. */
export function usage(): string {
  const lines = ["Usage: npm run suite -- sim [MODEL] [OPTIONS]", "", "Options:"];
  for (const [name, { value = "", help }] of Object.entries(options))
    lines.push(`  --${name} ${value}`.padEnd(20) + help);

  lines.push("", "Models:");
  for (const [key, { topology, load, faults, checks }] of Object.entries(models))
    lines.push(
      `  ${key || "(default)"}: ${topology}`,
      `    load: ${load}`,
      `    faults: ${faults}`,
      `    checks: ${checks}`,
    );
  return lines.join("\n");
}
