/** Runs one command line for an etcdctl comparison. Can interrupt commands that never exit, such as `watch`. */
import { Program, type ProgramOptions } from "../../harness/index.ts";

/** The output of a command, and how it exited; `exit` is undefined if it was interrupted. */
export interface StepOutput {
  readonly stdout: Buffer;
  readonly stderr: string;
  readonly lines: number;
  readonly exit: string | undefined;
}

/**
 * Options of `runCommand`. The command gets SIGINT once it has printed `untilLines` lines, if set, and been silent for
 * `silenceMs`.
 */
export interface StepOptions extends ProgramOptions {
  readonly untilLines: number | undefined;
  readonly silenceMs: number;
}

/** Runs a command until it exits or is interrupted. */
export async function runCommand(command: readonly string[], options: StepOptions): Promise<StepOutput> {
  const { untilLines, silenceMs } = options;
  const program = new Program(command, { ...options, keepsInputOpen: untilLines !== undefined, encoding: "latin1" });
  let lines = 0;
  let isInterrupted = false;
  let silence: NodeJS.Timeout | undefined;
  program.child.stdout?.on("data", (text: string) => {
    lines += text.split("\n").length - 1;
    if (untilLines === undefined || lines < untilLines || isInterrupted) return;
    clearTimeout(silence);
    silence = setTimeout(() => {
      isInterrupted = true;
      program.child.kill("SIGINT");
    }, silenceMs);
  });
  const { code, signal } = await program.exited;
  const stdout = Buffer.from(program.stdout, "latin1");
  const stderr = Buffer.from(program.stderr, "latin1").toString();
  return { stdout, stderr, lines, exit: isInterrupted ? undefined : `exit ${signal ?? code}` };
}
