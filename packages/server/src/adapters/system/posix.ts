/** The calls that Linux and macOS have in common. */
import { constants } from "node:os";
import { cFunction, nativeLibrary } from "./native-libraries.ts";

/** The rules for files on both systems. */
export const posixFiles = { syncFlags: "r", protectsOpenFiles: false, sharedModeBits: 0o077 } as const;

/** Takes the lock of flock(2), with `LOCK_EX | LOCK_NB`. */
export function tryFlock(descriptor: number): boolean {
  return wasLocked(cFunction("int flock(int, int)")(descriptor, 2 | 4));
}

/** Reads the result of a C function that has just tried a lock. Throws unless it succeeded, or met another holder. */
export function wasLocked(result: number): boolean {
  if (result === 0) return true;

  const errno = nativeLibrary("koffi").errno();
  if (errno === constants.errno.EAGAIN || errno === constants.errno.EACCES) return false;
  const code = process.getBuiltinModule("node:util").getSystemErrorName(-errno);
  throw Object.assign(new Error(`${code}: the file cannot be locked`), { code, errno: -errno });
}
