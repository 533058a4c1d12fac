/** Runs a command line of `etcdctl` for the v3 API. */
import { type Command, firstArgument, type Program, runProgram } from "../cli/index.ts";
import type { Shell } from "../ports/index.ts";
import { bareRoot } from "./bare-root.ts";
import { deleteCommand } from "./del.ts";
import { getCommand } from "./get.ts";
import { putCommand } from "./put.ts";
import { Session } from "./session.ts";

/**
 * Loads each command that scripts call in loops, by its name, without the code of the other commands. The smallest ones
 * are imported statically, because another file would take longer to load than they do.
 */
const frequentCommands = new Map<string, () => Command<Session> | Promise<Command<Session>>>([
  ["get", () => getCommand],
  ["put", () => putCommand],
  ["del", () => deleteCommand],
  ["txn", async () => (await import("./txn.ts")).txnCommand],
  ["endpoint", async () => (await import("./endpoint.ts")).endpointCommand],
  ["watch", async () => (await import("./watch.ts")).watchCommand],
  ["lease", async () => (await import("./lease.ts")).leaseCommand],
  ["member", async () => (await import("./member.ts")).memberCommand],
]);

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
  const load = frequentCommands.get(words[firstArgument([bareRoot], words)] ?? "");
  return load === undefined
    ? (await import("./all-commands.ts")).rootCommand
    : { ...bareRoot, commands: [await load()] };
}
