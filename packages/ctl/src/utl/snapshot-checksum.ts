/** Verifies the SHA-256 at the end of a snapshot. A database that was copied from a data directory has none. */
import type { BoltFile } from "@etcd-ts/bbolt";
import { blockBytes, checksumBytes, commandError, type DataFile } from "../ports/index.ts";
import { checkStructure } from "./database-file.ts";
import type { UtlSession } from "./utl-session.ts";

/** Fails the command if the checksum is wrong or cut short, and warns if the file has none. */
export async function verifyChecksum(session: UtlSession, file: DataFile): Promise<void> {
  const size = await file.sizeBytes();
  if (size % blockBytes === 0) {
    return session.shell.err("warning: the file has no SHA-256 checksum, so damaged values cannot be detected\n");
  }

  const problem =
    size % blockBytes === checksumBytes
      ? await mismatchIn(session, file)
      : `a size of ${size} bytes means that the file was truncated or appended to`;
  if (problem !== undefined) throw commandError(`snapshot file integrity check failed: ${problem}`);
}

/**
 * Fails the command unless the checksum matches. With `--skip-hash-check`, a mismatch is a warning and the structure is
 * checked.
 */
export async function verifyForRestore(
  session: UtlSession,
  { database, file }: { readonly database: BoltFile; readonly file: DataFile },
): Promise<void> {
  const hasChecksum = (await file.sizeBytes()) % blockBytes === checksumBytes;
  const mismatch = hasChecksum ? await mismatchIn(session, file) : undefined;
  if (session.flags.isOn("skip-hash-check")) {
    if (mismatch !== undefined) session.shell.err("warning: the snapshot does not match its SHA-256 checksum\n");
    return checkStructure(database);
  }
  if (!hasChecksum) throw commandError("snapshot missing hash but --skip-hash-check=false");
  if (mismatch !== undefined) throw commandError(mismatch);
}

async function mismatchIn({ files }: UtlSession, file: DataFile): Promise<string | undefined> {
  const contentBytes = (await file.sizeBytes()) - checksumBytes;
  const stored = new Uint8Array(checksumBytes);
  await file.read(stored, contentBytes);
  const computed = await files.sha256(file, contentBytes);
  if (stored.every((byte, at) => byte === computed[at])) return undefined;
  return `expected sha256 [${stored.join(" ")}], got [${computed.join(" ")}]`;
}
