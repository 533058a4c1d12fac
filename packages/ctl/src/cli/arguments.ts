/** Checks of the number of a command's arguments. */
import { type Shell, usageError } from "../ports/index.ts";

/** A usage line that allows any number of arguments. */
const openEnded = /\.\.\.|\[command\]/;
/** In a usage line: `[options]`, and everything from the first flag or remark on. */
const notArguments = /\[options\]| --.*| \(.*/g;
const placeholder = /<.*?>|\[.*?\]|[A-Z]+/g;

interface WithArguments {
  readonly args: readonly string[];
}

/** Returns the command's argument. Throws `complaint` as a usage error unless there is exactly one. */
export function onlyArgument({ args }: WithArguments, complaint: string): string {
  if (args.length !== 1) throw usageError(complaint);
  return args[0]!;
}

/** Throws `complaint` as a usage error if the command has arguments. */
export function refuseArguments({ args }: WithArguments, complaint: string): void {
  if (args.length > 0) throw usageError(complaint);
}

/**
 * Warns if a command has succeeded with more arguments than its usage line names. Go's tools ignore those, so scripts
 * may pass them. The warning does not quote them, because they may be part of a secret.
 */
export function warnOfSurplus(use: string, args: readonly string[], output: Pick<Shell, "err">): void {
  if (openEnded.test(use)) return;

  const named = use.replace(notArguments, "").match(placeholder)?.length ?? 0;
  if (args.length > named) output.err(`Warning: ignored ${args.length - named} extra argument(s); usage: ${use}\n`);
}

/** Throws a usage error if words follow a key and its value, because only the first word would be stored. */
export function refuseSplitValue(args: readonly string[]): void {
  if (args.slice(2).some((word) => word !== "")) throw usageError("the value must be one argument: put it in quotes");
}
