/** `etcdutl snapshot`, `hashkv`, `defrag`, `export`, `backup` and `migrate`. */

import {
  type Command,
  checkOutputPath,
  countFlag,
  numberFlag,
  onlyArgument,
  switchFlag,
  textFlag,
  withSingleFlags,
} from "../cli/index.ts";
import { commandError, ExitError, type RestoreSettings, usageError } from "../ports/index.ts";
import { formatBytes } from "../print/index.ts";
import { checkV2Data, warnOfLeftOut } from "../v3/index.ts";
import { archiveCommands, archiveRestoreFlags, refuseArchiveFlags, restoreFromArchive } from "./archive-commands.ts";
import { hashKeys, isDamage, readingDatabase, statusOf } from "./database-file.ts";
import { describeDropped } from "./describe-dropped.ts";
import { withJournalTarget } from "./journal-target.ts";
import { restoreIfExport } from "./restore-export.ts";
import { verifyChecksum, verifyForRestore } from "./snapshot-checksum.ts";
import type { UtlSession } from "./utl-session.ts";

const failed = (error: unknown): ExitError => {
  return error instanceof ExitError ? error : commandError((error as Error).message);
};

const sameToolAdvice = "Restore all members with this tool: one that omits v2 data assigns another cluster ID.";

const raiseNotice =
  "the cluster will start at a raised revision, so that watchers and caches reload; " +
  "to keep the revision and the key history, restore with --bump-revision 0\n";

const statusCommand: Command<UtlSession> = {
  use: "status <filename>",
  short: "Gets backend snapshot status of a given file",
  long: "Prints a snapshot's hash, revision, number of keys, size and storage version.",
  async run(session) {
    const path = onlyArgument(session, "snapshot status requires exactly one argument");

    const status = await readingDatabase(session.files, path, async (database, file) => {
      await verifyChecksum(session, file);
      const found = await statusOf(database);

      // Scripts parse the standard output, which therefore stays that of Go's etcdutl.
      const v2Data = await checkV2Data(session.shell, database);
      if (v2Data !== undefined && session.shell.isTerminal) session.shell.err(`the snapshot also holds: ${v2Data}\n`);
      return found;
    });
    const { hash, revision, totalKey, totalSize, version } = status;
    const row = [hash.toString(16), String(revision), String(totalKey), formatBytes(totalSize), version];
    session.show({
      simple: () => [`${row.join(", ")}\n`],
      fields: () => [
        `"Hash" : ${hash}\n"Revision" : ${revision}\n"Keys" : ${totalKey}\n"Size" : ${totalSize}\n` +
          `"Version" : ${version}\n`,
      ],
      json: () => JSON.stringify(status),
      table: () => ({ titles: ["hash", "revision", "total keys", "total size", "version"], rows: [row] }),
    });
  },
};

const restoreCommand: Command<UtlSession> = {
  use: "restore <filename | url> --data-dir {output dir} [options]",
  short: "Restores an etcd member snapshot to an etcd directory",
  long: `Creates a data directory from a snapshot, for one member of a new cluster.

Run it once for each member, with the same snapshot and the same --initial-cluster. Then start each member on its data directory.

The file can also be the output of "etcdctl export" without a prefix. Its keys keep their revisions.

With the URL of a continuous backup (file:///dir or s3://bucket/prefix), it restores the newest point, or that of --to-revision,
--to-time or --to-index.

The restored cluster raises its revision above all that clients may have seen, and marks it compacted, so that watchers and caches
reload. --bump-revision sets the increase instead, and --bump-revision 0 keeps the revision and the history.`,
  flags: [
    textFlag("data-dir", "Path to the output data directory"),
    textFlag("wal-dir", "Path to the WAL directory (use --data-dir if none given)"),
    textFlag("initial-cluster", "Initial cluster configuration for restore bootstrap", {
      preset: "default=http://localhost:2380",
    }),
    textFlag("initial-cluster-token", "Initial cluster token for the etcd cluster during restore bootstrap", {
      preset: "etcd-cluster",
    }),
    textFlag("initial-advertise-peer-urls", "List of this member's peer URLs to advertise to the rest of the cluster", {
      preset: "http://localhost:2380",
    }),
    textFlag("name", "Human-readable name for this member", { preset: "default" }),
    switchFlag("skip-hash-check", "Ignore snapshot integrity hash value (required if copied from data directory)"),
    countFlag("initial-memory-map-size", "Ignored; accepted for compatibility", { hidden: true }),
    countFlag("bump-revision", "Increase the latest revision by exactly this much; 0 keeps it and the history"),
    switchFlag(
      "mark-compacted",
      "Mark the latest revision after restore as the point of scheduled compaction " +
        "(required if --bump-revision > 0, disallowed otherwise)",
    ),
    switchFlag("drop-v2", "Leave out the v2 keys, users and roles of a snapshot file, as Go's etcdutl does"),
    ...archiveRestoreFlags,
  ],
  async run(session) {
    const { flags, shell } = session;
    const where = flags.isSet("journal-url") ? "forJournal" : "atStart";
    const raise = flags.isSet("bump-revision") ? undefined : where;

    await restore(session, raise);
    if (raise !== undefined) shell.err(raiseNotice);
  },
};

async function restore(session: UtlSession, raise: RestoreSettings["raise"]): Promise<void> {
  const { flags, shell } = session;
  const path = onlyArgument(session, "snapshot restore requires exactly one argument");

  const name = flags.text("name");
  const dataDir = flags.text("data-dir") || `${name}.etcd`;
  const member = {
    name,
    dataDir,
    walDir: flags.text("wal-dir") || undefined,
    initialCluster: flags.text("initial-cluster"),
    initialClusterToken: flags.text("initial-cluster-token"),
    advertisePeerUrls: flags.text("initial-advertise-peer-urls").split(","),
    raise,
  };
  const dropsV2 = flags.isOn("drop-v2");
  if (dropsV2 && session.archives.isUrl(path)) throw usageError("--drop-v2 requires a snapshot file");
  if (session.archives.isUrl(path)) return await restoreFromArchive(session, member);

  refuseArchiveFlags(session);
  const revisionBump = Number(flags.integer("bump-revision"));
  if (revisionBump > 0 !== flags.isOn("mark-compacted"))
    throw usageError("--mark-compacted required if --revision-bump > 0");
  if (await restoreIfExport(session, { path, restoring: { ...member, revisionBump } })) return;

  const v2Data = await restoreSnapshotFile(session, path, { ...member, revisionBump, dropsV2 });
  if (v2Data !== undefined) shell.err(dropsV2 ? `dropped: ${v2Data}\n` : `restored: ${v2Data}. ${sameToolAdvice}\n`);
  shell.err(`restored snapshot ${path} to ${dataDir}\n`);
}

/** Verifies a snapshot file, and restores it into a new data directory. Describes its v2 data, if any. */
export function restoreSnapshotFile(
  session: UtlSession,
  path: string,
  member: RestoreSettings & { readonly dropsV2?: boolean },
): Promise<string | undefined> {
  return readingDatabase(session.files, path, async (database, file) => {
    const verify = () => verifyForRestore(session, { database, file });
    await session.files.restore(database, { ...member, verify }).catch((error: Error) => {
      throw isDamage(error) ? error : failed(error);
    });
    return checkV2Data(session.shell, database);
  });
}

/** Defines `etcdutl snapshot` and its subcommands. */
export const snapshotCommand: Command<UtlSession> = {
  use: "snapshot <subcommand>",
  short: "Manages etcd node snapshots",
  commands: [withJournalTarget(restoreCommand), statusCommand, ...archiveCommands.map(withSingleFlags)],
  elsewhere: { command: "etcdctl snapshot", words: "save backup-status" },
};

/** Defines the command `etcdutl hashkv`. */
export const hashKvCommand: Command<UtlSession> = {
  use: "hashkv <filename>",
  short: "Prints the KV history hash of a given file",
  argumentCount: 1,
  flags: [numberFlag("rev", "maximum revision to hash (default: latest revision)")],
  async run(session) {
    session.checkFormat();
    const revision = Number(session.flags.integer("rev"));
    const found = await readingDatabase(session.files, session.args[0]!, async (database, file) => {
      await verifyChecksum(session, file);
      return hashKeys(database, revision);
    });
    const { hash, hashRevision, compactRevision } = found;
    const row = [hash, hashRevision, compactRevision].map(String);
    session.show({
      simple: () => [`${row.join(", ")}\n`],
      fields: () => [`"Hash" : ${hash}\n"Hash revision" : ${hashRevision}\n"Compact revision" : ${compactRevision}\n`],
      json: () => JSON.stringify(found),
      table: () => ({ titles: ["hash", "hash revision", "compact revision"], rows: [row] }),
    });
  },
};

/** Exits with an error unless the directory contains an etcd-ts store. */
async function checkDirectory({ files }: UtlSession, dataDir: string): Promise<void> {
  if (await files.hasStore(dataDir)) return;
  throw commandError(`stat ${dataDir}/member/store: no such file or directory`);
}

/** Defines the command `etcdutl defrag`. */
export const defragCommand: Command<UtlSession> = {
  use: "defrag",
  short: "Defragments the storage of the etcd",
  flags: [textFlag("data-dir", "Required. Defragments a data directory not in use by etcd.", { isRequired: true })],
  async run(session) {
    const dataDir = session.flags.text("data-dir");
    try {
      await session.files.defragment(dataDir, session.flags.durationMs("timeout"));
    } catch (error) {
      throw commandError(`Failed to defragment etcd data[${dataDir}] (${failed(error).message})`);
    }
    session.shell.err(`finished defragmenting directory ${dataDir}\n`);
  },
};

/** Defines the command `etcdutl export`, for migrating back to Go etcd. */
export const exportCommand: Command<UtlSession> = {
  use: "export --data-dir {dir}",
  short: "Converts the data directory of a stopped member for use by Go etcd, or saves a snapshot of it",
  long: `Writes the store of a stopped member as Go etcd's bbolt database, member/snap/db.

Go etcd can then run as this member: start the release that matches the cluster version, with the same flags.
State that Go etcd lacks is dropped, and listed. To write keys and values as JSON Lines, use "etcdctl export" instead.

With --snapshot, it saves a snapshot for "etcdutl snapshot restore" instead. That includes the writes that a crash has left
only in the WAL, which member/snap/db lacks.

The data directory of a journal server (--journal-url) always gives a snapshot, by default member/snap/db. Use it to
create a new journal when the database is lost.`,
  flags: [
    textFlag("data-dir", "Path to the data directory", { isRequired: true }),
    textFlag("wal-dir", "Path to the WAL directory (use --data-dir if none given)"),
    textFlag("snapshot", "Save a snapshot to this file, and convert nothing"),
    switchFlag(
      "skip-wal",
      "With --snapshot, save the store alone because the WAL is lost or corrupt; the last writes may be missing",
    ),
    switchFlag("drop-v2", "Drop the v2 keys when exporting to etcd 3.6 or later, which has no v2 store"),
  ],
  async run(session) {
    const { flags, files, shell } = session;
    const dataDir = flags.text("data-dir");
    await checkDirectory(session, dataDir);

    const exporting = { dataDir, walDir: flags.text("wal-dir") || undefined, dropsV2: flags.isOn("drop-v2") };
    const snapshot = { snapshotPath: flags.text("snapshot") || undefined, skipsWal: flags.isOn("skip-wal") };
    if (snapshot.skipsWal && snapshot.snapshotPath === undefined) throw usageError("--skip-wal requires --snapshot");
    if (snapshot.snapshotPath !== undefined) await checkOutputPath(shell, snapshot.snapshotPath);

    const {
      path,
      clusterVersion,
      dropped,
      warnings = [],
      walEntryCount,
      way,
      held,
    } = await files.exportStore({ ...exporting, ...snapshot }, flags.durationMs("timeout")).catch((error) => {
      throw failed(error);
    });

    warnOfLeftOut(shell, { name: "the export", way, held });
    if (walEntryCount !== undefined) {
      const origin = walEntryCount === 0 ? "" : `, with ${walEntryCount} entries that were only in the WAL`;
      return shell.err(`saved a snapshot to ${path}${origin}; restore it with "etcdutl snapshot restore"\n`);
    }

    const release = clusterVersion === undefined ? "etcd" : `etcd ${clusterVersion.replace(/\.0$/, "")}`;
    shell.err(`exported the store to ${path}, for ${release}\n`);
    shell.err(describeDropped(dropped));
    for (const warning of warnings) shell.err(`${warning}\n`);
  },
};

/** The `etcdutl backup` command, which also implements `ETCDCTL_API=2 etcdctl backup`. */
export const backupCommand: Command<UtlSession> = {
  use: "backup",
  short: "Backs up the v2 data of a member",
  isHidden: true,
  flags: ["data-dir", "wal-dir", "backup-dir", "backup-wal-dir"].map((name) => {
    return textFlag(name, "", { isRequired: !name.includes("wal") });
  }),
  async run({ flags, files, shell }) {
    const place = (data: string, wal: string) => ({ dataDir: flags.text(data), walDir: flags.text(wal) || undefined });

    await files.backUp(place("data-dir", "wal-dir"), place("backup-dir", "backup-wal-dir")).catch((error) => {
      throw failed(error);
    });
    shell.err("A v2 backup has no v3 keys, users or roles: after a restore, v3 authentication is disabled.\n");
  },
};

/**
 * Defines the command `etcdutl migrate`, which changes nothing: etcd-ts has one storage format for all emulated
 * releases.
 */
export const migrateCommand: Command<UtlSession> = {
  use: "migrate",
  short: "Migrates schema of etcd data dir files to make them compatible with different etcd version",
  long:
    "Checks that a data directory is compatible with the target version. " +
    "The storage format is the same for 3.4 and later, so nothing is modified.",
  flags: [
    textFlag("data-dir", "Path to the etcd data dir", { isRequired: true }),
    textFlag(
      "target-version",
      'Target etcd version to migrate contents of data dir. Minimal value 3.5. Format "X.Y" for example 3.6.',
      { isRequired: true },
    ),
    switchFlag("force", "Ignore migration failure and forcefully override storage version. Not recommended."),
  ],
  async run(session) {
    const target = session.flags.text("target-version");
    const [, major, minor] = /^(\d+)\.(\d+)$/.exec(target) ?? [];
    if (target.split(".").length !== 2)
      throw usageError(`wrong target version format, expected "X.Y", got "${target}"`);
    if (major === undefined) throw usageError(`failed to parse target version: ${target}`);
    if (Number(major) < 3 || (major === "3" && Number(minor) < 5)) {
      throw usageError(`target version "${target}" not supported. Minimal "3.5"`);
    }

    await checkDirectory(session, session.flags.text("data-dir"));
    session.shell.err(`storage version up-to-date: ${target}\n`);
  },
};
