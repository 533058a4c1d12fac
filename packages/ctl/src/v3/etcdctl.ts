/** Runs a command line of `etcdctl` for the v3 API. */
import { type Command, namesCommand, type Program, runProgram } from "../cli/index.ts";
import type { Shell } from "../ports/index.ts";
import { frequentRoot } from "./frequent-commands.ts";
import { Session } from "./session.ts";

/** Runs one command line and returns its exit code. Rejects with an ExitError on failure. */
export async function runEtcdctl(shell: Shell): Promise<number> {
  let session: Session | undefined;
  const program: Program<Session> = {
    root: await rootFor(shell.words),
    helpNote: 'Use "etcdctl options" for a list of global command-line options (applies to all commands).',
    output: shell,
    contextOf: (invocation) => {
      session = new Session(invocation, { shell, program });
      return session;
    },
  };
  return runProgram(program, shell.words).finally(() => session?.close());
}

/** Help, completion and abbreviated names depend on all commands, so only a full name does without the whole tree. */
async function rootFor(words: readonly string[]): Promise<Command<Session>> {
  return namesCommand(frequentRoot, words) ? frequentRoot : (await import("./all-commands.ts")).rootCommand;
}
