/**
 * Splits the arguments of `etcd gateway` and `etcd grpc-proxy`, which use cobra's syntax: `--name value` or
 * `--name=value`, before or after the command `start`. A boolean flag takes a value only after `=`. The server's own
 * flags use the syntax of Go's `flag` package instead; see `command-line.ts`.
 */
import type { Parsed } from "../state/membership/index.ts";

/** The flags of one subcommand. */
export interface SubcommandFlags<Name extends string> {
  /** The subcommand as error messages name it, such as `etcd gateway`. */
  readonly command: string;
  isFlag(name: string): name is Name;
  isSwitch(name: Name): boolean;
  /** Called for each flag in order. Returns an error message if the value is invalid. */
  set(name: Name, text: string): string | undefined;
  /** Receives a warning for each argument that is ignored. */
  readonly warn?: ((line: string) => void) | undefined;
}

const refuse = (error: string) => ({ ok: false, error }) as const;

/** Passes each flag to `flags.set` and returns the requested command. Stops at the first error or help flag. */
export function parseSubcommandLine<Name extends string>(
  words: readonly string[],
  flags: SubcommandFlags<Name>,
): Parsed<"start" | "help" | "no command"> {
  let isStart = false;
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!;
    if (word === "--help" || word === "-h") return { ok: true, value: "help" };
    if (!isStart && !word.startsWith("-")) {
      if (word !== "start") return refuse(`unknown command "${word}" for "${flags.command}"`);
      isStart = true;
      continue;
    }

    if (isStart && (word === "--" || !word.startsWith("-"))) {
      const problem = problemOfStrayWord(words, at);
      if (problem !== undefined) return refuse(problem);
      flags.warn?.(`ignoring the argument ${JSON.stringify(word)}, which is not a flag`);
      continue;
    }

    const [, name = "", value] = /^--([^=]+)(?:=([\s\S]*))?$/.exec(word) ?? [];
    if (!flags.isFlag(name)) return refuse(`unknown flag: ${word}`);
    const text = value ?? (flags.isSwitch(name) ? "true" : words[++at]);
    if (text === undefined) return refuse(`flag needs an argument: --${name}`);
    const error = flags.set(name, text);
    if (error !== undefined) return refuse(error);
  }
  return { ok: true, value: isStart ? "start" : "no command" };
}

/** Splits the value of a list flag, whose items may be quoted. Empty items are dropped. */
export function splitListFlag(text: string): string[] {
  const items = text.split(",").map((item) => item.trim().replace(/^"(.*)"$/, "$1"));
  return items.filter((item) => item !== "");
}

/**
 * Returns an error message if ignoring the stray argument at `at`, as etcd does, could silently drop a flag or a
 * security setting.
 */
function problemOfStrayWord(words: readonly string[], at: number): string | undefined {
  const word = words[at]!;
  const previous = words[at - 1] ?? "";

  if (word === "--" && words.slice(at + 1).some((later) => later.startsWith("-")))
    return 'the flags after "--" would be ignored: remove it';
  if (/^--insecure[^=]*$/.test(previous) && /^(0|f|false)$/i.test(word))
    return `the value after ${previous} would be ignored: write ${previous}=${word}`;
  return undefined;
}
