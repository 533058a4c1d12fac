/**
 * The member's file system. All durable data goes through this port, so that a simulation can inject a power failure
 * between any two operations. Infrequent operations return promises. The append path (`write`, `datasync` and their
 * synchronous variants) uses callbacks and direct calls, because a promise per batch would cost more than the batch.
 *
 * Durability: a file's contents and length are durable after its `datasync` or `sync`. Directory entries (create,
 * rename, remove, mkdir) are durable after `syncDirectory` of their parent. Nothing else is guaranteed to survive a
 * power failure. Paths are absolute or relative to the working directory. They may be joined with `/`, but only
 * `node:path` splits them.
 */
import { messageWithShortage } from "../lib/shortage.ts";

/** The error codes of disk operations. Any unexpected error is reported as `io`. */
export const diskErrorCodes = {
  /** No such file or directory. */
  notFound: "ENOENT",
  /** The file or directory already exists. */
  exists: "EEXIST",
  /** No space left, or a quota is used up. */
  noSpace: "ENOSPC",
  /** The process or the system has no file descriptor left. */
  noDescriptors: "EMFILE",
  /** The kernel could not allocate memory. */
  noMemory: "ENOMEM",
  /** The operating system refuses access. */
  denied: "EACCES",
  /** Another open file holds the lock. */
  locked: "ELOCKED",
  /** A device failure, or any error that has no other code in this list. */
  io: "EIO",
} as const;
export type DiskErrorCode = (typeof diskErrorCodes)[keyof typeof diskErrorCodes];

/** A failed disk operation, with its name, path and error code. The underlying system error is the `cause`. */
export class DiskError extends Error {
  override readonly name = "DiskError";
  readonly code: DiskErrorCode;
  readonly operation: string;
  readonly path: string;

  constructor(code: DiskErrorCode, at: { operation: string; path: string; cause?: unknown }) {
    super(`${at.operation} ${at.path}: ${code}`, { cause: at.cause });
    this.code = code;
    this.operation = at.operation;
    this.path = at.path;
    this.message = messageWithShortage(this);
  }
}

/** Kind and size of a file; other kinds (sockets, devices) count as files. */
export interface DiskStat {
  readonly kind: "file" | "directory";
  readonly sizeBytes: number;
  /** The permissions, such as `drwxr-xr-x`, if users other than the owner have access; otherwise absent. */
  readonly openMode?: string;
}

/**
 * Mode of `Disk.open`. `read` and `write` (read-write) require an existing file. `create` creates the file, or
 * truncates an existing one.
 */
export type OpenMode = "read" | "write" | "create";

/** Completion callback of a disk operation. Called once, possibly synchronously. */
export type DiskDone = (error?: DiskError) => void;

/** One open file. Positions and sizes are bytes from the start. A method that fails throws or reports a `DiskError`. */
export interface DiskFile {
  /** The path with which the file was opened. Renaming the file does not update this field. */
  readonly path: string;
  /**
   * Tries to lock the file exclusively; returns false if another open file, in any process, holds the lock. The OS
   * releases the lock when the file is closed or the process exits, even by a crash.
   */
  tryLock(): boolean;
  sizeBytes(): Promise<number>;
  /** Reads into `into` from `position` and returns the byte count. A short read happens only at the end of the file. */
  read(into: Uint8Array, position: number): Promise<number>;
  /** Writes all chunks consecutively and asynchronously. Do not modify them until `done` is called. */
  write(chunks: readonly Uint8Array[], position: number, done: DiskDone): void;
  /** Writes all chunks consecutively and synchronously. For small writes, which only reach the page cache. */
  writeNow(chunks: readonly Uint8Array[], position: number): void;
  /** Truncates the file, or extends it with zeros, to exactly `sizeBytes`. */
  truncate(sizeBytes: number): Promise<void>;
  /**
   * Extends the file with allocated zeros to at least `sizeBytes`, so that later writes in that range cannot run out of
   * space. It may sync the file. The error of a failed sync has the operation `datasync`.
   */
  preallocate(sizeBytes: number): Promise<void>;
  /**
   * Makes contents and length durable, asynchronously (fdatasync). After a failure the unsynced contents are undefined.
   */
  datasync(done: DiskDone): void;
  /** Makes contents, length and the file's other attributes durable. */
  sync(): Promise<void>;
  /** Closes the file and releases its lock. Closing again is a no-op. */
  close(): Promise<void>;
}

/** A held lock of a directory; see `Disk.lockDirectory`. */
export interface DirectoryLock {
  release(): Promise<void>;
}

/** The disk of one machine. */
export interface Disk {
  /** Creates a directory and any missing parents, like `mkdir -p`. */
  mkdir(path: string): Promise<void>;
  /** Returns the names in a directory, sorted by UTF-16 code unit. */
  readdir(path: string): Promise<string[]>;
  /** Returns the kind and size of a path, or undefined if it does not exist. */
  stat(path: string): Promise<DiskStat | undefined>;
  /** Renames a file or directory atomically, replacing a file of the new name. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file, or a directory recursively. A missing path is not an error. */
  remove(path: string): Promise<void>;
  /** Makes the entries of a directory durable (fsync of the directory). */
  syncDirectory(path: string): Promise<void>;
  /**
   * Locks a directory through its `LOCK` file, which is created if missing and never removed. Rejects with `ELOCKED` if
   * the lock is already held. The lock lasts until `release` or until the process exits, even by a crash.
   */
  lockDirectory(path: string): Promise<DirectoryLock>;
  /**
   * Returns the bytes available to an unprivileged process on the file system of `path`; infinite if there is no limit.
   */
  freeBytes(path: string): Promise<number>;
  open(path: string, mode: OpenMode): Promise<DiskFile>;
}
