/**
 * Parses etcdctl command lines for the v2 API. The flags differ from those of v3 and take one dash or two; global flags
 * precede the command name. Error messages match those of Go's `flag` package.
 */
import { type Flag, FlagValues, switchFlag } from "../cli/index.ts";
import type { V2Session } from "./v2-session.ts";

/** One command, or a group of them. */
export interface V2Command {
  readonly name: string;
  readonly usage: string;
  /** The arguments, as shown in the usage. */
  readonly args?: string;
  readonly about?: string;
  readonly flags?: readonly Flag[];
  readonly commands?: readonly V2Command[];
  readonly run?: (session: V2Session) => Promise<void> | void;
}

/** The parsed flags and arguments, or an error message. */
export type V2Arguments =
  | {
      readonly ok: true;
      readonly flags: FlagValues;
      readonly args: readonly string[];
      readonly dashAt: number | undefined;
    }
  | { readonly ok: false; readonly error: string };

/**
 * Splits a command line into flags and arguments. With `isLeading`, flag parsing stops at the first word that is not a
 * flag.
 */
export function parseV2Flags(
  words: readonly string[],
  { known, isLeading }: { readonly known: readonly Flag[]; readonly isLeading: boolean },
): V2Arguments {
  const all = [...known, switchFlag("help", "show help", { short: "h" })];
  const flags = new FlagValues(all);
  const args: string[] = [];
  const rest = words.toReversed();
  while (rest.length > 0) {
    const word = rest.pop()!;
    if (word === "--") return { ok: true, flags, args: [...args, ...rest.reverse()], dashAt: args.length };

    if (word.length < 2 || !word.startsWith("-")) {
      args.push(word);
      if (isLeading) return { ok: true, flags, args: [...args, ...rest.reverse()], dashAt: undefined };
      continue;
    }

    const [, name = "", given] = /^--?([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    const flag = all.find((one) => one.name === name || one.short === name);
    if (flag === undefined) return { ok: false, error: `flag provided but not defined: -${name}` };

    const value = given ?? (flag.kind === "bool" ? "true" : rest.pop());
    if (value === undefined) return { ok: false, error: `flag needs an argument: -${name}` };
    if (flags.set(flag, value) !== undefined) {
      return { ok: false, error: `invalid value ${JSON.stringify(value)} for flag -${name}: parse error` };
    }
  }

  return { ok: true, flags, args, dashAt: undefined };
}

/**
 * Returns the help text of the last command in `path`. If `path` has only the root, that is the help of etcdctl itself.
 */
export function formatV2Help(path: readonly V2Command[], globalFlags: readonly Flag[]): string {
  const command = path.at(-1)!;
  const isRoot = path.length === 1;
  const name = path.map((one) => one.name).join(" ");
  const group = isRoot ? "[global options] command [command options]" : "command [command options]";
  const call =
    command.commands === undefined
      ? `${command.flags ? "[command options] " : ""}${command.args ?? ""}`
      : `${group} [arguments...]`;
  let text = `NAME:\n   ${name} - ${command.usage}\n\nUSAGE:\n   ${name} ${call}\n`;
  if (command.about !== undefined) text += `\nDESCRIPTION:\n   ${command.about.replaceAll("\n", "\n   ")}\n`;
  if (command.commands !== undefined) {
    text += `\nCOMMANDS:\n${inColumns(command.commands.map((one) => [one.name, one.usage]))}`;
  }

  const flags = isRoot ? globalFlags : (command.flags ?? []);
  const lines = flags.map(({ name: long, short, kind, usage }): [string, string] => {
    const value = kind === "bool" ? "" : " value";
    const names = [long, ...(short === undefined ? [] : [short])].map(
      (one) => `${one.length === 1 ? "-" : "--"}${one}${value}`,
    );
    return [names.join(", "), usage];
  });
  if (lines.length > 0) text += `\n${isRoot ? "GLOBAL OPTIONS" : "OPTIONS"}:\n${inColumns(lines)}`;
  return text;
}

function inColumns(rows: readonly (readonly [string, string])[]): string {
  const width = Math.max(...rows.map(([name]) => name.length));
  return rows.map(([name, usage]) => `   ${name.padEnd(width)}  ${usage}\n`).join("");
}
