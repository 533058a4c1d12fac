/** The error that `etcdutl init` and `etcdutl cert` throw when they reject a command or cannot read or write a file. */
import { ExitError, exitCodes } from "../../ports/index.ts";

/** Returns an error that prints the message and exits with code 1. */
export function refusal(message: string): ExitError {
  return new ExitError(exitCodes.error, message);
}
