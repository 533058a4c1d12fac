/**
 * A stream of watches as the API layer sees it. Every response goes to the sink the stream was opened with.
 */

/** A request to watch; the message `WatchCreateRequest` is one. */
export interface WatchRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** First revision wanted; 0 for those from now on. */
  readonly startRevision: number;
  readonly progressNotify: boolean;
  /** Kinds of events to leave out: 0 for puts, 1 for deletions. */
  readonly filters: readonly number[];
  readonly prevKv: boolean;
  /** Id of the watch; 0 lets the server choose. */
  readonly watchId: number;
  readonly fragment: boolean;
}

/** Texts of refusals, as etcd has them. */
export const watchRefusals = {
  emptyRange: "mvcc: watcher range is empty",
  duplicateId: "mvcc: duplicate watch ID provided on the WatchStream",
  /** The refusal of a negative start revision, as releases from late 2025 on have it (etcd-io/etcd#20707). */
  negativeStart: "etcdserver: mvcc: required revision has been compacted",
  tooManyWatchers: "mvcc: too many watchers on the WatchStream",
  /** Not in etcd. Cancels a running watch. */
  revisionTooLarge: "mvcc: the events of one revision exceed 2 GiB; watch with fragment enabled",
} as const;

/** Made by `WatchHub.openStream`. After `close`, calls do nothing. */
export interface WatchStream {
  /** Starts a watch, or sends why it is refused. */
  create(request: WatchRequest): void;
  /** Sends why a watch is refused that its caller rejects, for instance for want of permission. No id is used up. */
  refuse(cancelReason: string): void;
  /** Ends a watch, says so and drops the events that wait for it; ignores an unknown id. */
  cancel(watchId: number): void;
  /**
   * Sends how far the whole stream is, as soon as all that happened until then has left; once for all requests that wait.
   * A watch that waits for a revision still to come does not hold them back, as recorded: it has missed nothing.
   */
  progress(): void;
  /** Reports that the sink accepts more data. */
  writable(): void;
  /** Ends every watch without a response. */
  close(): void;
  /** True while responses have to wait: read no further requests, or they pile up. Check it after `writable` and `PieceSink.done`. */
  readonly paused: boolean;
  /** Number of watches, ended ones included until they are cancelled. */
  readonly size: number;
}
