/** Checks that a journal is the one that this server belongs to, and that it may be used. */
import { formatId } from "../../state/membership/index.ts";
import { type JournalDatabase, JournalError, type JournalHead, journalFormat } from "./database.ts";

/** The stop reason of a journal while `etcdutl snapshot restore` fills it. */
export const restoringReason = "a snapshot restore has not finished";

/** Throws a `JournalError` unless a server of this cluster may use the journal. */
export function checkHead(
  head: JournalHead,
  own: { readonly clusterId: bigint; readonly database: JournalDatabase },
): void {
  const { clusterId, database } = own;
  const { location, setting } = database;
  if (head.format !== journalFormat) {
    throw new JournalError(
      `the journal at ${location} has format ${head.format}, ` +
        `but this release supports only format ${journalFormat}: upgrade this server`,
    );
  }

  if (head.clusterId !== clusterId) {
    throw new JournalError(
      `the journal at ${location} belongs to cluster ${formatId(head.clusterId)}, ` +
        `but this server's data directory belongs to cluster ${formatId(clusterId)}. Check ${setting}. ` +
        "To join that journal, start with an empty data directory",
    );
  }

  if (head.stopReason !== undefined) throw stoppedError(location, head.stopReason);
}

/** Returns the error for a journal that has a stop reason. */
export function stoppedError(location: string, reason: string): JournalError {
  const advice =
    reason === restoringReason
      ? 'Wait for "etcdutl snapshot restore", or run it again if it was interrupted'
      : 'No server can use it until you follow "Recover from lost entries" in docs/journal.md, ' +
        "or start an embedded server with the option acceptDataLoss";
  return new JournalError(`the journal at ${location} is stopped: ${reason}. ${advice}`);
}
