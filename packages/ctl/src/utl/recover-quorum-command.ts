/** `etcdutl recover-quorum`: the form of `recover --keep this` that always makes the member the only one. */
import { type Command, type Flag, switchFlag, textFlag } from "../cli/index.ts";
import { commandError, failCommand } from "../ports/index.ts";
import type { UtlSession } from "./utl-session.ts";

/** The flags for the places outside the data directory that a member writes to. */
export const locationFlags: readonly Flag[] = [
  textFlag("wal-dir", "Path to the WAL directory (default: that of the last start)"),
  textFlag("backup-url", "URL of the continuous backup (default: that of the last start)"),
];

/** Defines the command `etcdutl recover-quorum`. */
export const recoverQuorumCommand: Command<UtlSession> = {
  use: "recover-quorum --data-dir {dir} [options]",
  short: "Makes a stopped member the only member of its cluster; see also recover --keep this",
  long: `Run it on one surviving member. It reports which writes can be lost, and whether the backup has more. The member's next start,
with the same flags, removes all other members, unless its data has changed since. Members with --join then join again; those
with writes that the survivor lacks keep them and wait for "etcdutl recover".

It is refused while the witness shows that other members may be serving. Finding that out takes up to 15 s. It fences the witness,
which stops the old members, so use --drill to practice on a copy.`,
  flags: [
    textFlag("data-dir", "Path to the data directory", { isRequired: true }),
    textFlag(
      "once",
      "Do nothing if this token was used before or there is no data, for a command that runs before every start",
    ),
    switchFlag("dry-run", "Only report what the recovery would lose"),
    switchFlag("cancel", "Withdraw a recovery before the member's next start"),
    switchFlag(
      "accept-data-loss",
      "Stop the members that use the witness, and let members set aside the writes that the survivor lacks",
    ),
    switchFlag("drill", "Make a copy a separate cluster at another peer URL, and leave the witness to the original"),
    ...locationFlags,
  ],
  async run(session) {
    const { flags, shell } = session;
    if (flags.isOn("cancel") && flags.isOn("dry-run")) throw commandError("--cancel and --dry-run cannot be combined");
    if (flags.isOn("drill") && flags.isOn("accept-data-loss"))
      throw commandError("--drill and --accept-data-loss cannot be combined: a drill stops no member");

    const report = await (flags.isOn("cancel") ? cancelRecovery(session) : request(session)).catch(failCommand);
    shell.out(`${report}\n`);
  },
};

async function request({ flags, files, shell }: UtlSession): Promise<string> {
  const dataDir = flags.text("data-dir");
  const once = flags.text("once") || undefined;

  const outcome = await files.recoverQuorum(dataDir, {
    once,
    timeoutMs: flags.durationMs("timeout"),
    walDir: flags.text("wal-dir") || undefined,
    backupUrl: flags.text("backup-url") || undefined,
    acceptsLoss: flags.isOn("accept-data-loss"),
    isDrill: flags.isOn("drill"),
    isDryRun: flags.isOn("dry-run"),
    onReport: (lines) => shell.out(lines.map((line) => `${line}\n`).join("")),
  });
  if (outcome === "noData" && once === undefined) throw new Error(`${dataDir} holds no member's data`);

  const start = flags.isOn("drill")
    ? "Start this copy with other peer and client URLs, and without --join or --backup-url. " +
      "It becomes a separate cluster."
    : "Start this member with its usual flags. It becomes the only member; then start the others.";
  const reports = {
    scheduled: `${start} Until then, --cancel undoes this.`,
    planned: "Nothing was changed. To recover, repeat the command without --dry-run.",
    tokenUsed: `Nothing to do: token ${once} has been used.`,
    noData: `Nothing to do: ${dataDir} holds no member's data.`,
  };
  return reports[outcome];
}

/** Withdraws a choice that the member has not acted on, and returns the line for the operator. */
export async function cancelRecovery({ flags, files }: UtlSession, dataDir = flags.text("data-dir")): Promise<string> {
  const wasRequested = await files.cancelRecovery(dataDir, flags.durationMs("timeout"));
  return wasRequested ? "Canceled the recovery." : "Nothing to do: no recovery is requested.";
}
