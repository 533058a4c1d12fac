/** Errors for a data directory that has a store but no WAL. The usual cause is a missing `--wal-dir`. */

import { refuseJournalDirectory } from "../../journal/journal-directory.ts";
import { readAppliedIndex } from "../../mvcc/index.ts";
import { type MemberOptions, type MemberPorts, memberPaths } from "../member-options.ts";

/** Returns the error for member data at `path` whose WAL is not in `wal`. */
export function missingLog({ path, wal }: { readonly path: string; readonly wal: string }): Error {
  return new Error(
    `${path} belongs to a member whose WAL is not in ${wal}: set --wal-dir to its location. ` +
      "If a restore was interrupted, empty the data directory and restore again",
  );
}

/** Throws if a directory without a WAL has a live store. A new member creates its WAL first, so the WAL must be missing. */
export async function refuseStoreWithoutLog(
  { disk, openBackend }: Pick<MemberPorts, "disk" | "openBackend">,
  options: Pick<MemberOptions, "dataDir" | "walDir">,
): Promise<void> {
  await refuseJournalDirectory(disk, options);
  const { member, store, wal } = memberPaths(options);
  // Check first, because opening the backend would create the store.
  if ((await disk.stat(store)) === undefined) return;
  const backend = openBackend(store);
  const appliedIndex = readAppliedIndex(backend);
  await backend.close();
  if (appliedIndex > 0) throw missingLog({ path: store, wal });
  // Earlier releases restored without a marker file.
  throw new Error(`${store} has no WAL in ${wal}, so a restore was interrupted: remove ${member} and restore again`);
}
