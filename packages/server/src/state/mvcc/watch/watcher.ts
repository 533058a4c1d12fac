/**
 * The state of one watch on one stream. It is plain data, which `HubStream`, `WatchHub` and `CatchUp` change.
 *
 * A watcher is in one of three states. Synced: the hub passes it every new event. Lagging: it has missed events, and
 * reads them from the history. Ended: it was cancelled, or its position was compacted and only its ID is still in use.
 *
 * Invariant: every event in the watcher's range from its start revision up to, but excluding, `position` has been
 * delivered. No event from `position` on has been delivered, except to a synced watcher, whose `position` may lag
 * behind its deliveries.
 */
import { sizeOfVarint, writeVarint } from "@etcd-ts/proto";
import { type EventType, eventTypes } from "../stored-event.ts";
import type { SharedEvent } from "./shared-event.ts";
import type { WatchedRange } from "./watched-range.ts";

/**
 * A watcher is synced (receives new events), lagging (reads the history) or ended (by a compaction or a cancellation).
 */
export const watcherStates = { synced: "synced", lagging: "lagging", ended: "ended" } as const;
/** One of the values of `watcherStates`. */
export type WatcherState = (typeof watcherStates)[keyof typeof watcherStates];

/** The interface of a watcher's stream that `WatchHub` and `CatchUp` use. */
export interface WatcherStream {
  /** Whether events may be written to the stream now. */
  readonly ready: boolean;
  /** Whether the sink accepts more data. Unlike `ready`, it can be true while a large revision is being sent. */
  readonly hasRoom: boolean;
  /** The number of times that the sink has resumed after a pause. */
  readonly resumeCount: number;
  /** The watchers of this stream that read from the history. The catch-up maintains this set. */
  readonly lagging: Set<Watcher>;
  /**
   * Number of bytes that `CatchUp` may still send to this stream in the current round. It is negative after the stream
   * has received more than its fair share.
   */
  deficitBytes: number;
  /**
   * The sink's `queueReplay`, which schedules a slice of a replay in the queue of long reads; undefined if the sink
   * lacks it.
   */
  readonly queueReplay: ((slice: () => void) => void) | undefined;
  /**
   * Returns whether one more event can be queued for a watcher. A stream that is ready always has room, because it
   * sends its events right away.
   */
  hasRoomFor(watcher: Watcher): boolean;
  /** Queues an event for a watcher of this stream; `drain` sends it. */
  enqueue(watcher: Watcher, event: SharedEvent): void;
  /** Discards a watcher's queued events, and returns the oldest revision among them. */
  dropPending(watcher: Watcher): number | undefined;
  /** Discards a watcher's queued events of the newest revision. */
  withdraw(watcher: Watcher, revision: number): void;
  /** Sends the queued events, one response per watcher in turn, until none is left or the sink pauses. */
  drain(): void;
  /** Returns how many bytes of events were written since the last call. */
  takeSentBytes(): number;
  /** Sends the progress notification that the client requested, unless earlier events have yet to be sent. */
  sendRequestedProgress(): void;
  /** The watcher to which a large revision is being sent; nothing else is sent meanwhile. */
  readonly sendingTo: Watcher | undefined;
  /**
   * Sends the next slice of a watcher's part of a large revision, and calls `onSent` after the last slice. Returns the
   * cost of the work, measured in small events.
   */
  sendShare(watcher: Watcher, share: RevisionShare, onSent: () => void): number;
  /** Stops sending the large revision that is in progress, because that revision has been compacted. */
  abortShare(): void;
  /** Ends a watcher whose position is compacted, and notifies the client. Its ID stays in use until it is cancelled. */
  endCompacted(watcher: Watcher): void;
}

/** The settings of a watcher, from the request that created it. */
export interface WatcherOptions {
  readonly stream: WatcherStream;
  readonly id: number;
  readonly range: WatchedRange;
  /** The first revision whose events the watcher still needs. */
  readonly position: number;
  /** The store's revision when the watcher was created. */
  readonly createdAt: number;
  readonly resumeRevision: number;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
}

/** The state of one watch of one stream. */
export class Watcher {
  readonly stream: WatcherStream;
  readonly id: number;
  /** The encoded `watch_id` field of this watcher's responses. */
  readonly idField: Uint8Array;
  readonly range: WatchedRange;
  readonly #createdAt: number;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  state: WatcherState = watcherStates.synced;
  position: number;
  /**
   * The revision from which the client would watch again, going by the events that it was sent. It is 0 for a watch
   * from now on without events, which Go's client would resume one revision too early.
   */
  resumeRevision: number;
  /** The events that are queued for sending on the stream, oldest first. */
  pending: SharedEvent[] = [];
  /**
   * The progress through a large revision, while the watcher's position is at one. It is first the scan that measures
   * the revision, and then the watcher's part of the revision that is being sent.
   */
  large: PendingScan | RevisionShare | undefined = undefined;
  /** Whether the watcher is in its stream's queue of watchers that have events to send. */
  queued = false;
  /** Whether the watcher was sent an event since the last check for periodic progress notifications. */
  busy = false;
  /** The version of the stream's `WatchAccess` at which the watcher was last authorized; -1 before that. */
  authorizedAt = -1;

  constructor(options: WatcherOptions) {
    this.stream = options.stream;
    this.id = options.id;
    this.idField = encodeIdField(options.id);
    this.range = options.range;
    this.position = options.position;
    this.resumeRevision = options.resumeRevision;
    this.#createdAt = options.createdAt;
    this.noPut = options.noPut;
    this.noDelete = options.noDelete;
    this.prevKv = options.prevKv;
    this.fragment = options.fragment;
    this.progressNotify = options.progressNotify;
  }

  /**
   * Whether the watcher is reading revisions from before its creation. Such a replay is a finite amount of work, unlike
   * catching up with ongoing writes.
   */
  get isReplaying(): boolean {
    return this.position <= this.#createdAt && this.large === undefined;
  }

  /**
   * Returns whether an event of this revision and type passes the watcher's position and filters. The key is not
   * checked.
   */
  wants(revision: number, type: EventType): boolean {
    return revision >= this.position && !(type === eventTypes.put ? this.noPut : this.noDelete);
  }
}

const tagWatchId = 0x10;

function encodeIdField(id: number): Uint8Array {
  if (id === 0) return new Uint8Array(0);
  const bytes = new Uint8Array(1 + sizeOfVarint(id));
  bytes[0] = tagWatchId;
  writeVarint(bytes, bytes.length, id);
  return bytes;
}

/** The events of a large revision that one watcher gets. */
export interface RevisionShare {
  /** Whether the events include the previous values of their keys. */
  readonly withPrev: boolean;
  /** The sub revisions of the first and the last event that the watcher gets from this revision. */
  readonly firstSub: number;
  lastSub: number;
  eventCount: number;
  /**
   * The total size of the events in each response. There are several responses only for a watcher that requested
   * fragments.
   */
  readonly responseBytes: number[];
}

/** The scan of a large revision that a watcher waits for. `RevisionScan` implements it. */
export interface PendingScan {
  readonly isDone: boolean;
  watchers(): Watcher[];
  remove(watcher: Watcher): void;
  shareOf(watcher: Watcher): RevisionShare | undefined;
  measure(): number;
}
