/**
 * Events: changes as watchers see them. An event is built when the change is applied, or rebuilt from the stored record
 * when a watcher catches up.
 */

/** The event types, with the same numbers as in the `mvccpb` protobuf package. */
export const eventTypes = { put: 0, delete: 1 } as const;
/** One of the values of `eventTypes`. */
export type EventType = (typeof eventTypes)[keyof typeof eventTypes];

/**
 * One change of one key. Its bytes must not be modified, because queued watchers retain `kvRaw`. `key` is a view, so
 * copy it if you keep it for long.
 */
export interface StoredEvent {
  readonly type: EventType;
  readonly key: Uint8Array;
  /** The encoded mvccpb.KeyValue. For a deletion, it holds only the key and the mod revision. */
  readonly kvRaw: Uint8Array;
  readonly modRevision: number;
  /** The revision of the put that created the key; 0 for a deletion. */
  readonly createRevision: number;
  /** Number of puts since the key was created, 0 for a deletion. */
  readonly version: number;
}

/** An event with its sub revision, which is its position within its revision. */
export interface PlacedEvent extends StoredEvent {
  readonly sub: number;
}

/** All events of one revision, in the order of the operations. */
export interface RevisionEvents {
  readonly revision: number;
  /** The revision's events. Empty only if the revision is too large to read at once. */
  readonly events: readonly StoredEvent[];
}

/** The lowest and the highest key that a transaction changed. */
export interface KeySpan {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
}

/**
 * The events of a write transaction that has just ended. The events of a very large transaction are read lazily, so
 * iterate over them immediately.
 */
export interface AppliedEvents {
  readonly revision: number;
  readonly events: Iterable<StoredEvent>;
  /** The range of changed keys; set only for a very large transaction. */
  readonly span?: KeySpan;
}
