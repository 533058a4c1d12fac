/** Errors for a data directory that has a store but no WAL. The usual cause is a missing `--wal-dir`. */

import type { Disk } from "../../ports/index.ts";
import { readAppliedIndex } from "../../state/mvcc/index.ts";
import type { MemberOptions, MemberPorts } from "../member-options.ts";
import { memberPaths } from "../member-paths.ts";

/** Returns the error for member data at `path` whose WAL is not in `wal`. */
export function missingLog({ path, wal }: { readonly path: string; readonly wal: string }): Error {
  return new Error(
    `${path} belongs to a member whose WAL is not in ${wal}: set --wal-dir to its location. ` +
      "If a restore was interrupted, empty the data directory and restore again",
  );
}

/**
 * Throws if a directory without a WAL is a journal's cache or has a backend. A new member creates its WAL before its
 * backend, so a directory with only a backend has lost its WAL or keeps it elsewhere.
 */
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

  // An empty store without a WAL comes from an interrupted restore by an earlier release, which wrote no marker file.
  throw new Error(`${store} has no WAL in ${wal}, so a restore was interrupted: remove ${member} and restore again`);
}

/** Returns the path of the file that marks a data directory as the local cache of a PostgreSQL journal. */
export function journalMarkerPath(options: Pick<MemberOptions, "dataDir" | "walDir">): string {
  return memberPaths(options).journalMarker;
}

/** Returns whether the data directory belongs to a member that uses a PostgreSQL journal. */
export async function isJournalDirectory(
  disk: Disk,
  options: Pick<MemberOptions, "dataDir" | "walDir">,
): Promise<boolean> {
  return (await disk.stat(journalMarkerPath(options))) !== undefined;
}

/** Throws if the directory is the cache of a journal, which cannot be used without that journal. */
async function refuseJournalDirectory(disk: Disk, options: Pick<MemberOptions, "dataDir" | "walDir">): Promise<void> {
  if (!(await isJournalDirectory(disk, options))) return;
  throw new Error(
    `the data directory ${options.dataDir} is the cache of a journal: start with --journal-url. ` +
      'To move the data to Raft, run "etcdctl snapshot save" on a journal server, ' +
      'or "etcdutl export" on this directory, and restore that snapshot to a new directory',
  );
}
