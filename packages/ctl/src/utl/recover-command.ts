/** `etcdutl recover`: lists the data that a member can go on with, and carries out the operator's choice. */
import type { Command } from "../cli/index.ts";
import { ExitError, exitCodes } from "../ports/index.ts";
import { archiveFlags } from "./archive-source.ts";
import { cancelRecovery, locationFlags } from "./recover-quorum-command.ts";
import type { UtlSession } from "./utl-session.ts";

const keeps = ["this", "cluster", "backup"] as const;

/** Defines the command `etcdutl recover`. */
export const recoverCommand: Command<UtlSession> = {
  use: "recover --data-dir {dir} [--keep this|cluster|backup | --as-copy]",
  short: "Shows which data a stopped or waiting member can go on with, and carries out your choice",
  long: `Without a choice, it lists the histories and what each choice loses, and changes nothing. No choice deletes a file.

  --keep this     Go on with this member's data. Unless a majority has the same history, it becomes the only member.
  --keep cluster  Set this member's data aside, and join as a new member. The others must have a leader.
  --keep backup   Set this member's data aside, and restore the continuous backup. It becomes the only member.
  --as-copy       Make a copy of a data directory a separate cluster, at other URLs, and leave the original alone.

A server that logs "waiting for an operator" may keep running, and acts on the choice by itself. Stop any other first.`,
  example: "  etcdutl recover --data-dir /var/lib/etcd\n  etcdutl recover --data-dir /var/lib/etcd --keep this",
  flags: [
    { name: "data-dir", kind: "string", preset: "", usage: "Path to the data directory", isRequired: true },
    {
      name: "keep",
      kind: "string",
      preset: "",
      usage: "The data to keep: this, cluster or backup",
      choices: keeps,
      isSingle: true,
    },
    { name: "as-copy", kind: "bool", preset: "false", usage: "Make this copy a separate cluster" },
    { name: "cancel", kind: "bool", preset: "false", usage: "Withdraw a choice that the member has not acted on yet" },
    {
      name: "accept-data-loss",
      kind: "bool",
      preset: "false",
      usage: "With --keep this: go on although other members run or have more, and let them set their writes aside",
    },
    ...locationFlags,
    ...archiveFlags.map((flag) => ({ ...flag, isSingle: true })),
  ],
  async run(session) {
    const { flags, files, shell } = session;
    const keep = keepOf(session);
    const print = (lines: readonly string[]) =>
      shell.out(lines.map((line) => `${line.replace(/\p{Cc}/gu, " ")}\n`).join(""));

    try {
      if (flags.isOn("cancel")) return print([await cancelRecovery(session)]);

      await files.chooseHistory(flags.text("data-dir"), {
        keep,
        timeoutMs: flags.durationMs("timeout"),
        walDir: flags.text("wal-dir") || undefined,
        backupUrl: flags.text("backup-url") || undefined,
        keyFile: flags.text("backup-key-file") || undefined,
        timeline: flags.text("timeline") || undefined,
        acceptsLoss: flags.isOn("accept-data-loss"),
        onReport: print,
      });
    } catch (error) {
      throw new ExitError(exitCodes.error, (error as Error).message);
    }
  },
};

/** Returns the choice in the flags, if there is one. Throws an ExitError if the flags contradict each other. */
function keepOf({ flags, args }: UtlSession): (typeof keeps)[number] | "copy" | undefined {
  const refuse = (message: string) => new ExitError(exitCodes.badArgs, message);
  if (args.length > 0) throw refuse(`unexpected argument ${JSON.stringify(args[0])}: pass the choice as --keep`);

  const keep = keeps.find((one) => one === flags.text("keep"));
  if (flags.isSet("keep") && keep === undefined)
    throw refuse(`invalid --keep ${JSON.stringify(flags.text("keep"))}: use this, cluster or backup`);
  if ([keep !== undefined, flags.isOn("as-copy"), flags.isOn("cancel")].filter(Boolean).length > 1)
    throw refuse("--keep, --as-copy and --cancel cannot be combined");
  if (flags.isOn("accept-data-loss") && keep !== "this") throw refuse("--accept-data-loss needs --keep this");
  if (flags.isSet("timeline") && keep !== "backup") throw refuse("--timeline needs --keep backup");

  return flags.isOn("as-copy") ? "copy" : keep;
}
