/** The interface through which `etcdutl` commands access snapshot files and the data directories of stopped members. */
import type * as server from "@etcd-ts/server/node";

/** A file that is open for reading. */
export interface DataFile {
  sizeBytes(): Promise<number>;
  /** Reads at a position, and returns the number of bytes read. */
  read(into: Uint8Array, position: number): Promise<number>;
  close(): Promise<void>;
}

/** A file or pipe that the user has named as input. */
export interface InputFile extends DataFile {
  /** Returns the SHA-256 of the first `sizeBytes` bytes of the file. */
  sha256(sizeBytes: number): Promise<Uint8Array>;
}

/** Reads database files, and creates and maintains data directories. */
export interface DataFiles {
  readonly guardingOwners?: typeof server.guardingOwners;
  readonly restore: typeof server.restoreDirectory;
  readonly restoreKeys: typeof server.restoreKeys;
  readonly restoreToJournal: (
    to: Omit<server.JournalRestore, "scratchDir"> & { readonly scratchDir: string | undefined },
  ) => Promise<string>;
  readonly defragment: typeof server.defragmentDirectory;
  readonly rebuild: typeof server.rebuildDirectory;
  readonly cancelRecovery: typeof server.cancelDirectoryRecovery;
  /** Reads a member's settings from its config file. */
  readMemberConfig(path: string): Promise<ReturnType<typeof server.memberInConfig>>;
  readonly chooseHistory: typeof server.chooseInDirectory;
  readonly exportStore: typeof server.exportDirectory;
  readonly backUp: typeof server.backUpDirectory;
  open(path: string): Promise<DataFile>;
  /** Returns the SHA-256 of the first `sizeBytes` bytes of a file. */
  sha256(file: DataFile, sizeBytes: number): Promise<Uint8Array>;
  /** Returns whether a directory contains an etcd-ts store. */
  hasStore(dataDir: string): Promise<boolean>;
}

/** The size of every database file is a multiple of this many bytes. */
export const blockBytes = 512;

/** The size of the SHA-256 checksum that follows the database in a complete snapshot. */
export const checksumBytes = 32;
