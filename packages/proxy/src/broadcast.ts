/**
 * One upstream watch, shared by all clients that watch the same range. Each client has its own revision, and is sent
 * only later events. A client that needs older revisions gets a separate broadcast, which merges into the shared one
 * when it has caught up.
 */
import { type EtcdError, type Interval, Subscription, type WatchHub } from "@etcd-ts/client";
import { type Event, FilterType, WatchCreateRequest as WatchCreate, type WatchCreateRequest } from "@etcd-ts/proto";
import { keyString } from "@etcd-ts/server";

/** A client's watch, in the form in which a `Broadcast` delivers events to it. */
export interface Listener {
  readonly request: WatchCreateRequest;
  /** The first revision that has not been sent to this watch. */
  nextRevision: number;
  /** The highest revision in the header of a response to this watch. */
  reportedRevision: number;
  tell(events: readonly Event[], revision: number): void;
  progress(revision: number): void;
  end(error: EtcdError): void;
  interrupted(error: EtcdError | undefined): void;
  /** Called each time the upstream watch is established or resumed. */
  resumed(): void;
}

/** Counters of watch coalescing, which are exported as metrics. */
export interface SharingCounts {
  /** The number of client watches that have joined an existing upstream watch, at once or after catching up. */
  coalescedWatchers: number;
  /**
   * The number of upstream events saved by sharing: each event counts once for each client watch of its broadcast after
   * the first.
   */
  coalescedEvents: number;
}

/** One upstream watch of a range, and the client watches that receive its events. */
class Broadcast {
  readonly listeners = new Set<Listener>();
  readonly subscription: Subscription;
  readonly #counts: SharingCounts;
  /**
   * Called after each batch of events or progress notification, because this broadcast may have caught up with the
   * shared one.
   */
  readonly #onAdvance: () => void;

  constructor(
    { request, nextRevision }: Listener,
    { counts, onAdvance, onEnd }: { counts: SharingCounts; onAdvance: () => void; onEnd: (error: EtcdError) => void },
  ) {
    this.#counts = counts;
    this.#onAdvance = onAdvance;

    const { key, rangeEnd } = request;
    // The shared watch requests everything; each client's filters are applied when its events are sent.
    const whole = WatchCreate.create({
      key,
      rangeEnd,
      startRevision: nextRevision,
      prevKv: true,
      progressNotify: true,
      fragment: true,
    });
    this.subscription = new Subscription(whole, {
      onStart: () => {
        for (const listener of this.listeners) listener.resumed();
      },
      onEvents: (events, revision) => this.#tell(events, revision),
      onProgress: (revision) => {
        for (const listener of this.listeners) listener.progress(revision);
        this.#onAdvance();
      },
      onInterrupted: (error) => {
        for (const listener of [...this.listeners]) listener.interrupted(error);
      },
      onEnd,
    });
  }

  #tell(events: readonly Event[], revision: number): void {
    this.#counts.coalescedEvents += events.length * (this.listeners.size - 1);
    for (const listener of [...this.listeners]) {
      const first = listener.nextRevision;
      const isNew = (event: Event): boolean => event.kv!.modRevision >= first;
      listener.nextRevision = Math.max(first, revision + 1);
      const wanted = events.filter((event) => isNew(event) && wants(listener.request, event));
      if (wanted.length > 0) listener.tell(listener.request.prevKv ? wanted : wanted.map(withoutPrevious), revision);
    }
    this.#onAdvance();
  }
}

function wants({ filters }: WatchCreateRequest, { type }: Event): boolean {
  return !filters.includes(type === 0 ? FilterType.NOPUT : FilterType.NODELETE);
}

function withoutPrevious(event: Event): Event {
  return { ...event, prevKv: undefined };
}

/** The broadcasts of one upstream identity. Client watches of the same range share a broadcast. */
export class Broadcasts {
  readonly #hub: WatchHub;
  readonly #counts: SharingCounts;
  /** Map from a range to its common broadcast, into which the other broadcasts of that range merge. */
  readonly #common = new Map<string, Broadcast>();
  readonly #homes = new Map<Listener, Broadcast>();

  constructor(hub: WatchHub, counts: SharingCounts) {
    this.#hub = hub;
    this.#counts = counts;
  }

  /**
   * Subscribes a client's watch to all events from its `nextRevision` on. If possible, it shares the broadcast of the
   * same range.
   */
  add(listener: Listener): void {
    const name = nameOf(listener.request);
    const common = this.#common.get(name);
    if (common !== undefined && listener.nextRevision >= common.subscription.nextRevision) {
      this.#counts.coalescedWatchers++;
      return this.#place(listener, common);
    }

    const broadcast: Broadcast = new Broadcast(listener, {
      counts: this.#counts,
      onAdvance: () => this.#join(name, broadcast),
      onEnd: (error) => this.#fail(name, broadcast, error),
    });
    if (common === undefined) this.#common.set(name, broadcast);
    this.#place(listener, broadcast);
    this.#hub.add(broadcast.subscription);
  }

  /** Removes a client's watch. If it was the last one of its broadcast, cancels the upstream watch. */
  remove(listener: Listener): void {
    const home = this.#homes.get(listener);
    if (home === undefined) return;
    this.#homes.delete(listener);
    home.listeners.delete(listener);
    if (home.listeners.size === 0) this.#end(nameOf(listener.request), home);
  }

  /** Returns whether a client's watch has been sent every event up to `revision`, and no later revision. */
  isAt(listener: Listener, revision: number): boolean {
    return listener.reportedRevision <= revision && revision < this.firstUnsentOf(listener);
  }

  /** Returns the first revision that may have an event which a client's watch has not been sent. */
  firstUnsentOf(listener: Listener): number {
    return Math.max(this.#homes.get(listener)?.subscription.nextRevision ?? 0, listener.nextRevision);
  }

  #place(listener: Listener, broadcast: Broadcast): void {
    this.#homes.set(listener, broadcast);
    broadcast.listeners.add(listener);
  }

  /**
   * Moves the watches of `broadcast` to the range's common (shared) broadcast, if `broadcast` has caught up with the
   * common one.
   */
  #join(name: string, broadcast: Broadcast): void {
    const common = this.#common.get(name);
    if (common === undefined || common === broadcast || broadcast.listeners.size === 0) return;
    if (broadcast.subscription.nextRevision < common.subscription.nextRevision) return;
    this.#counts.coalescedWatchers += broadcast.listeners.size;
    for (const listener of broadcast.listeners) {
      listener.nextRevision = Math.max(listener.nextRevision, broadcast.subscription.nextRevision);
      this.#place(listener, common);
    }
    broadcast.listeners.clear();
    this.#end(name, broadcast);
  }

  /** Ends the watches of a failed broadcast. After a compaction, those that need only later revisions continue. */
  #fail(name: string, broadcast: Broadcast, error: EtcdError): void {
    this.#end(name, broadcast);

    const { compactRevision = Number.POSITIVE_INFINITY } = error;
    const firstAvailable = Math.max(compactRevision, broadcast.subscription.nextRevision + 1);
    for (const listener of broadcast.listeners) {
      if (listener.nextRevision >= firstAvailable) this.add(listener);
      else listener.end(error);
    }
  }

  #end(name: string, broadcast: Broadcast): void {
    this.#hub.remove(broadcast.subscription);
    if (this.#common.get(name) === broadcast) this.#common.delete(name);
  }
}

function nameOf({ key, rangeEnd }: Interval): string {
  return `${key.length}:${keyString(key)}${keyString(rangeEnd)}`;
}
