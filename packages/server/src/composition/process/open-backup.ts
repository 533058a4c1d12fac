/** Opens the destination of a server's continuous backup. */
import { encodeText } from "@etcd-ts/proto";
import { absolutePath, hostPathOf, openArchive, openSha256 } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { BackupOptions } from "../../features/backup/index.ts";

/**
 * Opens the archive of `--backup-url`, if that is set. Rejects if the key file is invalid, but not if the destination
 * is unreachable.
 */
export async function openBackup(
  { backup, dataDir, restoreArgs }: ServerConfig,
  open = openArchive,
): Promise<BackupOptions | undefined> {
  if (backup === undefined) return undefined;

  // The member records its key files for `etcdutl recover`, which runs in another working directory.
  const paths = backup.keyFile?.split(",").map((path) => absolutePath(path.trim()));
  const keyFile = paths?.join(",");
  const namedRestore = restoreArgs && { digest: digestOf(restoreArgs), isUsed: false };
  const opened = { ...backup, keyFile, namedRestore, uploader: hostPathOf(dataDir) };
  return { ...opened, store: await open({ ...backup, dataDir }) };
}

/** Identifies a restore by its arguments. The key file is left out: turning encryption on is no new choice. */
function digestOf(restoreArgs: readonly string[]): string {
  const chosen = restoreArgs.filter((word) => !word.startsWith("--backup-key-file="));
  const digest = openSha256();
  digest.update(encodeText(JSON.stringify(chosen)));
  return Array.from(digest.finish().subarray(0, 16), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
