/** The checks and the error handling that `ls`, `export`, `import` and `diff` share. */
import type { Command } from "../../cli/index.ts";
import { ExitError, exitCodes, usageError } from "../../ports/index.ts";
import { bytesOf } from "../../text/index.ts";
import { helpTitles } from "../help-titles.ts";
import type { Session } from "../session.ts";
import { isDenied } from "../sources/cluster-source.ts";

/**
 * Wraps a command with the output format check and error handling. If it has a `usageExitCode`, every failure exits
 * with that code.
 */
export function dataCommand(command: Command<Session> & { run(session: Session): Promise<void> }): Command<Session> {
  return {
    ...command,
    isWhole: true,
    group: helpTitles.keys,
    async run(session) {
      // The listener stays, because the last output is written after the command has returned.
      const { shell } = session;
      shell.onOutputError?.(({ exitCode, message }) => {
        if (message !== "") shell.err(`Error: ${message}\n`);
        shell.end(message === "" ? exitCode : (command.usageExitCode ?? exitCode));
      });

      try {
        const { format } = session;
        if (format !== "simple" && format !== "json") {
          throw new ExitError(exitCodes.badFeature, `${format} not supported as output format`);
        }
        await command.run(session);
      } catch (error) {
        // An ExitError without a message reports a result, such as `diff` finding differences, so keep its exit code.
        if (error instanceof ExitError && error.message === "") throw error;

        const { exitCode, message } = session.failure(error);
        const advice = isDenied(error) ? ": limit the command to a prefix that your roles cover" : "";
        throw new ExitError(command.usageExitCode ?? exitCode, message + advice);
      }
    },
  };
}

/** Returns the only argument as a prefix, which is empty by default. */
export function prefixArgument({ args }: Session, command: string): Uint8Array {
  if (args.length > 1) {
    const advice = command === "export" ? "; to write to a file, use --output" : "";
    throw usageError(`${command} command takes at most one argument as prefix${advice}`);
  }
  return bytesOf(args[0] ?? "");
}

/** Returns a count with its unit, as in `1 key` or `2 keys`. */
export function countedKeys(count: number): string {
  return count === 1 ? "1 key" : `${count} keys`;
}
