/** The API layer's interface to a watch stream. Every response goes to the sink that the stream was opened with. */

/** The parameters of a new watch. A `WatchCreateRequest` message satisfies this interface. */
export interface WatchRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** The first revision to deliver; 0 to start after the current one. */
  readonly startRevision: number;
  readonly progressNotify: boolean;
  /** Kinds of events to leave out: 0 for puts, 1 for deletions. */
  readonly filters: readonly number[];
  readonly prevKv: boolean;
  /** Id of the watch; 0 lets the server choose. */
  readonly watchId: number;
  readonly fragment: boolean;
}

/** The error messages for rejected watches. The first three are etcd's. */
export const watchRefusals = {
  emptyRange: "mvcc: watcher range is empty",
  duplicateId: "mvcc: duplicate watch ID provided on the WatchStream",
  /** The error for a negative start revision, which etcd releases since late 2025 return (etcd-io/etcd#20707). */
  negativeStart: "etcdserver: mvcc: required revision has been compacted",
  tooManyWatchers: "mvcc: too many watchers on the WatchStream",
  /** The reason for cancelling a running watch whose response would be too large. Go etcd has no such message. */
  revisionTooLarge: "mvcc: the events of one revision exceed 2 GiB; watch with fragment enabled",
} as const;

/** Authorizes the events of a stream's watches, just before they are sent. */
export interface WatchAccess {
  /** Returns a number that changes whenever a result of `refusalOf` may change. It is never negative. */
  version(): number;
  /** Returns the reason for cancelling a watch on these keys, or undefined if it may receive events. */
  refusalOf(keys: Pick<WatchRequest, "key" | "rangeEnd">): string | undefined;
  /** Reports that a watch was cancelled for such a reason. */
  onCancelled(keys: Pick<WatchRequest, "key" | "rangeEnd">, reason: string): void;
}

/** One client's stream of watches, as returned by `WatchHub.openStream`. After `close`, its methods do nothing. */
export interface WatchStream {
  /** Starts a watch, or sends the reason for rejecting it. */
  create(request: WatchRequest): void;
  /**
   * Sends a response that rejects a watch for a reason that the caller found, such as a missing permission. No watch ID
   * is allocated.
   */
  refuse(cancelReason: string): void;
  /** Cancels a watch, confirms that to the client, and drops its queued events. An unknown ID is ignored. */
  cancel(watchId: number): void;
  /**
   * Sends a progress notification for the whole stream, after all earlier events. Several pending requests get one
   * notification. As in etcd, a watch on a future revision does not delay the notification, because that watch has
   * missed nothing.
   */
  progress(): void;
  /** Notifies the stream that its sink can accept more data. */
  writable(): void;
  /**
   * Sends a progress notification to each watcher that Go's client would otherwise resume too early, or at a compacted
   * revision. The others get none, because their programs may not expect a response without events.
   */
  prepareResumption(): void;
  /** Closes the stream and ends all its watches, without sending any response. */
  close(): void;
  /**
   * True while the stream cannot send responses. The caller must then read no further requests, or their responses pile
   * up. Check it again after `writable` and `PieceSink.done`.
   */
  readonly paused: boolean;
  /** Number of watches on the stream. A watch that has ended still counts until it is cancelled. */
  readonly size: number;
}
