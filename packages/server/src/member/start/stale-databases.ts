/**
 * Removes Go etcd's databases from `member/snap` once the backend has superseded them. They are never updated here, so
 * a job that backs up `member/snap/db` by copying it would keep saving old data and report success.
 */
import { DiskError } from "../../ports/index.ts";
import { memberPaths } from "../member-paths.ts";
import { type DatabaseImport, openDatabase } from "./import-database.ts";

/** Matches Go etcd's database, its temporary defragmentation and snapshot transfer files, and received snapshots. */
const databaseName = /^(db|db\.tmp(\.\d+)?|tmp\d+|[0-9a-f]{16}\.snap\.db)$/;

/**
 * Removes Go etcd's stale databases. Call it only once the backend is checked against the log. A failed removal is only
 * logged.
 */
export async function removeStaleDatabases(opened: DatabaseImport): Promise<void> {
  const { disk, log } = opened.ports;
  const dir = memberPaths(opened.options).snapshots;
  const names = (await disk.readdir(dir)).filter((name) => databaseName.test(name));

  // Commit before deleting: the process that imported the store may have been killed before it synced the store's
  // directory.
  if (names.length > 0) await opened.backend.commit();
  for (const name of names) {
    const path = `${dir}/${name}`;
    try {
      if (name === "db" && (await isAheadOfLog(path, opened))) {
        await disk.rename(path, `${path}.ignored`);
        log.warn("ignored a database that does not belong to this log; to use it, run `etcdutl snapshot restore`", {
          path: `${path}.ignored`,
        });
      } else {
        await disk.remove(path);
        log.warn("removed the superseded database of Go's etcd; back up with `etcdctl snapshot save`", { path });
      }
      await disk.syncDirectory(dir);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      log.error("failed to remove a stale database; delete it, and do not use it as a backup", { path, error });
    }
  }
}

/**
 * Returns whether the database is ahead of the log. Such a file was placed there manually and has data that the member
 * lacks.
 */
async function isAheadOfLog(path: string, { ports, storage }: DatabaseImport): Promise<boolean> {
  const found = await openDatabase(ports.disk, path).catch(() => undefined);
  await found?.file.close();
  return found !== undefined && found.appliedIndex > storage.raftLog.lastIndex();
}
