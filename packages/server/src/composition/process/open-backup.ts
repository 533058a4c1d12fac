/** Opens the destination of a server's continuous backup. */
import { openArchive } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { BackupOptions } from "../../features/backup/index.ts";

/** Returns undefined without `--backup-url`. Rejects if the key file is invalid; an unreachable destination is not an error here. */
export async function openBackup({ backup, dataDir }: ServerConfig): Promise<BackupOptions | undefined> {
  return backup && { ...backup, store: await openArchive({ ...backup, dataDir }) };
}
