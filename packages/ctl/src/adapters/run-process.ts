/** Runs a command line tool as this process. */
import { ExitError } from "../ports/index.ts";
import { NodeShell } from "./node-shell.ts";

/**
 * Runs `program` and ends the process with its exit code; an `ExitError` is printed on stderr, and other errors are
 * rethrown.
 */
export async function runProcess(program: (shell: NodeShell) => Promise<number>): Promise<never> {
  const shell = new NodeShell();
  try {
    return shell.exit(await program(shell));
  } catch (error) {
    if (!(error instanceof ExitError)) throw error;
    if (error.message !== "") shell.err(`Error: ${error.message}\n`);
    return shell.exit(error.exitCode);
  }
}
