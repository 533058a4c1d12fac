/** Opens the destination of a server's continuous backup. */
import { hostPathOf, openArchive } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { BackupOptions } from "../../features/backup/index.ts";

/** Opens the archive of `--backup-url`, if that is set. Rejects if the key file is invalid, but not if the destination is unreachable. */
export async function openBackup({ backup, dataDir }: ServerConfig): Promise<BackupOptions | undefined> {
  return backup && { ...backup, uploader: hostPathOf(dataDir), store: await openArchive({ ...backup, dataDir }) };
}
