/** Maps `node:fs` errors to the fixed set of `DiskError` codes, with the original error as the cause. */
import { constants } from "node:os";
import { DiskError, type DiskErrorCode, diskErrorCodes } from "../../ports/index.ts";

const codes: Readonly<Record<string, DiskErrorCode>> = {
  ENOENT: diskErrorCodes.notFound,
  ENOTDIR: diskErrorCodes.notFound,
  EEXIST: diskErrorCodes.exists,
  EISDIR: diskErrorCodes.exists,
  ENOTEMPTY: diskErrorCodes.exists,
  ENOSPC: diskErrorCodes.noSpace,
  EFBIG: diskErrorCodes.noSpace,
  EMFILE: diskErrorCodes.noDescriptors,
  ENFILE: diskErrorCodes.noDescriptors,
  ENOMEM: diskErrorCodes.noMemory,
  EACCES: diskErrorCodes.denied,
  EPERM: diskErrorCodes.denied,
  EROFS: diskErrorCodes.denied,
};

/** Returns the `DiskError` for a failure of `operation` on `path`. */
export function nodeDiskError(error: unknown, at: { operation: string; path: string }): DiskError {
  if (error instanceof DiskError) return error;
  const { code = "", errno } = (error ?? {}) as NodeJS.ErrnoException;
  // Node has no name for EDQUOT.
  const known = errno === -constants.errno.EDQUOT ? diskErrorCodes.noSpace : codes[code];
  return new DiskError(known ?? diskErrorCodes.io, { ...at, cause: error });
}
