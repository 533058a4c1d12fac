/** Opens the destination of a server's continuous backup. */
import { absolutePath, hostPathOf, openArchive } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { BackupOptions } from "../../features/backup/index.ts";

/**
 * Opens the archive of `--backup-url`, if that is set. Rejects if the key file is invalid, but not if the destination
 * is unreachable.
 */
export async function openBackup(
  { backup, dataDir }: ServerConfig,
  open = openArchive,
): Promise<BackupOptions | undefined> {
  if (backup === undefined) return undefined;

  // The member records its key files for `etcdutl recover`, which runs in another working directory.
  const paths = backup.keyFile?.split(",").map((path) => absolutePath(path.trim()));
  const keyFile = paths?.join(",");
  const opened = { ...backup, keyFile, uploader: hostPathOf(dataDir) };
  return { ...opened, store: await open({ ...backup, dataDir }) };
}
