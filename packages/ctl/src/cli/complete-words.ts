/**
 * Completes the last word of a command line for a shell. The output has cobra's format, so completion scripts installed
 * by Go's etcdctl keep working: one line per word, with its description after a tab, and a final directive number.
 */
import { type Command, flagsOf, helpFlag, lastOf, nameOf } from "./command.ts";
import { findCommand, firstArgument } from "./find-command.ts";

/** Cobra's completion directives: whether the shell may also offer file names. */
const directives = { files: 0, noFiles: 4 } as const;

/** Completion candidates, each optionally followed by a tab and a description. */
export interface Offer {
  readonly lines: readonly string[];
  readonly directive: number;
}

/**
 * Returns the completions for the last of `words`, which are the words after the program's name. The last word may be
 * empty.
 */
export function completeWords<Context>(root: Command<Context>, words: readonly string[]): Offer {
  const started = words.at(-1) ?? "";
  const before = words.slice(0, -1);
  const { path, words: left } = findCommand(root, before);
  const flags = [...flagsOf(path), helpFlag(path)];
  const offer = (lines: readonly string[]): Offer => ({ lines, directive: directives.noFiles });

  const inlineValue = /^--([^=]+)=(.*)$/s.exec(started);
  const last = before.at(-1) ?? "";
  const awaiting = flags.find(({ name, short, kind }) => {
    if (inlineValue !== null) return name === inlineValue[1];
    return (
      kind !== "bool" &&
      !before.includes("--") &&
      (last === `--${name}` || (short !== undefined && last === `-${short}`))
    );
  });
  if (awaiting !== undefined) {
    const value = inlineValue?.[2] ?? started;
    const prefix = inlineValue === null ? "" : `--${inlineValue[1]}=`;
    const choices = awaiting.choices ?? (awaiting.kind === "bool" ? ["true", "false"] : undefined);
    if (choices === undefined) return { lines: [], directive: directives.files };
    return offer(choices.filter((choice) => choice.startsWith(value)).map((choice) => prefix + choice));
  }
  if (started.startsWith("-") && !before.includes("--")) {
    const names = flags.flatMap(({ name, short, usage }) => {
      return [`--${name}\t${usage}`, ...(short === undefined ? [] : [`-${short}\t${usage}`])];
    });
    return offer(names.filter((line) => line.startsWith(started)).sort());
  }
  const command = lastOf(path);
  const hasArguments = firstArgument(path, left) >= 0;
  if (command.choices !== undefined)
    return offer(hasArguments ? [] : command.choices.filter((one) => one.startsWith(started)));
  if (command.commands === undefined) return { lines: [], directive: directives.files };
  const children = command.commands.filter((child) => !child.isHidden && nameOf(child).startsWith(started));
  return offer(hasArguments ? [] : children.map((child) => `${nameOf(child)}\t${child.short}`).sort());
}
