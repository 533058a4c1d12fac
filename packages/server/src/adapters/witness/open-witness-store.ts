/** Opens the store of a witness. The S3 library is loaded here, on first use. */
import { resolve } from "node:path";
import { parseArchiveUrl } from "../../features/backup/archive/index.ts";
import type { WitnessStore } from "../../ports/index.ts";
import { FolderWitnessStore } from "./folder-witness-store.ts";

/** The settings of the member that opens the store. */
export interface WitnessAccess {
  /** The member's data and WAL directories, which must not contain the witness. */
  readonly ownDirs: readonly string[];
  /** The timeout of one read or write. Default: 5 s. */
  readonly timeoutMs?: number;
}

/**
 * Opens a witness store without contacting it. The caller must close it. Rejects if the URL is invalid or names a
 * folder in `ownDirs`; the error message does not include the URL.
 */
export async function openWitnessStore(
  url: string,
  { ownDirs, timeoutMs = 5_000 }: WitnessAccess,
): Promise<WitnessStore> {
  const location = parseArchiveUrl(url);
  if (location.kind === "s3") {
    const { S3WitnessStore } = await import("./s3-witness-store.ts");
    return await S3WitnessStore.open(location, timeoutMs);
  }
  if (ownDirs.some((dir) => `${resolve(location.path)}/`.startsWith(`${resolve(dir)}/`)))
    throw new Error("the folder of a witness must be outside the data directory, on a third machine");
  return new FolderWitnessStore(location, timeoutMs);
}
