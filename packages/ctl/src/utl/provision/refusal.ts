/** The error that `etcdutl init` and `etcdutl cert` throw when they reject a command, before they have changed anything. */
import { ExitError, exitCodes } from "../../ports/index.ts";

/** Returns an error that prints the message and exits with code 1. */
export function refusal(message: string): ExitError {
  return new ExitError(exitCodes.error, message);
}
