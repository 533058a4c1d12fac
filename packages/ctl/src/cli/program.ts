/**
 * Runs one command line and returns its exit code: finds the command, parses its flags, and shows help on request.
 * Generic usage errors are reported here, in cobra's wording.
 */
import { suggestFlags } from "@etcd-ts/server";
import { goQuote } from "../text/index.ts";
import { warnOfSurplus } from "./arguments.ts";
import { type Command, type CommandPath, flagsOf, helpFlag, lastOf, spellPath } from "./command.ts";
import { completeWords } from "./complete-words.ts";
import { findCommand, firstArgument, suggestCommands } from "./find-command.ts";
import { FlagValues } from "./flag-values.ts";
import { parseFlags, type UsageProblem } from "./parse-flags.ts";
import { formatHelp, formatUsage } from "./usage.ts";

/** The output streams of a program. */
export interface Output {
  out(text: string): void;
  err(text: string): void;
}

/** A parsed invocation of a command. */
export interface Invocation<Context> {
  readonly path: CommandPath<Context>;
  readonly flags: FlagValues;
  /** The positional arguments, without the command names. */
  readonly args: readonly string[];
  /** The number of arguments before `--`; undefined if there is no `--`. */
  readonly dashAt: number | undefined;
}

/** A tree of commands, and how to run one. */
export interface Program<Context> {
  readonly root: Command<Context>;
  /** A line that is printed after the help text of every command. */
  readonly helpNote?: string;
  readonly output: Output;
  /** Creates the context that a command's `run` receives. */
  readonly contextOf: (invocation: Invocation<Context>) => Context;
}

/**
 * Runs a command line, given as the words after the program's name. Returns the exit code, or rejects if the command
 * throws.
 */
export async function runProgram<Context>(program: Program<Context>, words: readonly string[]): Promise<number> {
  const { root, output } = program;
  // An alias may put flags before the request for completions.
  const first = firstArgument([root], words);
  if (words[first] === "__complete" || words[first] === "__completeNoDesc") {
    const { lines, directive } = completeWords(root, words.toSpliced(first, 1));
    const shown = words[first] === "__complete" ? lines : lines.map((line) => line.split("\t", 1)[0]!);
    output.out([...shown, `:${directive}\n`].join("\n"));
    return 0;
  }

  const { path, words: left } = findCommand(root, words);
  const stray = path.length === 1 ? firstArgument(path, left) : -1;
  if (stray >= 0) return refuseCommand(path, left[stray]!, output);

  const flags = new FlagValues([...flagsOf(path), helpFlag(path)]);
  const parsed = parseFlags(left, flags);
  const command = lastOf(path);
  const refuse = ({ error, unknownFlag }: UsageProblem): number => {
    const hint = unknownFlag === undefined ? "" : suggestCommands(command, `--${unknownFlag}`);
    output.err(`Error: ${error}${hint}\n${suggestFlags(unknownFlag, flags.flags)}${formatUsage(path)}\n`);
    return command.usageExitCode ?? 1;
  };
  if (!parsed.ok) return refuse(parsed);

  const { args, dashAt } = parsed;
  if (flags.isOn("help") || command.run === undefined) {
    // For an unknown subcommand, Go's tools print their help and exit with 0, which a script takes for success.
    const [verb = "help"] = args;
    if (verb !== "help" && !flags.isOn("help")) return refuseCommand(path, verb, output);

    output.out(formatHelp(path) + noteOf(program));
    return 0;
  }

  const complaint = wrongArguments(path, args, flags);
  if (complaint !== undefined) return refuse({ error: complaint });

  for (const name of path.flatMap(({ ignoredFlags = [] }) => ignoredFlags))
    if (flags.isSet(name)) output.err(`Warning: --${name} has no effect on ${spellPath(path)}\n`);

  await command.run(program.contextOf({ path, flags, args, dashAt }));
  warnOfSurplus(command.use, args, output);
  return 0;
}

/** Shows the help of the named command, or reports that it does not exist. */
export function showHelp<Context>(program: Program<Context>, words: readonly string[]): void {
  const { root, output } = program;
  const { path, words: left } = findCommand(root, words);
  if (path.length === 1 && firstArgument(path, left) >= 0) {
    output.err(`Unknown help topic [${words.map((word) => `\`${word}\``).join(" ")}]\n${formatUsage([root])}`);
  } else {
    output.out(formatHelp(path) + noteOf(program));
  }
}

function noteOf({ helpNote }: { readonly helpNote?: string }): string {
  return helpNote === undefined ? "" : `${helpNote}\n`;
}

/** Reports that a command has no subcommand `word`, and returns the exit code. */
function refuseCommand<Context>(path: CommandPath<Context>, word: string, output: Output): number {
  const parent = spellPath(path);
  const hint = suggestCommands(lastOf(path), word);
  output.err(`Error: unknown command ${goQuote(word)} for ${goQuote(parent)}${hint}\n`);
  output.err(`Run '${parent} --help' for usage.\n`);
  return 1;
}

/**
 * Returns an error message if the command line violates `argumentCount` or `choices`, or lacks a required flag. Most
 * commands validate their arguments themselves, in `run`.
 */
function wrongArguments<Context>(
  path: CommandPath<Context>,
  args: readonly string[],
  flags: FlagValues,
): string | undefined {
  const { choices, argumentCount = choices && 1 } = lastOf(path);
  const wrongCount = argumentCount !== undefined && args.length !== argumentCount;
  if (wrongCount) return `accepts ${argumentCount} arg(s), received ${args.length}`;
  const missing = flags.flags.filter(({ name, isRequired }) => isRequired === true && !flags.isSet(name));
  if (missing.length > 0) return `required flag(s) ${missing.map(({ name }) => `"${name}"`).join(", ")} not set`;
  return choices === undefined || choices.includes(args[0]!)
    ? undefined
    : `invalid argument ${goQuote(args[0]!)} for ${goQuote(spellPath(path))}`;
}
