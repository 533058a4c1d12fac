/**
 * Extracts flags from any position in a command line: `--name value`, `--name=value`, `-n value`, `-nvalue`,
 * `-n=value`, and `-abc` for three boolean flags. `--` ends the flags. The error messages match pflag's.
 */
import { goQuote } from "../text/index.ts";
import type { FlagValues } from "./flag-values.ts";

/** The positional arguments, or an error message. */
export type Arguments =
  | {
      readonly ok: true;
      readonly args: readonly string[];
      /** The number of arguments before `--`; undefined if there is no `--`. */
      readonly dashAt: number | undefined;
    }
  | ({ readonly ok: false } & UsageProblem);

/** The reason why a command line is refused. */
export interface UsageProblem {
  readonly error: string;
  /** The name of the flag, if the problem is that the command has no such flag. */
  readonly unknownFlag?: string | undefined;
}

/** Parses the flags among `words` into `values`. Returns the positional arguments, or an error message. */
export function parseFlags(words: readonly string[], values: FlagValues): Arguments {
  const args: string[] = [];
  const rest = words.toReversed();
  while (rest.length > 0) {
    const word = rest.pop()!;
    if (word === "--") return { ok: true, args: [...args, ...rest.reverse()], dashAt: args.length };
    let error: UsageProblem | string | undefined;
    if (word.length < 2 || !word.startsWith("-")) args.push(word);
    else
      error = word.startsWith("--") ? takeLong(word, { rest, values }) : takeLetters(word.slice(1), { rest, values });
    if (error !== undefined) return { ok: false, ...(typeof error === "string" ? { error } : error) };
  }

  return { ok: true, args, dashAt: undefined };
}

interface Taking {
  /** The command-line words that are not parsed yet, in reverse order. */
  readonly rest: string[];
  readonly values: FlagValues;
}

function takeLong(word: string, { rest, values }: Taking): UsageProblem | string | undefined {
  const cut = word.indexOf("=", 2);
  const name = word.slice(2, cut < 0 ? undefined : cut);
  if (name === "" || name.startsWith("-")) return `bad flag syntax: ${word}`;
  const flag = values.flag(name);
  if (flag === undefined) return { error: `unknown flag: --${name}`, unknownFlag: name };
  const value = cut >= 0 ? word.slice(cut + 1) : flag.kind === "bool" ? "true" : rest.pop();
  return value === undefined ? `flag needs an argument: --${name}` : values.set(flag, value);
}

function takeLetters(letters: string, { rest, values }: Taking): string | undefined {
  for (let at = 0; at < letters.length; at++) {
    const letter = letters[at]!;
    const flag = values.flagOfLetter(letter);
    const group = letters.slice(at);
    if (flag === undefined) return `unknown shorthand flag: '${letter}' in -${group}`;

    const isGiven = group.length > 2 && group[1] === "=";
    if (flag.kind === "bool" && !isGiven) {
      const error = values.set(flag, "true");
      if (error !== undefined) return error;
      continue;
    }

    const value = isGiven ? group.slice(2) : group.length > 1 ? group.slice(1) : rest.pop();
    return value === undefined
      ? `flag needs an argument: ${goQuote(letter).replaceAll('"', "'")} in -${group}`
      : values.set(flag, value);
  }
  return undefined;
}
