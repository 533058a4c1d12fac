/**
 * Restores to a PostgreSQL journal through a temporary data directory, so that every kind of restore supports a journal
 * as its target.
 */
import { LmdbBackend, NodeDisk, NodeRandom, openSha256, PostgresJournal } from "../../adapters/index.ts";
import { checkRestorable, JournalUnavailableError, restoreJournal } from "../../features/journal/index.ts";
import { memberPaths } from "../../member/index.ts";
import { silentLogger } from "../../ports/index.ts";

/** The URL of the journal to restore to, and the function that restores the data for it. */
export interface JournalRestore {
  readonly url: string;
  /** The parent directory of the temporary data directory. It needs enough free space for the store. */
  readonly scratchDir: string;
  /** Restores the data into `dataDir`, a temporary data directory that does not exist yet. */
  restore(dataDir: string): Promise<void>;
}

/**
 * Restores into a new journal, and returns its location without the password. Rejects if the database already holds a
 * journal.
 */
export async function restoreToJournal({ url, scratchDir, restore }: JournalRestore): Promise<string> {
  const database = new PostgresJournal(url, { log: silentLogger });
  const random = new NodeRandom();
  const dataDir = `${scratchDir}/etcd-restore-${random.uint64().toString(16)}`;
  try {
    await checkRestorable(database);
    await restore(dataDir);
    const backend = LmdbBackend.open(memberPaths({ dataDir, walDir: undefined }).store);
    await restoreJournal({ database, openDigest: openSha256, random }, backend).finally(() => backend.close());
    return database.location;
  } catch (error) {
    if (!(error instanceof JournalUnavailableError)) throw error;
    throw new Error(
      `cannot write to the journal at ${database.location}: ${error.message}. Check --journal-url, then restore again`,
    );
  } finally {
    await database.close();
    await new NodeDisk().remove(dataDir);
  }
}
