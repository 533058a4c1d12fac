/**
 * One watch stream of a client: its watchers by ID, the responses to its requests, and the queue of watchers with
 * events to send.
 *
 * Responses are ordered: "created" precedes the first event, a watcher's events are in revision order, and a progress
 * notification follows every event up to its revision (etcd-io/etcd#15220). While the sink is paused, each watcher
 * queues a limited number of events. A watcher that exceeds the limit falls behind, and reads the history later.
 */
import { assert } from "../../../lib/assert.ts";
import type { SampledTimer } from "../../../lib/sampled-timer.ts";
import type { Clock, Timer } from "../../../ports/index.ts";
import { deliver } from "./delivery.ts";
import type { HeaderCache } from "./header-cache.ts";
import { type FailureSink, Outbox, type WatchSink } from "./outbox.ts";
import type { ResponseWriter } from "./response-writer.ts";
import { headBytesMax } from "./revision-scan.ts";
import { type EventChunks, RevisionSender } from "./revision-sender.ts";
import type { SharedEvent } from "./shared-event.ts";
import type { WatchHistory } from "./watch-history.ts";
import type { WatchMetrics } from "./watch-metrics.ts";
import { type WatchAccess, type WatchRequest, type WatchStream, watchRefusals } from "./watch-stream.ts";
import { requestedKeysOf, watchedRangeOf } from "./watched-range.ts";
import type { RevisionShare } from "./watcher.ts";
import { Watcher, type WatcherStream, watcherStates } from "./watcher.ts";

/** The shared state, settings and callbacks that the watch hub provides to each of its streams. */
export interface StreamParts {
  readonly clock: Clock;
  readonly history: WatchHistory;
  readonly headers: HeaderCache;
  /** The buffer in which responses are encoded. All streams share it, so each must leave it empty when it returns. */
  readonly writer: ResponseWriter;
  readonly chunks: EventChunks;
  readonly metrics: WatchMetrics;
  /** The timer that measures how long sending events takes. All streams share it. */
  readonly sendTimer: SampledTimer;
  /** The timer that measures how long it takes to send a response without events, such as "created" or "canceled". */
  readonly controlTimer: SampledTimer;
  /** Total number of queued events in all streams. */
  readonly pending: { count: number };
  readonly fragmentBytes: number;
  readonly answerBytes: number;
  readonly progressIntervalMs: number;
  readonly watchersPerStreamMax: number;
  readonly pendingPerWatcherMax: number;
  readonly pendingPerStreamMax: number;
  /** The last revision whose events were passed to `notify`. */
  revision(): number;
  /** Registers a new watcher as synced or lagging, depending on its position. */
  admit(watcher: Watcher): void;
  /** Removes a synced or lagging watcher from the hub. It must not be called for a watcher that has ended. */
  remove(watcher: Watcher): void;
  /** Marks a watcher as lagging, because its queued events were dropped. */
  fallBehind(watcher: Watcher): void;
  /** Reports that the stream accepts events again. */
  wake(stream: WatcherStream): void;
  /** Reports that the stream has been closed. */
  closed(stream: HubStream): void;
}

/** Watch id of responses that belong to no watcher. */
const noWatch = -1;
/** Maximum size in bytes of a message that gRPC clients can receive. */
const messageBytesMax = 2 ** 31 - 1;
const filterNoPut = 0;
const filterNoDelete = 1;

/** A watch stream: implements `WatchStream` for the API layer, and `WatcherStream` for the hub. */
export class HubStream implements WatchStream, WatcherStream {
  readonly #parts: StreamParts;
  readonly #outbox: Outbox;
  readonly #access: WatchAccess | undefined;
  readonly #failures: FailureSink | undefined;
  readonly #watchers = new Map<number, Watcher>();
  /** Watchers with pending events, each once, in the order they will be served. */
  #queue: Watcher[] = [];
  #nextId = 0;
  #progressWanted = false;
  #progressTimer: Timer | undefined;
  #closed = false;
  #sender: RevisionSender | undefined;
  /**
   * Whether the client has cancelled the watcher that is receiving a large revision. The cancellation is delayed until
   * the revision has been sent.
   */
  #isCancelDue = false;
  resumeCount = 0;
  readonly lagging = new Set<Watcher>();
  deficitBytes = 0;
  readonly queueReplay: WatchSink["queueReplay"];
  /** Number of events that are queued for this stream's watchers. */
  pendingEvents = 0;

  constructor(sink: WatchSink, parts: StreamParts, access?: WatchAccess) {
    this.#access = access;
    this.#failures = sink.failures;
    this.#parts = parts;
    this.#outbox = new Outbox(sink, parts.writer);
    this.queueReplay = sink.queueReplay;
  }

  get ready(): boolean {
    return !this.#outbox.paused && !this.#closed && this.#sender === undefined;
  }

  get hasRoom(): boolean {
    return !this.#outbox.paused && !this.#closed;
  }

  get sendingTo(): Watcher | undefined {
    return this.#sender?.watcher;
  }

  get paused(): boolean {
    return this.#outbox.paused || this.#outbox.isHolding || this.#isCancelDue;
  }

  get size(): number {
    return this.#watchers.size;
  }

  takeSentBytes(): number {
    const bytes = this.#outbox.sentBytes;
    this.#outbox.sentBytes = 0;
    return bytes;
  }

  create(request: WatchRequest): void {
    if (this.#closed) return;
    const { startRevision, watchId, filters, progressNotify } = request;
    const range = watchedRangeOf(request.key, request.rangeEnd);
    if (startRevision < 0) return this.refuse(watchRefusals.negativeStart);
    if (this.#watchers.size >= this.#parts.watchersPerStreamMax) return this.refuse(watchRefusals.tooManyWatchers);
    if (watchId !== 0 && this.#watchers.has(watchId)) return this.refuse(watchRefusals.duplicateId);
    if (range === undefined) return this.refuse(watchRefusals.emptyRange);
    while (watchId === 0 && this.#watchers.has(this.#nextId)) this.#nextId++;
    const watcher = new Watcher({
      stream: this,
      id: watchId === 0 ? this.#nextId++ : watchId,
      range,
      position: startRevision === 0 ? this.#parts.revision() + 1 : startRevision,
      createdAt: this.#parts.revision(),
      resumeRevision: startRevision,
      noPut: filters.includes(filterNoPut),
      noDelete: filters.includes(filterNoDelete),
      prevKv: request.prevKv,
      fragment: request.fragment,
      progressNotify,
    });
    this.#control({ header: this.#header(), watchId: watcher.id, created: true });
    if (this.#closed) return;
    this.#watchers.set(watcher.id, watcher);
    this.#parts.admit(watcher);
    if (progressNotify) this.#startProgressTimer();
  }

  refuse(cancelReason: string): void {
    if (this.#closed) return;
    this.#control({ header: this.#header(), watchId: noWatch, created: true, canceled: true, cancelReason });
  }

  cancel(watchId: number): void {
    const watcher = this.#watchers.get(watchId);
    if (watcher === undefined) return;
    if (watcher === this.sendingTo) this.#isCancelDue = true;
    else {
      this.#remove(watcher);
      this.#sendCanceled(watcher, "");
    }
  }

  #remove(watcher: Watcher): void {
    this.#watchers.delete(watcher.id);
    this.#drop(watcher);
  }

  #sendCanceled(watcher: Watcher, cancelReason: string): void {
    this.#control({ header: this.#header(), watchId: watcher.id, canceled: true, cancelReason });
    this.sendRequestedProgress();
  }

  /** Tells the client why a watcher was removed. That may close the stream. */
  #reportFailure(watcher: Watcher, reason: string): void {
    const failures = this.#failures;
    if (failures === undefined) return this.#sendCanceled(watcher, reason);

    const ending = failures.endingOf({ reason, hasOthers: this.#hasRunningWatchers() });
    if (ending.kind === "cancel" || ending.kind === "cancelAndEnd") this.#sendCanceled(watcher, reason);
    if (ending.kind === "cancel") return;

    if (ending.kind === "resume") this.prepareResumption();
    else this.#outbox.emit();
    failures.end(ending.status);
  }

  #hasRunningWatchers(): boolean {
    for (const { state } of this.#watchers.values()) if (state !== watcherStates.ended) return true;
    return false;
  }

  prepareResumption(): void {
    const { history, headers, revision } = this.#parts;
    for (const { id, state, pending, position, resumeRevision } of this.#watchers.values()) {
      if (state === watcherStates.ended || resumeRevision >= Math.max(1, history.compactRevision)) continue;

      const firstUnsent = pending[0]?.revision ?? (state === watcherStates.synced ? revision() + 1 : position);
      if (firstUnsent >= history.compactRevision) this.#control({ header: headers.at(firstUnsent - 1), watchId: id });
    }
    this.#outbox.emit();
  }

  /** Returns whether a watcher may receive events now, and otherwise ends it. */
  #authorize(watcher: Watcher): boolean {
    const access = this.#access;
    if (access === undefined || watcher.authorizedAt === access.version()) return true;

    const keys = requestedKeysOf(watcher.range);
    const refusal = access.refusalOf(keys);
    if (refusal === undefined) {
      watcher.authorizedAt = access.version();
      return true;
    }

    this.#remove(watcher);
    access.onCancelled(keys, refusal);
    this.#reportFailure(watcher, refusal);
    return false;
  }

  progress(): void {
    if (this.#closed) return;
    this.#progressWanted = true;
    this.sendRequestedProgress();
  }

  writable(): void {
    if (this.#closed) return;
    this.#outbox.paused = false;
    this.resumeCount++;
    this.drain();
    this.#parts.wake(this);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#progressTimer?.cancel();
    for (const watcher of this.#watchers.values()) this.#drop(watcher);
    this.#watchers.clear();
    this.#queue = [];
    this.#parts.closed(this);
  }

  endCompacted(watcher: Watcher): void {
    watcher.state = watcherStates.ended;
    const { compactRevision } = this.#parts.history;
    this.#control({ header: this.#parts.headers.at(0), watchId: watcher.id, canceled: true, compactRevision });
  }

  hasRoomFor(watcher: Watcher): boolean {
    const { pendingPerWatcherMax, pendingPerStreamMax } = this.#parts;
    return this.ready || (watcher.pending.length < pendingPerWatcherMax && this.pendingEvents < pendingPerStreamMax);
  }

  enqueue(watcher: Watcher, event: SharedEvent): void {
    // Create an array of exactly one item, because a push onto an empty array allocates room for 17. Most watchers do
    // not get a second pending event.
    if (watcher.pending.length === 0) watcher.pending = [event];
    else watcher.pending.push(event);
    this.pendingEvents++;
    this.#parts.pending.count++;
    if (watcher.queued) return;
    watcher.queued = true;
    this.#queue.push(watcher);
  }

  dropPending(watcher: Watcher): number | undefined {
    const oldest = watcher.pending[0]?.revision;
    this.#settle(watcher.pending.length);
    watcher.pending = [];
    return oldest;
  }

  withdraw(watcher: Watcher, revision: number): void {
    const kept = watcher.pending.findLastIndex((event) => event.revision < revision) + 1;
    this.#settle(watcher.pending.length - kept);
    watcher.pending.length = kept;
  }

  sendShare(watcher: Watcher, share: RevisionShare, onSent: () => void): number {
    if (this.#sender === undefined) {
      if (!this.#authorize(watcher)) return 1;
      if (share.responseBytes[0]! > messageBytesMax - headBytesMax) {
        this.#remove(watcher);
        this.#reportFailure(watcher, watchRefusals.revisionTooLarge);
        return 1;
      }
      this.#outbox.reserve();
      this.#sender = new RevisionSender(watcher, share, this.#parts);
    }
    const cost = this.#sender.send(this.#outbox);
    if (this.#closed || !this.#sender.isDone) return cost;
    watcher.busy = true;
    watcher.resumeRevision = watcher.position + 1;
    this.#parts.metrics.sentEvents.inc(share.eventCount);
    onSent();
    this.#endShare(watcher);
    return cost;
  }

  abortShare(): void {
    const { watcher } = this.#sender!;
    this.#outbox.pieces.abort();
    if (this.#closed) return;
    this.#parts.remove(watcher);
    this.endCompacted(watcher);
    this.#endShare(watcher);
  }

  /**
   * Finishes sending a large revision. Sends the responses and events that were queued behind it, and carries out any
   * deferred cancellation.
   */
  #endShare(watcher: Watcher): void {
    this.#sender = undefined;
    this.#outbox.release();
    if (this.#isCancelDue) this.cancel(watcher.id);
    this.#isCancelDue = false;
    this.drain();
    this.#outbox.pieces.done();
  }

  drain(): void {
    const { metrics, sendTimer } = this.#parts;
    const begunMs = sendTimer.begin();
    let sent = 0;
    let at = 0;
    for (; at < this.#queue.length && this.ready; at++) {
      const watcher = this.#queue[at]!;
      if (watcher.pending[0]?.evicted) this.#parts.fallBehind(watcher);
      else if (watcher.pending.length > 0 && this.#authorize(watcher)) {
        const count = deliver(watcher, this.#outbox, this.#parts);
        watcher.busy = true;
        this.#settle(count);
        sent += count;
      }
      if (watcher.pending.length > 0) this.#queue.push(watcher);
      else watcher.queued = false;
    }
    this.#outbox.emit();
    this.#queue = at === this.#queue.length ? [] : this.#queue.slice(at);
    const tookSeconds = sendTimer.end(begunMs);
    if (sent > 0) {
      metrics.sentEvents.inc(sent);
      metrics.sendSeconds.observe(tookSeconds);
      metrics.sendSecondsPerEvent.observe(tookSeconds / sent);
    }
    this.sendRequestedProgress();
  }

  sendRequestedProgress(): void {
    if (!this.#progressWanted || this.pendingEvents > 0 || this.lagging.size > 0) return;
    this.#progressWanted = false;
    this.#control({ header: this.#header(), watchId: noWatch });
  }

  /** Removes a cancelled watcher and its queued events. */
  #drop(watcher: Watcher): void {
    this.dropPending(watcher);
    if (watcher.state !== watcherStates.ended) this.#parts.remove(watcher);
    watcher.state = watcherStates.ended;
  }

  /** Subtracts events from the pending counts. */
  #settle(count: number): void {
    this.pendingEvents -= count;
    this.#parts.pending.count -= count;
    assert(this.pendingEvents >= 0, "more events left than waited");
  }

  /**
   * Sends a response without events, such as "created", "canceled" or a progress notification, and records its latency.
   */
  #control(response: Parameters<Outbox["control"]>[0]): void {
    const { controlTimer, metrics } = this.#parts;
    const begunMs = controlTimer.begin();
    this.#outbox.control(response);
    metrics.controlSeconds.observe(controlTimer.end(begunMs));
  }

  #header(): ReturnType<StreamParts["headers"]["at"]> {
    return this.#parts.headers.at(this.#parts.revision());
  }

  /** Periodically sends progress notifications to watchers that requested them and got no events in the interval. */
  #startProgressTimer(): void {
    const { clock, progressIntervalMs, revision, metrics } = this.#parts;
    this.#progressTimer ??= clock.setTimer(progressIntervalMs, () => {
      const begunMs = clock.nowMs();
      this.#progressTimer = undefined;
      let isWanted = false;
      for (const watcher of this.#watchers.values()) {
        if (!watcher.progressNotify) continue;
        isWanted = true;
        const isSynced = watcher.state === watcherStates.synced && watcher.pending.length === 0;
        const isIdle = isSynced && this.ready && !watcher.busy && watcher.position <= revision() + 1;
        if (isIdle) this.#outbox.control({ header: this.#header(), watchId: watcher.id });
        watcher.busy = false;
      }
      metrics.progressSeconds.observe((clock.nowMs() - begunMs) / 1000);
      if (isWanted) this.#startProgressTimer();
    });
  }
}
