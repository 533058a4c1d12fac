/**
 * Adds `--journal-url` to `snapshot restore`: the restore goes to a temporary directory, and from there into a new
 * journal.
 */
import { type Command, singleFlag, textFlag } from "../cli/index.ts";
import { commandError, ExitError, usageError } from "../ports/index.ts";
import type { UtlSession } from "./utl-session.ts";

/**
 * The flags that describe a Raft member. They are rejected with `--journal-url`, because a journal does not use Raft.
 */
const raftFlags = ["name", "wal-dir", "initial-cluster", "initial-cluster-token", "initial-advertise-peer-urls"];

/**
 * Returns the restore command with `--journal-url` added. If that flag is not set, the command behaves as the original.
 */
export function withJournalTarget(restore: Command<UtlSession>): Command<UtlSession> {
  const usage = "Restore to a new journal in this PostgreSQL database; --data-dir then only holds temporary files";
  return {
    ...restore,
    flags: [...(restore.flags ?? []), singleFlag(textFlag("journal-url", usage))],
    async run(session) {
      const { flags, files, shell } = session;
      if (!flags.isSet("journal-url")) return restore.run!(session);

      const raftFlag = raftFlags.find((name) => flags.isSet(name));
      if (raftFlag !== undefined) throw usageError(`--${raftFlag} cannot be used with --journal-url`);

      const restoring = files.restoreToJournal({
        url: flags.text("journal-url"),
        scratchDir: flags.text("data-dir") || undefined,
        restore: async (dataDir) => {
          flags.set(flags.flag("data-dir")!, dataDir);
          await restore.run!(session);
          shell.err("uploading that temporary directory to the journal\n");
        },
      });
      const location = await restoring.catch((error: Error) => {
        throw error instanceof ExitError ? error : commandError(error.message);
      });
      shell.err(`created the journal at ${location}: start servers with --journal-url and empty data directories\n`);
    },
  };
}
