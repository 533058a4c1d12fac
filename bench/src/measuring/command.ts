/** Handles the options, signals and exit codes of the benchmark commands. */

/** Runs a benchmark, and returns 0, or 1 after printing the error that it threw. */
export async function runCommand(run: () => Promise<void>): Promise<number> {
  // `process.exit` runs the handlers that kill the members and remove their files; a signal's default action would skip
  // them.
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));

  try {
    await run();
    return 0;
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    return 1;
  }
}

/** Parses the value of an option, and throws unless it is a positive number. */
export function positive(option: string, text: string): number {
  if (!(Number(text) > 0)) throw new Error(`${option} must be a positive number, not "${text}"`);
  return Number(text);
}
