/**
 * Finds the command that a command line selects. Flags may precede its name, and names may be abbreviated to a unique
 * prefix. The remaining words are left for the flag parser.
 */
import { similarNames } from "@etcd-ts/server";
import { type Command, type CommandPath, flagsOf, helpFlag, lastOf, nameOf } from "./command.ts";

/** The command that a command line selects, and the words that remain after the command names are removed. */
export interface Found<Context> {
  readonly path: CommandPath<Context>;
  readonly words: readonly string[];
}

/** Returns the command that `words` select, by descending from the root for as long as the words name subcommands. */
export function findCommand<Context>(root: Command<Context>, words: readonly string[]): Found<Context> {
  let path: CommandPath<Context> = [root];
  let left = words;
  for (;;) {
    const at = firstArgument(path, left);
    const next = at < 0 ? undefined : commandNamed(lastOf(path), left[at]!);
    if (next === undefined) return { path, words: left };
    path = [...path, next];
    left = left.toSpliced(at, 1);
  }
}

/**
 * Returns the subcommand with this name, or else the only one that `name` abbreviates. Hidden and `isWhole` ones need
 * full names.
 */
function commandNamed<Context>(parent: Command<Context>, name: string): Command<Context> | undefined {
  const commands = parent.commands ?? [];
  const exact = commands.find((command) => nameOf(command) === name);
  const alike = commands.filter(({ use, isHidden, isWhole }) => !isHidden && !isWhole && use.startsWith(name));
  return exact ?? (alike.length === 1 ? alike[0] : undefined);
}

/**
 * Returns the index of the first word that is neither a flag nor a flag's value, or -1 if none precedes `--`.
 * While the command is being looked up, only the root command has a help flag.
 */
export function firstArgument<Context>(path: CommandPath<Context>, words: readonly string[]): number {
  const flags = [...flagsOf(path), ...(path.length === 1 ? [helpFlag(path)] : [])];
  const isSwitch = (word: string): boolean => {
    const flag = flags.find(({ name, short }) => (word.startsWith("--") ? name === word.slice(2) : short === word[1]));
    return flag?.kind === "bool";
  };

  for (let at = 0; at < words.length; at++) {
    const word = words[at]!;
    if (word === "--") return -1;
    const takesNext = (word.startsWith("--") || (word.startsWith("-") && word.length === 2)) && !word.includes("=");
    if (takesNext && !isSwitch(word)) at++;
    else if (word !== "" && !word.startsWith("-")) return at;
  }

  return -1;
}

/** Returns lines that suggest the commands that a user may have meant by an unknown word, or "" if there are none. */
export function suggestCommands({ elsewhere, replaced = {}, commands = [] }: Command<never>, typed: string): string {
  if (Object.hasOwn(replaced, typed)) return `\n\nIt has been replaced by:\n\t${replaced[typed]!.join("\n\t")}\n`;

  const names = commands.filter(({ isHidden }) => !isHidden).map(nameOf);
  const isElsewhere = elsewhere?.words.split(" ").includes(typed);
  const meant = isElsewhere ? [`${elsewhere!.command} ${typed}`] : similarNames(typed, names);

  return meant.length === 0 ? "" : `\n\nDid you mean this?\n\t${meant.join("\n\t")}\n`;
}
