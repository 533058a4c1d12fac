/** Formats a command's help and usage as cobra does: description, usage line, subcommands by group, and flags. */
import { byName } from "@etcd-ts/server";
import { goQuote } from "../text/index.ts";
import {
  type Command,
  type CommandPath,
  type Flag,
  helpFlag,
  inheritedFlags,
  lastOf,
  localFlags,
  nameOf,
  spellPath,
} from "./command.ts";

/** The minimum width of the column of command names in the usage text. */
const nameColumnMin = 11;

/** Returns a command's `--help` text: its description, followed by its usage. */
export function formatHelp<Context>(path: CommandPath<Context>): string {
  const { long, short } = lastOf(path);
  const about = (long ?? short).trimEnd();
  return `${about === "" ? "" : `${about}\n\n`}${formatUsage(path)}`;
}

/** Returns a command's usage text, which is also printed after a flag error. */
export function formatUsage<Context>(path: CommandPath<Context>): string {
  const command = lastOf(path);
  const name = spellPath(path);
  const children = (command.commands ?? []).filter(({ isHidden }) => !isHidden);
  const isShown = (flag: Flag): boolean => flag.hidden !== true;

  const own = [...localFlags(path), helpFlag(path)].filter(isShown);
  const common = inheritedFlags(path).filter(isShown);
  let text = "Usage:";
  if (command.run !== undefined) {
    const call = [...path.slice(0, -1).map(nameOf), command.use].join(" ");
    const hasFlags = command.choices === undefined && own.length + common.length > 0 && !call.includes("[flags]");
    text += `\n  ${call}${hasFlags ? " [flags]" : ""}`;
  }

  if (children.length > 0) text += `\n  ${name} [command]`;
  if (command.example !== undefined) text += `\n\nExamples:\n${command.example}`;
  if (children.length > 0) text += formatCommands(command, children);
  if (own.length > 0) text += `\n\nFlags:\n${formatFlags(own).trimEnd()}`;
  if (common.length > 0) text += `\n\nGlobal Flags:\n${formatFlags(common).trimEnd()}`;
  if (children.length > 0) text += `\n\nUse "${name} [command] --help" for more information about a command.`;
  return `${text}\n`;
}

function formatCommands<Context>(parent: Command<Context>, children: readonly Command<Context>[]): string {
  const width = Math.max(nameColumnMin, ...(parent.commands ?? []).map((child) => nameOf(child).length));
  const sorted = children.toSorted((one, other) => (nameOf(one) < nameOf(other) ? -1 : 1));
  const listOf = (group: string | undefined): string => {
    const members = sorted.filter((child) => group === undefined || child.group === group);
    return members.map((child) => `\n  ${nameOf(child).padEnd(width)} ${child.short}`).join("");
  };
  if (parent.groups === undefined) return `\n\nAvailable Commands:${listOf(undefined)}`;
  return parent.groups.map((group) => `\n\n${group}${listOf(group)}`).join("");
}

const valueWords = {
  string: " string",
  bool: "",
  int: " int",
  uint: " uint",
  duration: " duration",
  stringSlice: " strings",
};
/**
 * Returns whether a flag's default is the zero value of its type, which help does not show. For a string flag, "0" is
 * not a zero value.
 */
const isNothing = ({ kind, preset }: Flag): boolean =>
  preset === "" || (kind !== "string" && ["0", "0s", "false"].includes(preset));

/** Returns a line for each flag: its names, value type, description, and default unless that is a zero value. */
export function formatFlags(flags: readonly Flag[]): string {
  const lines = flags.toSorted(byName).map((flag) => {
    const { word, usage } = unquoteUsage(flag);
    const preset =
      flag.kind === "stringSlice" ? `[${flag.preset}]` : flag.kind === "string" ? goQuote(flag.preset) : flag.preset;
    const names = `${flag.short === undefined ? "     " : `  -${flag.short},`} --${flag.name}${word}`;
    return { names, about: `${usage}${isNothing(flag) ? "" : ` (default ${preset})`}` };
  });
  const width = Math.max(...lines.map(({ names }) => names.length));
  return lines.map(({ names, about }) => `${names.padEnd(width)}   ${about}\n`).join("");
}

/**
 * Returns a flag's value placeholder and its description. As in pflag, a word in backquotes becomes the placeholder.
 */
function unquoteUsage({ usage, kind }: Flag): { word: string; usage: string } {
  const named = /`([^`]*)`/.exec(usage);
  return named === null
    ? { word: valueWords[kind], usage }
    : { word: ` ${named[1]}`, usage: usage.replace(named[0], named[1]!) };
}
