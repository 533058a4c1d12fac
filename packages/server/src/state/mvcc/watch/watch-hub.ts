/**
 * Delivers every event of the store to the watchers of its key.
 *
 * `notify` must be called for each write revision, in order and without a gap, and `flush` sends the accumulated
 * events. An event is matched once, encoded once, and shared by its watchers. A watcher whose stream is paused queues a
 * few events, and after that falls behind and reads the history instead. The watchers of a large revision also read the
 * history, so that such a revision is never held in memory.
 *
 * Guarantee: each watcher gets every event that matches its range and filters from its start revision on, exactly once,
 * in order, and grouped by revision. Otherwise, it gets an explicit cancellation, with the compacted revision or
 * a reason.
 */
import { assert } from "../../../lib/assert.ts";
import { keyString } from "../../../lib/key-string.ts";
import { SampledTimer } from "../../../lib/sampled-timer.ts";
import type { Clock, Logger, Metrics } from "../../../ports/index.ts";
import type { KeySpan, StoredEvent } from "../stored-event.ts";
import { CatchUp } from "./catch-up.ts";
import { HeaderCache, type HeaderSource } from "./header-cache.ts";
import { HubStream, type StreamParts } from "./hub-stream.ts";
import type { WatchSink } from "./outbox.ts";
import { ResponseWriter } from "./response-writer.ts";
import { EventChunks } from "./revision-sender.ts";
import { SharedEvent } from "./shared-event.ts";
import type { WatchHistory } from "./watch-history.ts";
import { declareWatchMetrics } from "./watch-metrics.ts";
import type { WatchAccess, WatchStream } from "./watch-stream.ts";
import type { WatchedRange } from "./watched-range.ts";
import { type Watcher, type WatcherStream, watcherStates } from "./watcher.ts";
import { type WatchedKeys, WatcherIndex } from "./watcher-index.ts";

const eventsMax = 65_536;
const bytesMax = 16 * 1024 * 1024;

/** Settings of a hub, each with a default. */
export interface WatchHubOptions {
  /** Time between periodic progress responses of an idle watcher. Default 10 minutes. */
  readonly progressIntervalMs?: number;
  /** The maximum request size. Responses are split into fragments at this size plus 512 KiB. Default 1.5 MiB. */
  readonly maxRequestBytes?: number;
  /**
   * Maximum size of a response that combines several revisions, and the size of the buffer for encoding responses.
   * Default 64 KiB.
   */
  readonly answerBytes?: number;
  /**
   * Maximum size of a revision's watched events that is buffered. A larger revision is streamed from the history.
   * Default 256 KiB.
   */
  readonly largeRevisionBytes?: number;
  /** Maximum number of watchers per stream. Default 1,000,000. */
  readonly watchersPerStreamMax?: number;
  /** Maximum number of events queued for one watcher of a paused stream, before it falls behind. Default 1,024. */
  readonly pendingPerWatcherMax?: number;
  /** Maximum number of events queued for all watchers of a paused stream. Default 65,536. */
  readonly pendingPerStreamMax?: number;
}

/** Dependencies and settings of a hub. */
export interface WatchHubParts {
  readonly history: WatchHistory;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly headers: HeaderSource;
  readonly options?: WatchHubOptions;
}

const grpcOverheadBytes = 512 * 1024;
/**
 * Number of queued events above which `notify` sends them at once, instead of waiting for the end of the apply batch.
 */
const flushAtEvents = 16_384;
/**
 * Limits on the fan-out of large events. An event of at least `eventBytesMin` bytes (the default HTTP/2 window) ends up
 * queued even for a fast client. Therefore at most `bytesMax` bytes of copies of such events are made per revision, and
 * the remaining watchers read the revision from the history.
 */
const fanOut = { eventBytesMin: 64 * 1024, bytesMax: 4 * 1024 * 1024 } as const;

/** Holds all watches of a member, and delivers each event to the watchers of its key. */
export class WatchHub {
  readonly #history: WatchHistory;
  readonly #log: Logger;
  readonly #largeBytes: number;
  readonly #synced = new WatcherIndex();
  readonly #catchUp: CatchUp;
  readonly #recent = new RecentEvents();
  readonly #streams = new Set<HubStream>();
  readonly #streamParts: StreamParts;
  readonly #pending = { count: 0 };
  /** Streams that got events since the last flush. */
  #touched = new Set<WatcherStream>();
  /** The last revision passed to `notify`. All events up to it are in the history. */
  #revision: number;
  /** Total size so far of the watched events of the revision that `notify` is handling. */
  #revisionBytes = 0;
  /** Total size so far of the per-watcher copies of large events, in the revision that `notify` is handling. */
  #fanOutBytes = 0;
  /** The watchers that must read the current revision from the history, because it is too large to buffer for them. */
  readonly #diverted = new Set<Watcher>();

  constructor(parts: WatchHubParts) {
    this.#history = parts.history;
    this.#log = parts.log;
    this.#revision = parts.history.currentRevision;
    const { clock, history, options = {} } = parts;
    const { answerBytes = 64 * 1024 } = options;
    this.#largeBytes = options.largeRevisionBytes ?? 256 * 1024;
    const revision = (): number => this.#revision;
    const fragmentBytes = (options.maxRequestBytes ?? 1.5 * 1024 * 1024) + grpcOverheadBytes;
    const chunks = new EventChunks(history);
    const synced = (watcher: Watcher) => this.#sync(watcher);
    this.#catchUp = new CatchUp({
      clock,
      history,
      chunks,
      fragmentBytes,
      largeBytes: this.#largeBytes,
      revision,
      synced,
    });
    const metrics = declareWatchMetrics(parts.metrics, {
      watchers: () => this.#synced.size + this.#catchUp.size,
      streams: () => this.#streams.size,
      slowWatchers: () => this.#catchUp.size,
      pendingEvents: () => this.#pending.count,
    });
    this.#streamParts = {
      clock,
      history,
      headers: new HeaderCache(parts.headers),
      writer: new ResponseWriter(answerBytes),
      metrics,
      sendTimer: new SampledTimer(() => clock.nowMs()),
      controlTimer: new SampledTimer(() => clock.nowMs()),
      pending: this.#pending,
      chunks,
      fragmentBytes,
      answerBytes,
      progressIntervalMs: options.progressIntervalMs ?? 600_000,
      watchersPerStreamMax: options.watchersPerStreamMax ?? 1_000_000,
      pendingPerWatcherMax: options.pendingPerWatcherMax ?? 1024,
      pendingPerStreamMax: options.pendingPerStreamMax ?? 65_536,
      revision,
      admit: (watcher) => this.#admit(watcher),
      remove: (watcher) =>
        watcher.state === watcherStates.lagging ? this.#catchUp.remove(watcher) : this.#synced.remove(watcher),
      fallBehind: (watcher) => this.#fallBehind(watcher),
      wake: (stream) => this.#catchUp.wake(stream),
      closed: (stream) => {
        this.#streams.delete(stream);
        this.#touched.delete(stream);
      },
    };
  }

  /** The last revision that was passed to `notify`. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * Returns the watched ranges with their watcher counts, excluding watchers that are catching up. The result is a live
   * view, so iterate over it immediately.
   */
  watched(): Iterable<WatchedRange & { readonly count: number }> {
    return this.#synced.ranges();
  }

  /** Opens a stream of watches, whose responses go to the sink. Without `access`, every event is allowed. */
  openStream(sink: WatchSink, access?: WatchAccess): WatchStream {
    const stream = new HubStream(sink, this.#streamParts, access);
    this.#streams.add(stream);
    return stream;
  }

  /**
   * Notifies the watchers of the next revision, after the store has applied it. `events` are all its events, in order.
   * If `span` is set, the revision has too many events to read now, and the watchers whose range overlaps the span read
   * them from the history instead.
   */
  notify(revision: number, events: Iterable<StoredEvent>, span?: KeySpan): void {
    assert(revision === this.#revision + 1, () => `revision ${revision} announced after ${this.#revision}`);
    this.#revision = revision;
    if (this.#synced.size === 0) return;
    this.#revisionBytes = 0;
    this.#fanOutBytes = 0;
    if (span === undefined) for (const event of events) this.#offer(revision, event);
    else this.#divertWatchersOf(span);
    if (this.#diverted.size > 0) this.#streamFromHistory();
    if (this.#pending.count > flushAtEvents) this.flush();
  }

  /** Sends the events that `notify` has queued since the last flush. */
  flush(): void {
    if (this.#touched.size > 0) {
      const touched = this.#touched;
      this.#touched = new Set();
      for (const stream of touched) stream.drain();
    }
    if (this.#pending.count === 0) this.#recent.clear();
    else this.#recent.detach();
  }

  /**
   * Makes every watcher catch up from its position in the new history. Call it after a newer snapshot has replaced the
   * store (etcd-io/etcd#15271).
   */
  restored(): void {
    const before = this.#revision;
    assert(this.#history.currentRevision >= before, "a snapshot takes the store back");
    this.#revision = this.#history.currentRevision;
    for (const watcher of [...this.#synced.all()]) {
      // Sending a response to an earlier watcher in this loop may have closed this watcher's stream.
      if (watcher.state === watcherStates.ended) continue;
      const oldest = watcher.stream.dropPending(watcher);
      this.#synced.remove(watcher);
      this.#touched.add(watcher.stream);
      watcher.position = Math.max(watcher.position, oldest ?? before + 1);
      this.#admit(watcher);
    }
    this.#catchUp.restored();
    this.flush();
  }

  /**
   * Returns up to `groupsMax` watched ranges with their watcher counts. `others` is the number of omitted watchers:
   * those of the remaining ranges, and all lagging watchers.
   */
  watchedAtMost(groupsMax: number): { readonly groups: readonly WatchedKeys[]; readonly others: number } {
    const groups: WatchedKeys[] = [];
    let others = this.#synced.size + this.#catchUp.size;
    for (const group of this.#synced.ranges()) {
      if (groups.length === groupsMax) break;
      groups.push(group);
      others -= group.count;
    }
    return { groups, others };
  }

  /** Closes every stream without a response. */
  close(): void {
    for (const stream of [...this.#streams]) stream.close();
    this.#catchUp.close();
  }

  #offer(revision: number, event: StoredEvent): void {
    let shared: SharedEvent | undefined;
    let full: Watcher[] | undefined;
    this.#synced.forEachOf(keyString(event.key), (watcher) => {
      if (!watcher.wants(revision, event.type)) return;
      if (this.#revisionBytes > this.#largeBytes) return void this.#diverted.add(watcher);
      const { stream } = watcher;
      shared ??= new SharedEvent(revision, event);
      if (watcher.prevKv) shared.loadPrev(event, this.#history, this.#history.compactRevision);
      if (!this.#buffers(shared.sizeBytes, stream)) return void this.#diverted.add(watcher);
      if (!stream.hasRoomFor(watcher)) {
        full ??= [];
        full.push(watcher);
      }
      stream.enqueue(watcher, shared);
      this.#touched.add(stream);
    });
    if (shared === undefined) return;
    this.#revisionBytes += shared.sizeBytes;
    this.#recent.add(shared);
    if (full !== undefined) for (const watcher of full) this.#fallBehind(watcher);
  }

  /**
   * Returns whether an event of the current revision may be buffered for one more watcher. The copy of a large event is
   * counted in `#fanOutBytes`.
   */
  #buffers(sizeBytes: number, stream: WatcherStream): boolean {
    if (this.#revisionBytes + sizeBytes > this.#largeBytes) return false;
    if (sizeBytes < fanOut.eventBytesMin || !stream.ready) return true;
    this.#fanOutBytes += sizeBytes;
    return this.#fanOutBytes <= fanOut.bytesMax;
  }

  #divertWatchersOf(span: KeySpan): void {
    const first = keyString(span.first);
    const last = keyString(span.last);
    for (const watcher of this.#synced.all()) {
      const { start, end } = watcher.range;
      const overlaps = start <= last && (end === undefined || end >= first);
      if (overlaps && watcher.position <= this.#revision) this.#diverted.add(watcher);
    }
  }

  /**
   * Moves the watchers in `#diverted` to `CatchUp`, which serves them from the history. They lag because of a large
   * revision, not a slow client, so their history is pinned against compaction.
   */
  #streamFromHistory(): void {
    const watchers = [...this.#diverted];
    this.#diverted.clear();
    for (const watcher of watchers) {
      watcher.stream.withdraw(watcher, this.#revision);
      // Marking the watcher as lagging prevents progress notifications during the flush below.
      watcher.stream.lagging.add(watcher);
    }
    // First send the events of the earlier revisions in this apply batch. The batch may have compacted them, so they
    // could not be read from the history.
    this.flush();
    for (const watcher of watchers) {
      if (watcher.state === watcherStates.synced) this.#fallBehind(watcher);
      if (watcher.state === watcherStates.lagging) this.#catchUp.protect(watcher);
      else watcher.stream.lagging.delete(watcher);
      this.#touched.add(watcher.stream);
    }
  }

  #fallBehind(watcher: Watcher): void {
    const oldest = watcher.stream.dropPending(watcher) ?? this.#revision;
    this.#synced.remove(watcher);
    watcher.position = oldest;
    this.#log.debug("watcher falls behind", { "watch-id": watcher.id, revision: oldest });
    this.#admit(watcher);
  }

  #admit(watcher: Watcher): void {
    if (watcher.position > this.#revision) this.#sync(watcher);
    else if (watcher.position < this.#history.compactRevision) watcher.stream.endCompacted(watcher);
    else this.#catchUp.add(watcher);
  }

  #sync(watcher: Watcher): void {
    watcher.state = watcherStates.synced;
    this.#synced.add(watcher);
  }
}

/**
 * A queue of the events that watchers may still be waiting for, oldest first. It is limited in both count and bytes,
 * which bounds the memory that all slow watchers together can hold. A watcher whose event was evicted from the queue
 * reads the history instead.
 */
class RecentEvents {
  #events: SharedEvent[] = [];
  #sizes: number[] = [];
  #head = 0;
  #bytes = 0;
  /** Number of events that were added since the last call of `detach`. */
  #newCount = 0;

  /** Adds the newest event, and evicts the oldest events while the queue exceeds its limits. */
  add(event: SharedEvent): void {
    const size = event.sizeBytes;
    this.#events.push(event);
    this.#sizes.push(size);
    this.#bytes += size;
    this.#newCount++;
    while (this.#bytes > bytesMax || this.#events.length - this.#head > eventsMax) {
      this.#events[this.#head]!.evict();
      this.#bytes -= this.#sizes[this.#head]!;
      this.#head++;
    }
    if (this.#head < eventsMax) return;
    this.#events = this.#events.slice(this.#head);
    this.#sizes = this.#sizes.slice(this.#head);
    this.#head = 0;
  }

  /**
   * Makes the events that were added since the last call copy their data out of any larger shared buffer, so that their
   * real memory use is close to their counted size.
   */
  detach(): void {
    const events = this.#events;
    for (let at = Math.max(this.#head, events.length - this.#newCount); at < events.length; at++) events[at]!.detach();
    this.#newCount = 0;
  }

  /** Drops all events. Call it when no watcher is waiting for them. */
  clear(): void {
    if (this.#events.length === 0) return;
    this.#events = [];
    this.#sizes = [];
    this.#head = 0;
    this.#bytes = 0;
    this.#newCount = 0;
  }
}
