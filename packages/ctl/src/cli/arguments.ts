/** Checks of the number of a command's arguments, for commands that have their own message. */
import { usageError } from "../ports/index.ts";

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
