/**
 * A command-line program as plain data: a tree of commands with their flags. Messages and behaviour match cobra, the
 * library of Go's etcdctl, because scripts depend on them.
 */

/** The kinds of flags, each with its own parser and its own type name in the usage. */
export type FlagKind = "string" | "bool" | "int" | "uint" | "duration" | "stringSlice";

/** One flag: `--name`, and `-short` where it has one. */
export interface Flag {
  readonly name: string;
  readonly short?: string;
  readonly kind: FlagKind;
  /** The default value, as a user would type it. The items of a string slice are separated by commas. */
  readonly preset: string;
  readonly usage: string;
  /** The unit of an integer flag that also takes a duration, such as `5m`. */
  readonly unit?: "s";
  /** Whether the flag is left out of the help and usage text. */
  readonly hidden?: boolean;
  /** The values that shell completion offers. */
  readonly choices?: readonly string[];
  /** Whether the command fails without this flag. */
  readonly isRequired?: boolean;
  /** Whether a second, different value is an error. By default the last one counts, as in Go. */
  readonly isSingle?: boolean;
}

/** The definition of one command. `Context` is the type of the argument that its `run` receives. */
export interface Command<Context> {
  /** The usage line: the command's name, followed by all its arguments, which `warnOfSurplus` counts. */
  readonly use: string;
  readonly short: string;
  readonly long?: string;
  readonly example?: string;
  /** The title, from the parent's `groups`, under which help lists this command. */
  readonly group?: string;
  readonly flags?: readonly Flag[];
  /** Flags that all subcommands inherit. */
  readonly commonFlags?: readonly Flag[];
  /** Common flags that have no effect on this command and its subcommands. Setting one causes a warning. */
  readonly ignoredFlags?: readonly string[];
  readonly groups?: readonly string[];
  readonly commands?: readonly Command<Context>[];
  /** The allowed arguments, of which exactly one must be given. */
  readonly choices?: readonly string[];
  /** The required number of arguments; if undefined, the command validates them itself. */
  readonly argumentCount?: number;
  /** The exit code for an unknown flag or wrong arguments. Default: 1. */
  readonly usageExitCode?: number;
  readonly isHidden?: boolean;
  /**
   * Whether the command's name cannot be abbreviated. That keeps existing abbreviations of other commands unambiguous.
   */
  readonly isWhole?: boolean;
  /** The same command in the other tool, and the subcommands or flags that only it has, separated by spaces. */
  readonly elsewhere?: { readonly command: string; readonly words: string };
  /** The subcommands that no longer exist, and the command lines to use instead. */
  readonly replaced?: Readonly<Record<string, readonly string[]>>;
  /** Runs the command. If absent, the command only prints its help. */
  readonly run?: (context: Context) => Promise<void> | void;
}

/** A command and its ancestors, in order from the root command down. */
export type CommandPath<Context> = readonly [Command<Context>, ...Command<Context>[]];

/** Returns a copy of a flag that refuses a second value, unless it is a list. */
export function singleFlag(flag: Flag): Flag {
  return { ...flag, isSingle: flag.kind !== "stringSlice" };
}

/** Applies `singleFlag` to the flags of a command and its subcommands. It is for commands that Go's tools lack. */
export function withSingleFlags<Context>(command: Command<Context>): Command<Context> {
  const { flags, commands } = command;
  return {
    ...command,
    ...(flags && { flags: flags.map(singleFlag) }),
    ...(commands && { commands: commands.map(withSingleFlags) }),
  };
}

/** Returns the command at the end of a path. */
export function lastOf<Context>(path: CommandPath<Context>): Command<Context> {
  return path[path.length - 1]!;
}

/** Returns a command's name, which is the first word of its usage line. */
export function nameOf(command: { readonly use: string }): string {
  return command.use.split(" ", 1)[0]!;
}

/** Returns the full name of a command, such as `etcdctl member list`. */
export function spellPath<Context>(path: CommandPath<Context>): string {
  return path.map(nameOf).join(" ");
}

/** Returns the `--help` flag of a command. It is hidden for a root command that lists its commands in groups. */
export function helpFlag<Context>(path: CommandPath<Context>): Flag {
  const usage = `help for ${nameOf(lastOf(path))}`;
  return {
    name: "help",
    short: "h",
    kind: "bool",
    preset: "false",
    usage,
    hidden: path.length === 1 && path[0].groups !== undefined,
  };
}

/** Returns every flag that a command takes: its `flags` and `commonFlags`, and the `commonFlags` of its ancestors. */
export function flagsOf<Context>(path: CommandPath<Context>): Flag[] {
  return [...localFlags(path), ...inheritedFlags(path)];
}

/** Returns the flags that a command declares itself. */
export function localFlags<Context>(path: CommandPath<Context>): Flag[] {
  const command = lastOf(path);
  return [...(command.flags ?? []), ...(command.commonFlags ?? [])];
}

/** Returns the flags that a command inherits from its ancestors. */
export function inheritedFlags<Context>(path: CommandPath<Context>): Flag[] {
  return path
    .slice(0, -1)
    .reverse()
    .flatMap((command) => command.commonFlags ?? []);
}
