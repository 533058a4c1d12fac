/** Opens the object store of an archive. The S3 and LZ4 libraries are loaded here, on first use. */
import { parseArchiveUrl } from "../../features/backup/archive/index.ts";
import type { ObjectStore } from "../../ports/index.ts";
import { FolderStore } from "./folder-store.ts";
import { readKeyFiles } from "./read-key-file.ts";

/** The location of an archive and its encryption key. */
export interface ArchiveAccess {
  readonly url: string;
  /**
   * The path of the key file, or several paths separated by commas. The first key encrypts, and every key can decrypt.
   */
  readonly keyFile?: string | undefined;
  /**
   * The data directory of the member that writes to the archive. A folder archive on the same file system stops writing
   * before that file system is full.
   */
  readonly dataDir?: string | undefined;
}

/**
 * Opens an archive without contacting the destination. The caller closes it. Rejects if the URL or the key file is
 * invalid.
 */
export async function openArchive({ url, keyFile, dataDir }: ArchiveAccess): Promise<ObjectStore> {
  const location = parseArchiveUrl(url);
  const keys = keyFile === undefined ? { keys: [] } : await readKeyFiles(keyFile);
  const { SealedStore } = await import("./sealed-store.ts");
  if (location.kind === "folder") {
    // A busy machine takes seconds to start the process, which must not count as time in which the folder is silent.
    const store = new FolderStore(location, dataDir);
    await store.prepare();
    return new SealedStore(store, keys, url);
  }

  const { S3Store } = await import("./s3-store.ts");
  return new SealedStore(await S3Store.open(location), keys, url);
}
