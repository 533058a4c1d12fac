/** Runs a command line tool as this process. */
import { ExitError, exitCodes } from "../ports/index.ts";
import { fileErrorText } from "../text/index.ts";
import { NodeShell } from "./node-shell.ts";

/**
 * Runs `program` and ends the process with its exit code. An `ExitError` or a failed system call is printed on stderr,
 * and other errors are rethrown.
 */
export async function runProcess(program: (shell: NodeShell) => Promise<number>): Promise<never> {
  const shell = new NodeShell();
  try {
    return shell.exit(await program(shell));
  } catch (error) {
    const isSystemError = error instanceof Error && Object.hasOwn(error, "syscall");
    if (!(error instanceof ExitError || isSystemError)) throw error;
    if (error.message !== "") shell.err(`Error: ${fileErrorText(error)}\n`);
    return shell.exit(error instanceof ExitError ? error.exitCode : exitCodes.error);
  }
}
