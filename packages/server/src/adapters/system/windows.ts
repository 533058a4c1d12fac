/**
 * The calls of Windows. `FlushFileBuffers`, which is Node's fsync, needs write access, and then also flushes a
 * directory. So a rename becomes durable as on other systems, and as in Go etcd.
 */

import { cFunction } from "./native-libraries.ts";
import { signalAll } from "./process-tree.ts";
import type { SystemCalls } from "./system-calls.ts";

const kernel = "kernel32.dll";
/** `LOCKFILE_FAIL_IMMEDIATELY | LOCKFILE_EXCLUSIVE_LOCK`, the flags of `LockFileEx`. */
const exclusiveWithoutWaiting = 1 | 2;
const lockViolation = 33;

/** See `SystemCalls` for the contract of each call. */
export const windows: SystemCalls = {
  syncFlags: "r+",
  protectsOpenFiles: true,
  sharedModeBits: 0,
  socketPathBytesMax: 256,
  // Sockets are handles, which only memory limits.
  descriptorLimit: () => Number.POSITIVE_INFINITY,

  tryLock(descriptor, kind) {
    const lockFile = cFunction("int LockFileEx(intptr_t, uint32_t, uint32_t, uint32_t, uint32_t, void *)", kernel);
    const lastError = cFunction("uint32_t GetLastError()", kernel);
    const handle = cFunction("intptr_t uv_get_osfhandle(int)")(descriptor);

    // The third word of `OVERLAPPED` is the offset. The WAL locks the first byte, and bbolt the last possible one.
    const overlapped = BigInt64Array.of(0n, 0n, kind === "wal" ? 0n : -1n, 0n);
    if (lockFile(handle, exclusiveWithoutWaiting, 0, 1, 0, overlapped) !== 0) return true;

    const code = lastError();
    if (code === lockViolation) return false;
    throw new Error(`the file cannot be locked: Windows error ${code}`);
  },

  // Windows has no signal with which to ask a console program to end.
  stopProcessTree: (pid) =>
    new Promise((resolve) => {
      const { execFile } = process.getBuiltinModule("node:child_process");
      execFile("taskkill", ["/pid", String(pid), "/t", "/f"], (error) => {
        // A policy may forbid that program.
        if (error !== null) signalAll([pid], "SIGKILL");
        resolve();
      });
    }),
};
