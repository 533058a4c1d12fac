/**
 * One gRPC stream and the watches on it. A member responds to create requests in order, which is how ids are matched to
 * watches. Only whole revisions are delivered, so a watch can always resume at the next one.
 */
import { grpcCodes, services, type WatchRequest, type WatchResponse, wireErrors } from "@etcd-ts/proto";
import { type Caller, EtcdError, errorOfCancel, isOtherCluster, type StreamCall } from "../rpc/index.ts";
import { Bookmarks } from "./bookmarks.ts";
import type { Subscription } from "./subscription.ts";

/** The watch id of responses that apply to all watches of a stream. */
const everyWatch = -1;

/** Callbacks of a stream. A watch that is passed to a callback has already been removed from the stream. */
export interface WatchStreamListener {
  /** Called when the member has refused or cancelled one watch. */
  onCancelled(subscription: Subscription, error: EtcdError): void;
  /**
   * Called when the member's revision is lower than one that the watch has already seen: either the member lags, or the
   * cluster was restored.
   */
  onBehind(subscription: Subscription): void;
  /** Called when the stream has ended, with the watches that were on it. */
  onLost(subscriptions: readonly Subscription[], error: EtcdError | undefined): void;
}

/** Identifies one create request for a watch. A watch that is removed and added again gets a new `Placement`. */
interface Placement {
  readonly subscription: Subscription;
  /** The member's revision when it created the watch. */
  createdRevision?: number | undefined;
}

/** A gRPC Watch stream that carries several watches, until it fails or is closed. */
export class WatchStream {
  /** Whether the member has delivered events or progress, which shows that the stream works. */
  hasDelivered = false;
  readonly #call: StreamCall<WatchRequest, WatchResponse>;
  readonly #listener: WatchStreamListener;
  readonly #bookmarks: Bookmarks;
  readonly #placements = new Map<Subscription, Placement>();
  /** Create requests without a response yet, oldest first. */
  readonly #creating: Placement[] = [];
  readonly #byId = new Map<number, Placement>();
  /**
   * The watches that were already established when the pending progress request was sent. Its response does not apply
   * to watches established later.
   */
  #bookmarked: Placement[] = [];
  /** Number of progress requests without a response. Members drop or merge some. */
  #unansweredCount = 0;
  #onBookmark: ((revision: number) => void) | undefined;
  /** The number of progress responses that `relayProgress` still expects. */
  #relayCount = 0;
  #isClosed = false;

  constructor(caller: Caller, listener: WatchStreamListener) {
    this.#listener = listener;
    this.#call = caller.open(
      services.Watch.Watch,
      {
        onMessage: (response) => this.#receive(response),
        onEnd: (error) => {
          if (!this.#isClosed) listener.onLost(this.close(), error);
        },
      },
      { requireLeader: true },
    );
    this.#bookmarks = new Bookmarks(caller, {
      ask: () => {
        this.#bookmarked = [...this.#byId.values()];
        this.#unansweredCount++;
        this.#call.send({ progressRequest: {} });
      },
      endpoint: () => this.#call.endpoint,
    });
  }

  /** Number of watches on the stream. */
  get size(): number {
    return this.#placements.size;
  }

  /** Sends the create request for a watch, starting at the watch's `nextRevision`. */
  add(subscription: Subscription): void {
    const placement = { subscription };
    this.#call.send({ createRequest: { ...subscription.request, startRevision: subscription.nextRevision } });
    this.#placements.set(subscription, placement);
    this.#creating.push(placement);
  }

  /** Requests progress, and calls `done` with the revision of the next response. Replaces any previous callback. */
  requestProgress(done: (revision: number) => void): void {
    this.#onBookmark = done;
    this.#bookmarks.request();
  }

  /** Requests progress from a member of any version, and passes the response to each watch's `onResponse`. */
  relayProgress(): void {
    this.#relayCount++;
    this.#unansweredCount++;
    this.#call.send({ progressRequest: {} });
  }

  /** Cancels a watch, if it is on this stream. */
  remove(subscription: Subscription): void {
    if (!this.#placements.has(subscription)) return;
    const { watchId } = subscription;
    this.#detach(subscription);
    if (watchId !== undefined) this.#call.send({ cancelRequest: { watchId } });
  }

  /** Closes the stream without notifying the listener, and returns the watches that were on it. */
  close(): Subscription[] {
    const subscriptions = [...this.#placements.keys()];
    for (const subscription of subscriptions) this.#detach(subscription);
    this.#isClosed = true;
    this.#bookmarks.stop();
    this.#call.cancel(new EtcdError({ grpc: grpcCodes.canceled, text: wireErrors.watchCanceled.text }));
    return subscriptions;
  }

  #detach(subscription: Subscription): void {
    this.#placements.delete(subscription);
    if (subscription.watchId !== undefined) this.#byId.delete(subscription.watchId);
    subscription.watchId = undefined;
    subscription.partial = [];
  }

  #isCurrent(placement: Placement): boolean {
    return this.#placements.get(placement.subscription) === placement;
  }

  #receive(response: WatchResponse): void {
    const { watchId, created, canceled, header } = response;
    if (watchId === everyWatch && !created && !canceled) return this.#bookmark(response);
    const placement = created ? this.#creating.shift() : this.#byId.get(watchId);
    if (placement === undefined) return;

    const { subscription } = placement;
    if (!this.#isCurrent(placement)) {
      if (!canceled) this.#call.send({ cancelRequest: { watchId } });
    } else if (canceled) {
      this.#detach(subscription);
      subscription.onResponse?.(response);
      this.#listener.onCancelled(subscription, errorOfCancel(response));
    } else if (created) {
      this.#establish(placement, response);
    } else {
      this.hasDelivered = true;
      subscription.observe(header);
      deliver(subscription, response);
      subscription.onResponse?.(response);
    }
  }

  /**
   * Handles the member's `created` response for a watch. Starts the watch, unless the member's history may differ from
   * the history that the watch has followed so far.
   */
  #establish(placement: Placement, { watchId, header }: WatchResponse): void {
    const { subscription } = placement;
    const { seen, isConfirmed } = subscription;
    subscription.watchId = watchId;
    subscription.isConfirmed = false;
    placement.createdRevision = header?.revision;
    this.#byId.set(watchId, placement);

    const checksHistory = header !== undefined && subscription.onResponse === undefined;
    if (checksHistory && seen !== undefined && isOtherCluster(header, seen)) {
      this.remove(subscription);
      return this.#listener.onCancelled(subscription, new EtcdError(wireErrors.historyChanged));
    }

    if (checksHistory && header.revision < subscription.reachedRevision && !isConfirmed) {
      this.remove(subscription);
      return this.#listener.onBehind(subscription);
    }

    subscription.observe(header);
    if (subscription.nextRevision === 0) subscription.nextRevision = (header?.revision ?? 0) + 1;
    subscription.listener.onStart(subscription.nextRevision - 1);
  }

  #bookmark(response: WatchResponse): void {
    if (this.#relayCount > 0) {
      this.#relayCount--;
      for (const { subscription } of this.#byId.values()) subscription.onResponse?.(response);
    }

    const { header } = response;
    const revision = header?.revision ?? 0;
    // If several requests are open, this response may belong to an earlier one, and so predate a watch. Only a revision
    // above the one at which the watch was created rules that out.
    const mayBeLate = this.#unansweredCount > 1;
    this.#unansweredCount = Math.max(0, this.#unansweredCount - 1);

    for (const placement of this.#bookmarked.splice(0)) {
      const { subscription, createdRevision = 0 } = placement;
      if (!this.#isCurrent(placement) || subscription.partial.length > 0) continue;
      if (mayBeLate && revision <= createdRevision) continue;
      subscription.observe(header);
      subscription.nextRevision = Math.max(subscription.nextRevision, revision + 1);
    }

    const done = this.#onBookmark;
    this.#onBookmark = undefined;
    done?.(revision);
  }
}

/**
 * Delivers a response's events. A fragmented response may span many revisions. Only the events of its last revision are
 * held back, because that revision may be incomplete.
 */
function deliver(subscription: Subscription, { events, header, fragment }: WatchResponse): void {
  const { listener, partial: whole } = subscription;
  for (const event of events) whole.push(event);

  const newest = whole.at(-1)?.kv?.modRevision;
  if (newest === undefined) {
    const revision = header?.revision ?? 0;
    subscription.nextRevision = Math.max(subscription.nextRevision, revision + 1);
    return listener.onProgress(revision);
  }

  subscription.partial = fragment ? whole.splice(whole.findIndex(({ kv }) => kv?.modRevision === newest)) : [];
  const last = whole.at(-1)?.kv?.modRevision;
  if (last === undefined) return;

  subscription.nextRevision = last + 1;
  listener.onEvents(whole, last);
}
