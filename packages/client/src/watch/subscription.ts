/** The state of one watch, independent of the stream that currently carries it. */
import { type Event, WatchCreateRequest, type WatchResponse } from "@etcd-ts/proto";
import { checkFunction, checkMessage, checkRecord } from "../arguments/index.ts";
import type { EtcdError, HistoryPoint } from "../rpc/index.ts";

/** Callbacks of one watch. `onEnd` is called at most once, and last. */
export interface WatchListener {
  /** Called each time the watch is established or resumed. It will report every change after `revision`. */
  onStart(revision: number): void;
  /** Delivers the events of one or more complete revisions, in order. */
  onEvents(events: readonly Event[], revision: number): void;
  /** Reports that there are no further events up to this revision. */
  onProgress(revision: number): void;
  onEnd(error: EtcdError): void;
  /** Called when the watch's stream has failed. The watch resumes automatically. */
  onInterrupted?(error: EtcdError | undefined): void;
}

/** The state of one watch in a `WatchHub`. */
export class Subscription {
  readonly request: WatchCreateRequest;
  readonly listener: WatchListener;
  /**
   * The first revision that was not reported yet. Without a start revision, it is 0 until the watch is first
   * established.
   */
  nextRevision: number;
  /** The watch's id on the current stream; undefined while it is not established there. */
  watchId: number | undefined;
  /** Events of a revision whose last fragment has not arrived. */
  partial: Event[] = [];
  isCancelled = false;
  /**
   * The cluster that `nextRevision` refers to, and the highest revision that it is known to have reached.
   * @internal
   */
  seen: HistoryPoint | undefined;
  /**
   * Whether a linearizable read has just shown that the cluster still has `reachedRevision`. If it has, a member at a
   * lower revision is only lagging.
   * @internal
   */
  isConfirmed = false;
  /**
   * Called with each response as the member sent it, except that which confirms the creation. The watch may be resumed
   * after a cancellation. If this is set, the member alone decides whether the watch continues after a restore, as
   * with Go's client.
   * @internal
   */
  onResponse: ((response: WatchResponse) => void) | undefined;

  constructor(request: WatchCreateRequest, listener: WatchListener) {
    const checked = checkMessage(WatchCreateRequest, { value: request, name: "request" });
    const callbacks = checkRecord(listener, "listener");
    for (const name of ["onStart", "onEvents", "onEnd"]) checkFunction(callbacks[name], `listener.${name}`);
    // Copy the keys, because the request is sent again on every new stream.
    this.request = { ...checked, key: new Uint8Array(checked.key), rangeEnd: new Uint8Array(checked.rangeEnd) };
    this.listener = listener;
    this.nextRevision = checked.startRevision;
  }

  /**
   * The highest revision that both the watch and the cluster are known to have reached. It can be below
   * `nextRevision - 1`, because a watch may start at a future revision.
   * @internal
   */
  get reachedRevision(): number {
    return Math.min(this.nextRevision - 1, this.seen?.revision ?? 0);
  }

  /**
   * Updates `seen` with the cluster ID and revision from the header of a response to this watch.
   * @internal
   */
  observe(header: HistoryPoint | undefined): void {
    if (header === undefined) return;
    const { clusterId = 0n, revision = 0 } = this.seen ?? {};
    this.seen = { clusterId: clusterId || header.clusterId, revision: Math.max(revision, header.revision) };
  }
}
