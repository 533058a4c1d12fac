/**
 * Operating system file locks, which Node does not provide. Uses a whole-file open file description (OFD) lock on Linux
 * and `flock` on macOS. The Go etcd takes the same locks on its WAL segments, so neither opens a data directory that
 * the other is using. The kernel releases the lock when the descriptor is closed, including after SIGKILL.
 *
 * Rejected alternatives: an abstract socket (Linux only, and invisible across containers that share a volume), a PID
 * file (stale after SIGKILL, meaningless across PID namespaces), and LMDB's lock (designed for sharing, so it cannot
 * exclude a second process).
 */
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { loadAddon } from "./load-addon.ts";

interface NativeFileExtensions {
  tryLock(descriptor: number): boolean;
}

let native: NativeFileExtensions | undefined;

/** Throws on Alpine and other systems with musl, for which the file locking addon has no binary. */
export function checkLockSupport(): void {
  if (native !== undefined || process.platform !== "linux") return;
  const maps = "/proc/self/maps";
  if (existsSync("/etc/alpine-release") || (existsSync(maps) && readFileSync(maps, "utf8").includes("/ld-musl-")))
    throw new Error(
      "a data directory needs Linux with glibc; Alpine and other systems with musl are not supported: " +
        "use an image based on Debian, such as node:slim, or an embedded server without dataDir",
    );
}

/** Tries to lock an open file exclusively. Returns false if another descriptor of the same file holds the lock. */
export function tryLockDescriptor(descriptor: number): boolean {
  native ??= loadAddon(
    "fs-native-extensions",
    () => createRequire(import.meta.url)("fs-native-extensions") as NativeFileExtensions,
  );
  return native.tryLock(descriptor);
}
