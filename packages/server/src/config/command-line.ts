/**
 * Splits a command line into flags as Go's `flag` package does: `-x v`, `--x v`, `-x=v`. A boolean flag takes a value
 * only after `=`, and a word that is neither a flag nor its value is an error. Values are located here, but not parsed.
 */
import { redactDatabaseUrl } from "../lib/redact-url.ts";
import { quote } from "../state/membership/index.ts";
import { ConfigError, mistyped } from "./config-error.ts";
import { type FlagRow, flagRows } from "./flag-table.ts";

/** One flag from the command line; `row` is undefined for `config-file` and `version`. */
export interface TypedFlag {
  readonly name: string;
  readonly row: FlagRow | undefined;
  readonly text: string;
}

/** Parses the flags in the command-line arguments, in one pass. */
export function parseCommandLine(
  argv: readonly string[],
  rowOf: (name: string) => FlagRow | undefined = (name) => flagRows.get(name),
): TypedFlag[] | "help" {
  const flags: TypedFlag[] = [];
  for (let at = 0; at < argv.length; ) {
    const word = argv[at]!;
    if (word === "--" ? at + 1 < argv.length : !isFlag(word))
      throw new ConfigError(`${quote(redactDatabaseUrl(word === "--" ? argv[at + 1]! : word))} is not a valid flag`);
    if (word === "--") break;
    const { name, value } = split(word);
    if (name === "" || name.startsWith("-") || name.startsWith("="))
      throw mistyped(`bad flag syntax: ${redactDatabaseUrl(word)}`);
    const row = rowOf(name);
    if (row === undefined && (name === "help" || name === "h")) return "help";
    if (row === undefined && name !== "config-file" && name !== "version") throw notDefined(name);
    at++;
    if (value !== undefined) flags.push({ name, row, text: value });
    else if (name === "version" || row?.kind === "switch" || row?.kind === "ignored")
      flags.push({ name, row, text: "true" });
    else if (at < argv.length) flags.push({ name, row, text: argv[at++]! });
    else throw mistyped(`flag needs an argument: -${name}`);
  }
  return flags;
}

/** Returns the names of all arguments that look like flags, before the emulated release is known. */
export function namesOf(argv: readonly string[]): string[] {
  return argv.filter(isFlag).map((word) => split(word).name);
}

/** Returns the error for an unknown flag, in Go's words. */
export function notDefined(name: string): ConfigError {
  const message = `flag provided but not defined: -${redactDatabaseUrl(name)}`;
  return new ConfigError(message, { isMistyped: true, unknownFlag: name });
}

/** Returns the value of a flag. As in Go, the last one wins. */
export function lastValue(flags: readonly TypedFlag[], name: string): string | undefined {
  return flags.findLast((flag) => flag.name === name)?.text;
}

function isFlag(word: string): boolean {
  return word.length >= 2 && word.startsWith("-");
}

/** Strips one or two dashes, and splits at the first `=` that is not the first character. */
function split(word: string): { name: string; value: string | undefined } {
  const bare = word.slice(word.startsWith("--") ? 2 : 1);
  const at = bare.indexOf("=", 1);
  return at < 0 ? { name: bare, value: undefined } : { name: bare.slice(0, at), value: bare.slice(at + 1) };
}
