/**
 * Splits the arguments of `etcd gateway` and `etcd grpc-proxy`, which use cobra's syntax: `--name value` or
 * `--name=value`, before or after the command `start`. A boolean flag takes a value only after `=`. The server's own
 * flags use the syntax of Go's `flag` package instead; see `command-line.ts`.
 */
import { ConfigError } from "./config-error.ts";

/** The flags of one subcommand. */
export interface SubcommandFlags<Name extends string> {
  /** The subcommand as error messages name it, such as `etcd gateway`. */
  readonly command: string;
  isFlag(name: string): name is Name;
  isSwitch(name: Name): boolean;
  /** Called for each flag in order. Throws if the value is invalid. */
  set(name: Name, text: string): void;
  /** Receives a warning for each argument that is ignored. */
  readonly warn?: ((line: string) => void) | undefined;
}

/** Passes each flag to `flags.set` and returns the requested command. Stops at a help flag; throws at an error. */
export function parseSubcommandLine<Name extends string>(
  words: readonly string[],
  flags: SubcommandFlags<Name>,
): "start" | "help" | "no command" {
  let isStart = false;
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!;
    if (word === "--help" || word === "-h") return "help";
    if (!isStart && !word.startsWith("-")) {
      if (word !== "start") throw new ConfigError(`unknown command "${word}" for "${flags.command}"`);
      isStart = true;
      continue;
    }

    if (isStart && (word === "--" || !word.startsWith("-"))) {
      checkStrayWord(words, at);
      flags.warn?.(`ignoring the argument ${JSON.stringify(word)}, which is not a flag`);
      continue;
    }

    const [, name = "", value] = /^--([^=]+)(?:=([\s\S]*))?$/.exec(word) ?? [];
    if (!flags.isFlag(name)) throw new ConfigError(`unknown flag: ${word}`);
    const text = value ?? (flags.isSwitch(name) ? "true" : words[++at]);
    if (text === undefined) throw new ConfigError(`flag needs an argument: --${name}`);
    flags.set(name, text);
  }
  return isStart ? "start" : "no command";
}

/** Splits the value of a list flag, whose items may be quoted. Empty items are dropped. */
export function splitListFlag(text: string): string[] {
  const items = text.split(",").map((item) => item.trim().replace(/^"(.*)"$/, "$1"));
  return items.filter((item) => item !== "");
}

/**
 * Throws if ignoring the stray argument at `at`, as etcd does, could silently drop a flag or a
 * security setting.
 */
function checkStrayWord(words: readonly string[], at: number): void {
  const word = words[at]!;
  const previous = words[at - 1] ?? "";

  if (word === "--" && words.slice(at + 1).some((later) => later.startsWith("-")))
    throw new ConfigError('the flags after "--" would be ignored: remove it');
  if (/^--insecure[^=]*$/.test(previous) && /^(0|f|false)$/i.test(word))
    throw new ConfigError(`the value after ${previous} would be ignored: write ${previous}=${word}`);
}
