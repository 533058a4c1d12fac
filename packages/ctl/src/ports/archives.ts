/** The interface through which `etcdutl` commands access backup archives. */
import type { Restoring } from "./data-files.ts";

/** A backup archive, the revision, time or log index to read it at, and callbacks for progress and warnings. */
export interface ArchiveSource {
  readonly url: string;
  readonly keyFile?: string | undefined;
  readonly timeline?: string | undefined;
  readonly toRevision?: number | undefined;
  readonly toTimeMs?: number | undefined;
  readonly toIndex?: number | undefined;
  readonly scratchDir?: string | undefined;
  onProgress?(progress: {
    readonly phase: "snapshot" | "changes";
    readonly done: number;
    readonly total: number;
  }): void;
  warn?(message: string): void;
}

/** A revision, and the Unix time in milliseconds at which the cluster was in that state. */
export interface ArchivePoint {
  readonly revision: number;
  readonly timeMs: number;
}

/** The revision and time at which an archive was restored or exported, and the timeline that they belong to. */
export interface RestoredPoint extends ArchivePoint {
  readonly timeline: string;
  /** The index of the last log entry that the restored state includes. */
  readonly index: number;
  /** Whether the restored state is the newest one in the archive. */
  readonly isAtEnd: boolean;
}

/** A timeline of an archive, with the range of revisions that can be restored from each of its snapshots. */
export interface ListedTimeline {
  readonly timeline: string;
  readonly parent: { readonly timeline: string; readonly revision: number } | undefined;
  readonly standing: "default" | "undecided" | "side branch" | "superseded";
  /** The time up to which the timeline is known to contain every change. */
  readonly completeAtMs: number;
  readonly reason: string | undefined;
  /** The member that wrote the last heartbeat, as `host:/data/dir`. */
  readonly uploader?: string | undefined;
  readonly keyId: string | undefined;
  readonly ranges: readonly {
    readonly checkpoint: ArchivePoint;
    readonly end: ArchivePoint;
    readonly segmentCount: number;
    readonly endsInGap: boolean;
  }[];
}

/** The outcome of verifying an intact timeline. */
export interface VerifiedTimeline {
  readonly timeline: string;
  readonly oldest: ArchivePoint;
  readonly newest: ArchivePoint;
  readonly snapshotCount: number;
  readonly comparedCount: number;
  readonly hash: number;
  readonly compactRevision: number;
}

/**
 * Reads and manages backup archives. When a method fails, it rejects with an error whose message is meant for the user.
 */
export interface Archives {
  /** Returns whether an argument names an archive, as opposed to a file. */
  isUrl(text: string): boolean;
  list(source: ArchiveSource): Promise<readonly ListedTimeline[]>;
  verify(source: ArchiveSource): Promise<VerifiedTimeline>;
  restore(source: ArchiveSource, restoring: Restoring): Promise<RestoredPoint>;
  /** Makes `source.timeline` the archive's default timeline, and returns its path. */
  setDefault(source: ArchiveSource): Promise<string>;
  /** Deletes the timelines other than the default that ended more than `ageMs` ago. */
  prune(
    source: ArchiveSource,
    pruning: {
      readonly ageMs: number;
      readonly isDryRun: boolean;
      onPruned(one: { timeline: string; completeAtMs: number }): void;
    },
  ): Promise<void>;
  /**
   * Parses a duration in the syntax of `--backup-retention`. Returns milliseconds, or undefined if the text is invalid.
   */
  parseDuration(text: string): number | undefined;
  /** Converts the archive to an etcd snapshot file, and passes the file's bytes to `write`. */
  export(source: ArchiveSource, write: (bytes: Uint8Array) => Promise<void>): Promise<RestoredPoint>;
}
