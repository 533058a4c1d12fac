/** The interface through which `etcdutl` commands access snapshot files and the data directories of stopped members. */
import type { BoltFile } from "@etcd-ts/bbolt";
import type { KeyRecord } from "@etcd-ts/data";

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

/** The settings of the member that a snapshot is restored to. */
export interface Restoring {
  readonly name: string;
  readonly dataDir: string;
  readonly walDir: string | undefined;
  readonly initialCluster: string;
  readonly initialClusterToken: string;
  readonly advertisePeerUrls: readonly string[];
  readonly revisionBump: number;
  /** Verifies the snapshot. The restore calls it after marking the new data directory as incomplete. */
  readonly verify?: () => Promise<void>;
}

/** A data directory, and its WAL directory if that is separate. */
export interface Directory {
  readonly dataDir: string;
  readonly walDir: string | undefined;
}

/** The directory of a stopped member that is to be converted for Go etcd. */
export interface Exporting extends Directory {
  /** Whether v2 keys may be dropped if the target etcd release cannot store them. */
  readonly dropsV2: boolean;
  /** The path of a snapshot file to write. If it is set, the directory is not converted. */
  readonly snapshotPath?: string | undefined;
  /** Whether the snapshot holds the store alone, without the writes that are only in the WAL. */
  readonly skipsWal?: boolean;
}

/**
 * The result of an export: the path of the database that was written, and the cluster version, such as `3.7.0`. The
 * version is undefined if the cluster never had one.
 */
export interface Exported {
  readonly path: string;
  readonly clusterVersion: string | undefined;
  /** The quotas and rate limits that were left out, because Go etcd has neither. */
  readonly dropped: {
    readonly quotas: readonly { readonly prefix: Uint8Array }[];
    readonly rateLimits: readonly { readonly name: string }[];
  };
  /** Warnings about state that the export left out and that `dropped` does not list. Each is one sentence. */
  readonly warnings?: readonly string[];
  /** The number of WAL entries that were applied to the exported file. Set only if that file is a snapshot. */
  readonly walEntryCount?: number;
}

/** Reads database files, and creates and maintains data directories. */
export interface DataFiles {
  /**
   * Runs a command that may write to these data and WAL directories, a witness folder or an archive. If it runs as
   * root, its new files get the owner of their folder. Rejects beforehand if a directory has a symbolic link that root
   * must not follow.
   */
  guardingOwners?(directories: readonly string[], command: () => Promise<void>): Promise<void>;
  /**
   * Ends the quarantine of a data directory. Returns the cause of the quarantine, and a description of the data that
   * exists only in this directory.
   */
  rejoin?(dataDir: string, options: { readonly keepsData: boolean }): Promise<{ reason: string; loses: string }>;
  /** Lists the data that a stopped or waiting member can go on with, or with `keep` carries out that choice. */
  chooseHistory?(
    dataDir: string,
    options: {
      readonly keep: "this" | "cluster" | "backup" | "copy" | undefined;
      readonly timeoutMs: number;
      readonly walDir: string | undefined;
      readonly backupUrl: string | undefined;
      readonly keyFile: string | undefined;
      readonly timeline: string | undefined;
      readonly acceptsLoss: boolean;
      onReport(lines: readonly string[]): void;
    },
  ): Promise<void>;
  open(path: string): Promise<DataFile>;
  /** Returns the SHA-256 of the first `sizeBytes` bytes of a file. */
  sha256(file: DataFile, sizeBytes: number): Promise<Uint8Array>;
  restore(file: BoltFile, restoring: Restoring): Promise<void>;
  /**
   * Creates a data directory from the records of all keys that existed at `revision`. The keys keep their revisions and
   * leases.
   */
  restoreKeys(content: { revision: number; records: AsyncIterable<KeyRecord> }, restoring: Restoring): Promise<unknown>;
  /**
   * Runs `restore` on a temporary directory below `scratchDir`, and creates a journal from the result. Resolves with
   * the journal's URL without the password.
   */
  restoreToJournal(to: {
    url: string;
    scratchDir: string | undefined;
    restore(dataDir: string): Promise<void>;
  }): Promise<string>;
  /**
   * Defragments a stopped member's store, which returns its free pages to the file system. Rejects if the member is
   * still running after `timeoutMs`.
   */
  defragment(dataDir: string, timeoutMs: number): Promise<void>;
  /** Makes a member rebuild its store at its next start. Rejects if the member is still running after `timeoutMs`. */
  rebuild(dataDir: string, timeoutMs: number): Promise<void>;
  /**
   * Makes a stopped member force a new cluster at its next start. Rejects if the recovery is refused, or if the member
   * is still running after `timeoutMs`.
   */
  recoverQuorum(
    dataDir: string,
    options: {
      readonly once: string | undefined;
      readonly timeoutMs: number;
      readonly walDir?: string | undefined;
      readonly backupUrl?: string | undefined;
      readonly acceptsLoss?: boolean;
      readonly isDrill?: boolean;
      readonly isDryRun?: boolean;
      /** Receives the lines of a report on which writes the recovery can lose. */
      readonly onReport?: (lines: readonly string[]) => void;
    },
  ): Promise<"scheduled" | "planned" | "tokenUsed" | "noData">;
  /** Withdraws a choice that a stopped or waiting member has not acted on, and returns whether there was one. */
  cancelRecovery?(dataDir: string, timeoutMs: number): Promise<boolean>;
  /** Converts a member's directory for Go etcd. Rejects if the member is still running after `timeoutMs`. */
  exportStore(from: Exporting, timeoutMs: number): Promise<Exported>;
  /** Copies the v2 data of a member to another directory, and passes any warnings to `warn`. */
  backUp(from: Directory, to: Directory, warn?: (message: string) => void): Promise<void>;
  /** Returns whether a directory contains an etcd-ts store. */
  hasStore(dataDir: string): Promise<boolean>;
}
