/** `etcdutl recover`: lists the data that a member can go on with, and carries out the operator's choice. */

import { type Command, type Flag, switchFlag, textFlag } from "../cli/index.ts";
import { commandError, usageError } from "../ports/index.ts";
import { archiveFlags, pointFlags, pointOf } from "./archive-source.ts";
import { restoreSnapshotFile } from "./utl-commands.ts";
import type { UtlSession } from "./utl-session.ts";

const keeps = ["this", "cluster", "backup"] as const;

/** The flags that only `--keep backup` takes. */
const restoreFlags: readonly Flag[] = [
  textFlag("snapshot", "Snapshot file to restore instead of the continuous backup"),
  switchFlag("skip-hash-check", "Accept a --snapshot without a valid checksum"),
  textFlag("name", "Name of the restored member (default: that of the last start)"),
  textFlag("initial-advertise-peer-urls", "Peer URLs of the restored member (default: those of the last start)"),
  ...pointFlags,
];

/** Defines the command `etcdutl recover`. */
export const recoverCommand: Command<UtlSession> = {
  use: "recover --data-dir {dir} | --config-file {file} [--keep this|cluster|backup | --as-copy]",
  short: "Shows which data a stopped or waiting member can go on with, and carries out your choice",
  long: `Without a choice, it lists the timelines and what each choice loses, and changes nothing. No choice deletes a file.

  --keep this     Go on with this member's data. Unless a majority is on the same timeline, it becomes the only member.
  --keep cluster  Set this member's data aside, and join as a new member. The others must have a leader.
  --keep backup   Set this member's data aside, and restore the continuous backup or --snapshot. It becomes the only member.
  --as-copy       Make a copy of a data directory a separate cluster, at other URLs, and leave the original alone.

A server that logs "waiting for an operator" may keep running, and acts on the choice by itself.
Stop it first if it has no data, and stop any other server first.`,
  example: "  etcdutl recover --data-dir /var/lib/etcd\n  etcdutl recover --data-dir /var/lib/etcd --keep this",
  flags: [
    textFlag("data-dir", "Path to the data directory"),
    textFlag("config-file", "The member's config file, for its directories, name, peer URLs and backup"),
    textFlag("keep", "The data to keep: this, cluster or backup", { choices: keeps }),
    switchFlag("as-copy", "Make this copy a separate cluster"),
    switchFlag("cancel", "Withdraw a choice that the member has not acted on yet"),
    switchFlag(
      "accept-data-loss",
      "With --keep this: go on although other members run or have more, and let them set their writes aside",
    ),
    textFlag(
      "once",
      "Do nothing if this token was used before or there is no data, for a script that runs before every start",
    ),
    textFlag("wal-dir", "Path to the WAL directory (default: that of the last start)"),
    textFlag("backup-url", "URL of the continuous backup (default: that of the last start)"),
    ...restoreFlags,
    ...archiveFlags,
  ],
  async run(session) {
    const { flags, files, shell } = session;
    const keep = keepOf(session);
    const point = pointOf(session);
    const print = (lines: readonly string[]) =>
      shell.out(lines.map((line) => `${line.replace(/\p{Cc}/gu, " ")}\n`).join(""));

    try {
      const config = flags.isSet("config-file") ? await files.readMemberConfig(flags.text("config-file")) : undefined;
      const dataDir = flags.text("data-dir") || (config?.dataDir ?? "");
      if (flags.isOn("cancel")) {
        const wasRequested = await files.cancelRecovery(dataDir, flags.durationMs("timeout"));
        return print([wasRequested ? "Canceled the recovery." : "Nothing to do: no recovery is requested."]);
      }

      const path = flags.text("snapshot");
      const peerUrls = flags.text("initial-advertise-peer-urls");
      await files.chooseHistory(dataDir, {
        ...point,
        keep,
        once: flags.text("once") || undefined,
        timeoutMs: flags.durationMs("timeout"),
        walDir: flags.text("wal-dir") || config?.walDir,
        backupUrl: flags.text("backup-url") || config?.backupUrl,
        keyFile: flags.text("backup-key-file") || config?.keyFile,
        name: flags.text("name") || config?.name,
        peerUrls: peerUrls === "" ? config?.peerUrls : peerUrls.split(","),
        restoreFile: flags.isSet("snapshot")
          ? (member) => restoreSnapshotFile(session, path, member).then(() => print([`Restored ${path}.`]))
          : undefined,
        timeline: flags.text("timeline") || undefined,
        acceptsLoss: flags.isOn("accept-data-loss"),
        onReport: print,
      });
    } catch (error) {
      throw commandError((error as Error).message);
    }
  },
};

/** Returns the choice in the flags, if there is one. Throws an ExitError if the flags contradict each other. */
function keepOf({ flags, args }: UtlSession): (typeof keeps)[number] | "copy" | undefined {
  if (args.length > 0) throw usageError(`unexpected argument ${JSON.stringify(args[0])}: pass the choice as --keep`);

  const keep = keeps.find((one) => one === flags.text("keep"));
  if (flags.isSet("keep") && keep === undefined)
    throw usageError(`invalid --keep ${JSON.stringify(flags.text("keep"))}: use this, cluster or backup`);
  if ([keep !== undefined, flags.isOn("as-copy"), flags.isOn("cancel")].filter(Boolean).length > 1)
    throw usageError("--keep, --as-copy and --cancel cannot be combined");
  if (flags.isOn("accept-data-loss") && keep !== "this") throw usageError("--accept-data-loss needs --keep this");

  // An unset variable in a start script must not recover at every start.
  if (flags.isSet("once") && flags.text("once") === "") throw usageError("--once needs a token that is not empty");
  if (flags.isSet("once") && keep === undefined && !flags.isOn("as-copy"))
    throw usageError("--once needs a choice, such as --keep this");

  const ofBackup = ["timeline", ...restoreFlags.map(({ name }) => name)].filter((name) => flags.isSet(name));
  const ofArchive = ofBackup.find((name) => name === "timeline" || name.startsWith("to-"));
  if (ofBackup.length > 0 && keep !== "backup") throw usageError(`--${ofBackup[0]} needs --keep backup`);
  if (flags.isSet("snapshot") && ofArchive !== undefined)
    throw usageError(`--${ofArchive} does not apply to --snapshot`);

  // The config file of a copy usually still names the original's directories.
  if (flags.isOn("as-copy") && flags.isSet("config-file"))
    throw usageError("--as-copy takes --data-dir, not --config-file");
  if (flags.text("data-dir") === "" && !flags.isSet("config-file"))
    throw usageError("pass --data-dir or --config-file");

  return flags.isOn("as-copy") ? "copy" : keep;
}
