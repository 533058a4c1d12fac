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
  /** The time up to which the timeline is known to hold every change. */
  readonly completeAtMs: number;
  readonly reason: string | undefined;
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

/** Reads archives. Every method rejects with a message for the user. */
export interface Archives {
  /** Returns whether an argument names an archive, as opposed to a file. */
  isUrl(text: string): boolean;
  list(source: ArchiveSource): Promise<readonly ListedTimeline[]>;
  verify(source: ArchiveSource): Promise<VerifiedTimeline>;
  restore(source: ArchiveSource, restoring: Restoring): Promise<RestoredPoint>;
  /** Makes `source.timeline` the default, and returns its path. */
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
  /** Parses a duration as `--backup-retention` takes it, into milliseconds. */
  parseDuration(text: string): number | undefined;
  /** Passes the bytes of an etcd snapshot file to `write`. */
  export(source: ArchiveSource, write: (bytes: Uint8Array) => Promise<void>): Promise<RestoredPoint>;
}
