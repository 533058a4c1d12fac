/** Turns a suite and its command line into the list of checks to run. A plan is never empty. */
import { parseArgs } from "node:util";
import type { Check, OptionDefaults, OptionValues, Suite, SuiteContext } from "./suite.ts";

/** A check to run, and the parts of it that `--only` selected. No parts means the whole check. */
export interface Selected {
  readonly check: Check;
  readonly parts: readonly string[];
}

/** The checks that a command line selects, and how to run them. */
export interface SuitePlan {
  readonly selected: readonly Selected[];
  readonly concurrency: number;
  /** Whether to list the checks instead of running them (`--list`). */
  readonly isListing: boolean;
}

/**
 * Returns the plan for a command line. Throws on an unknown option, a bad value, and a selection that matches nothing.
 */
export async function planSuite<Defaults extends OptionDefaults>(
  suite: Suite<Defaults>,
  { args, fixture }: { args: readonly string[]; fixture: SuiteContext["fixture"] },
): Promise<SuitePlan> {
  const defaults = defaultsOf(suite);
  const { values, positionals } = parseCommandLine(args, defaults);
  const { only, sample, list, jobs } = { ...defaults, ...values };
  if (positionals.length > 0 && !suite.allowPositionals) throw new Error(`unexpected argument "${positionals[0]}"`);
  if (jobs === 0) throw new Error("--jobs must be at least 1");

  const options = { ...suite.options, ...values } as OptionValues<Defaults>;
  const checks = await suite.checks({ options, positionals, isSample: sample, fixture });
  const repeated = checks.find(({ name }, index) => checks.findIndex((other) => other.name === name) !== index);
  if (repeated !== undefined) throw new Error(`two checks are named "${repeated.name}"`);

  const selected = only === "" ? selectDefault(checks, sample) : selectNamed(checks, only);
  if (selected.length === 0) throw new Error("these options select no check");
  return { selected, concurrency: jobs, isListing: list };
}

/** Returns the text of `--help`: the suite's command line, and its options with their defaults. */
export function usageOf<Defaults extends OptionDefaults>(suite: Suite<Defaults>): string {
  const options = Object.entries(defaultsOf(suite)).map(([name, preset]) => {
    if (typeof preset === "boolean") return `  --${name}`;
    return `  --${name} ${typeof preset === "number" ? "N" : "TEXT"}${preset === "" ? "" : ` (default: ${preset})`}`;
  });

  const synopsis = ["npm run suite --", suite.name, suite.usage, "[OPTIONS]"].filter(Boolean).join(" ");
  return [`usage: ${synopsis}`, ...options, "See test/README.md."].join("\n");
}

function defaultsOf<Defaults extends OptionDefaults>(suite: Suite<Defaults>) {
  return { only: "", sample: false, list: false, jobs: suite.concurrency ?? 1, ...suite.options };
}

/** Returns the options that the command line sets, each with the type of its default. */
function parseCommandLine(args: readonly string[], defaults: OptionDefaults) {
  const names = Object.keys(defaults);
  const unknown = args.find((arg) => arg.startsWith("-") && !names.includes(arg.replace(/^--|=.*$/gs, "")));
  if (unknown !== undefined) throw new Error(`unknown option ${unknown}; the options are --${names.join(", --")}`);

  const typeOf = (name: string) => (typeof defaults[name] === "boolean" ? "boolean" : "string");
  const options = Object.fromEntries(names.map((name) => [name, { type: typeOf(name) }] as const));
  const { tokens, positionals } = parseArgs({ args: [...args], options, allowPositionals: true, tokens: true });

  const values: Record<string, boolean | number | string> = {};
  for (const { name, value } of tokens.filter((token) => token.kind === "option")) {
    if (Object.hasOwn(values, name)) throw new Error(`--${name} is given twice`);
    if (value === "") throw new Error(`--${name} needs a value`);
    values[name] = typeof defaults[name] === "number" ? wholeNumber(name, value) : (value ?? true);
  }
  return { values, positionals };
}

function wholeNumber(name: string, text: string | undefined): number {
  const number = Number(text);
  if (!Number.isSafeInteger(number) || number < 0) throw new Error(`--${name} must be a whole number, not "${text}"`);
  return number;
}

function selectDefault(checks: readonly Check[], isSample: boolean): Selected[] {
  return checks
    .filter(({ isOnDemand = false, isInSample = true }) => !isOnDemand && (isInSample || !isSample))
    .map((check) => ({ check, parts: [] }));
}

/**
 * Returns the checks that `--only` selects. Each comma-separated item selects the check with exactly that name. If
 * there is none, it selects every check and part whose name contains the item.
 */
function selectNamed(checks: readonly Check[], only: string): Selected[] {
  const wholeChecks = new Set<Check>();
  const partNames = new Set<string>();

  // A comma followed by a space is part of a name, not a separator.
  for (const word of only.split(/,(?! )/)) {
    const exact = checks.find(({ name }) => name === word);
    if (exact !== undefined) {
      wholeChecks.add(exact);
      continue;
    }

    const matches = (name: string) => word !== "" && name.includes(word);
    const names = checks.flatMap(({ name, parts = [] }) => [name, ...parts]);
    if (!names.some(matches)) throw new Error(`--only "${word}" matches none of the names that --list prints`);
    for (const check of checks) {
      if (matches(check.name)) wholeChecks.add(check);
      for (const part of check.parts?.filter(matches) ?? []) partNames.add(part);
    }
  }

  return checks.flatMap((check) => {
    if (wholeChecks.has(check)) return [{ check, parts: [] }];
    const parts = check.parts?.filter((part) => partNames.has(part)) ?? [];
    return parts.length > 0 ? [{ check, parts }] : [];
  });
}
