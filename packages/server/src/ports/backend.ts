/**
 * The backend: ordered buckets of byte keys and values, local to this member. Writes are staged in memory and visible
 * to reads immediately; `commit` persists them atomically. The WAL covers uncommitted writes, so no client response
 * waits for a backend commit.
 *
 * Keys sort as unsigned bytes and have at most `backendKeyBytesMax` bytes. The backend takes ownership of the key and
 * value arrays passed in. It never modifies the arrays it returns, and the caller must not either.
 */
export const buckets = {
  /** A map from revision (17 or 18 bytes, in etcd's encoding) to mvccpb.KeyValue. */
  key: "key",
  /**
   * Metadata: the consistent index, term, configuration state, scheduled and finished compaction revisions, and so on.
   */
  meta: "meta",
  /** A map from lease ID (8 bytes, big endian) to leasepb.Lease. */
  lease: "lease",
  alarm: "alarm",
  cluster: "cluster",
  members: "members",
  membersRemoved: "members_removed",
  auth: "auth",
  authUsers: "authUsers",
  authRoles: "authRoles",
  /** The records of the replicated v2 tree. */
  v2: "v2",
} as const;
/** The name of a bucket. */
export type Bucket = (typeof buckets)[keyof typeof buckets];

/** Maximum key length in bytes. Passing a longer key is a bug in the caller. */
export const backendKeyBytesMax = 1978;

/** Thrown when the store's file is corrupt. The message names the file, the corruption, and how to repair it. */
export class StoreCorruptionError extends Error {
  override readonly name = "StoreCorruptionError";
  readonly path: string;

  constructor(path: string, reason: string) {
    const dataDir = /^(.*)[/\\]member[/\\]store([/\\]|$)/.exec(path)?.[1] ?? "DIR";
    super(
      `${path} is corrupt: ${reason}. To rebuild this member from its peers, ` +
        `run "etcdutl rebuild --data-dir ${dataDir}" and start it again. ` +
        "A single member can rebuild from its WAL in the same way, unless it has taken a Raft snapshot. " +
        'If that fails and no healthy member is left, restore a backup with "etcdutl snapshot restore"',
    );
    this.path = path;
  }
}

/** One entry of a bucket. The backend owns the key and value arrays, so the caller must not modify them. */
export interface BackendEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** One entry and the bucket it belongs to. */
export interface BackendPair extends BackendEntry {
  readonly bucket: Bucket;
}

/** A range of a bucket: the entries with `start <= key < end`, in order. Without `end`, it extends to the last key. */
export interface SliceRange {
  readonly start: Uint8Array;
  readonly end?: Uint8Array | undefined;
  /** Maximum number of entries to return. */
  readonly limit: number;
  /**
   * Limit on the total size of the values, in bytes. The entry that reaches the limit is the last one returned, so a
   * result with fewer than `limit` entries may not be the end of the range. This bounds the time per call for
   * incremental readers, since reading 500 large values takes well over a millisecond.
   */
  readonly bytesMax?: number | undefined;
  /** Allows a scan of bucket "key" to leave the value field out of each KeyValue, where that saves reading it. */
  readonly omitsValues?: boolean | undefined;
}

/**
 * Returns whether a slice was cut off by `limit` or `bytesMax`, so that more entries may follow. False for an empty
 * slice.
 */
export function isCutSlice(entries: readonly BackendEntry[], { limit, bytesMax }: SliceRange): boolean {
  if (entries.length >= limit || bytesMax === undefined) return entries.length >= limit;
  return entries.reduce((left, { value }) => left - value.length, bytesMax) <= 0;
}

/**
 * Called with borrowed key and value arrays that are valid only during the call. Copy anything that you retain.
 * `omittedBytes` is the length of a KeyValue's value that was left out because of `omitsValues`.
 */
export type VisitEntry = (key: Uint8Array, value: Uint8Array, omittedBytes?: number) => void;

/**
 * A read-only snapshot of the committed content, unaffected by later commits. Its pages cannot be reused until it is
 * closed.
 */
export interface BackendView {
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined;
  slice(bucket: Bucket, range: SliceRange): BackendEntry[];
  /**
   * Visits the entries of a slice without allocating arrays for them. Returns the key to resume from, or undefined at
   * the end.
   */
  scan(bucket: Bucket, range: SliceRange, visit: VisitEntry): Uint8Array | undefined;
  close(): void;
}

/**
 * A handle that lets other threads read committed records from the store's file. Until `close`, the file and its pages
 * are kept.
 */
export interface SharedStore {
  readonly file: string;
  close(): void;
}

/** The callbacks of `Replacements.install`, in the order of their calls. */
export interface InstallHooks {
  /** Called with a view of the new content while reads still see the old content. The view is closed afterwards. */
  readonly prepare?: ((view: BackendView) => Promise<void>) | undefined;
  /** Called when reads begin to see the new content, as in `Backend.replace`. */
  readonly onReplaced?: (() => void) | undefined;
}

/**
 * Manages named stores that are written in advance and later replace the backend's content, so that a received snapshot
 * is written to disk only once. Names consist of `[0-9a-f-]`.
 */
export interface Replacements {
  /**
   * Durably writes a replacement store under `name`, unless one with that name exists. If the promise rejects, no
   * partial store remains.
   */
  write(name: string, content: AsyncIterable<BackendPair>): Promise<void>;
  /**
   * Returns the names of the stores that were written, even before a restart, and have not been installed or removed.
   */
  names(): Promise<string[]>;
  /**
   * Replaces the backend's content with the replacement store `name`, with the same guarantees as `Backend.replace`.
   */
  install(name: string, hooks: InstallHooks): Promise<void>;
  remove(name: string): Promise<void>;
}

/** Returns a promise that a commit must wait for, or undefined if it may proceed. */
export type CommitBarrier = () => Promise<void> | undefined;

/** The backend port. See the file header for buffer ownership. */
export interface Backend {
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined;
  /** Like `get`, but without a copy: the value is valid only until the next read. */
  peek(bucket: Bucket, key: Uint8Array): Uint8Array | undefined;
  /** Returns the entries of a bucket in a key range, in key order, including staged writes. */
  slice(bucket: Bucket, range: SliceRange): BackendEntry[];
  /**
   * Visits all entries of a bucket in order, including staged writes, without allocating arrays for them. Used to load
   * a store at startup. `visit` must not call the backend.
   */
  scan(bucket: Bucket, visit: VisitEntry, options?: Pick<SliceRange, "omitsValues">): void;
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void;
  delete(bucket: Bucket, key: Uint8Array): void;
  /**
   * Registers a hook that runs just before each commit. The writes that it stages are part of that commit. Use it for
   * state that changes too often to stage on every change. If `run` returns false, the commit waits one event loop turn
   * and calls it again, so that a large amount can be staged without blocking the event loop. If `run` returns a
   * promise, the commit waits for the promise instead of a turn. No other code runs between the last call and the
   * commit.
   */
  beforeCommit(run: () => boolean | Promise<void>): void;
  /**
   * Sets the function that each commit calls as soon as its content is fixed. If that returns a promise, the commit
   * writes nothing until it resolves, and fails if it rejects. Writes staged meanwhile belong to the next commit.
   */
  setCommitBarrier(barrier: CommitBarrier): void;
  /**
   * Atomically persists everything staged so far; writes staged meanwhile belong to the next commit. At most one commit
   * runs at a time: a second call waits for the first and then covers what was staged since. A failure is permanent:
   * this and every later commit reject, and the member must stop.
   */
  commit(): Promise<void>;
  /** Opens a read-only view of the backend as of the last completed commit. */
  view(): BackendView;
  /** Lets other threads read committed records. Absent if the store has no file. */
  readonly sharing?: {
    /** Returns the staged value of a key, which may not be in the file yet, or undefined if none is staged. */
    staged(bucket: Bucket, key: Uint8Array): Uint8Array | undefined;
    open(): SharedStore;
  };
  /**
   * Atomically replaces all content, including staged writes, with these pairs. The new content is durable when the
   * promise resolves. The old content is intact if the promise rejects or the process crashes. `onReplaced` is called
   * at the moment when reads begin to see the new content, and must invalidate everything derived from the old content.
   */
  replace(content: AsyncIterable<BackendPair>, onReplaced?: () => void): Promise<void>;
  /** Stores that are written in advance to replace this one. Absent if the store has no files. */
  readonly replacements?: Replacements;
  /** Number of views that are open, such as those of snapshots in progress. */
  readonly openViews?: number;
  /**
   * True while deleting from bucket "key" would delay commits or use extra memory, as during a defragmentation.
   * Compaction waits while this is true.
   */
  readonly defersDeletes?: boolean;
  /** Number of bytes that are staged and not yet committed. The member commits to keep this number bounded. */
  readonly stagedBytes: number;
  /** Size of the file in bytes, as etcd's `dbSize`. */
  readonly sizeBytes: number;
  /**
   * Bytes of `sizeBytes` that are exempt from the quota, because even a nearly empty store has them. Absent means 0.
   */
  readonly spareBytes?: number;
  /** Bytes of the file that hold live pages, as etcd's `dbSizeInUse`. */
  readonly sizeInUseBytes: number;
  /** An estimate of the part of `sizeInUseBytes` that is holes between the records of bucket "key". Absent means 0. */
  readonly sparseBytes?: number;
  /**
   * Releases free pages, if the implementation can. Reads, writes and commits continue meanwhile. Rejects if the
   * backend is closed before it finishes.
   */
  defragment(): Promise<void>;
  /**
   * Registers a listener for corruption that is found while the store is open. Absent if the store has no file. The
   * read that finds the corruption throws `StoreCorruptionError` after the listeners have run, and so does every later
   * read and commit.
   */
  onCorruption?(listener: (error: StoreCorruptionError) => void): void;
  /**
   * Reports corruption that the caller found, such as a missing record, to the `onCorruption` listeners. Returns the
   * error to throw.
   */
  reportCorruption?(reason: string): StoreCorruptionError;
  /**
   * Waits for a running commit, then closes the store. Staged writes that are not part of that commit are discarded.
   */
  close(): Promise<void>;
}
