/**
 * Brings lagging watchers up to date from the history, in bounded slices between other work.
 *
 * A slice is read from one watcher's position and serves every watcher whose position is inside it, so a thousand
 * watchers that resume together cost one read. Streams, and the watchers within each stream, are served round-robin. A
 * stream that has received more than its fair share from slices read for other streams waits for its next turn (deficit
 * round robin), so no stream can starve another (etcd-io/etcd#15402, #17529). A watcher whose position was compacted is
 * cancelled, never skipped ahead.
 *
 * A replay of revisions from before a watch was created counts as a long read, and gives way to writes. Watchers that
 * fell behind after their creation do not give way to writes, because they must catch up.
 *
 * A large revision takes many turns: one scan measures it for all watchers at that revision, and then each watcher is
 * sent its part.
 */
import { keyString } from "../../../lib/key-string.ts";
import type { Clock, Timer } from "../../../ports/index.ts";
import type { RevisionEvents } from "../stored-event.ts";
import { HistoryPins } from "./history-pins.ts";
import { RevisionScan } from "./revision-scan.ts";
import type { EventChunks } from "./revision-sender.ts";
import { SharedEvent } from "./shared-event.ts";
import { costOfEvent, eventBytes, sliceEvents } from "./slice-cost.ts";
import type { WatchHistory } from "./watch-history.ts";
import type { PendingScan } from "./watcher.ts";
import { type Watcher, type WatcherStream, watcherStates } from "./watcher.ts";
import { WatcherIndex } from "./watcher-index.ts";

/** Approximate maximum number of events that the catch-up reads before it yields to the event loop. */
const runEvents = 4096;
/** Number of bytes that each stream may be sent per round: the quantum of deficit round robin. */
const quantumBytes = 256 * 1024;
/**
 * Maximum number of bytes sent to all streams together from one slice of history. Streams that are left out read the
 * slice again in their own turn.
 */
const fanOutBytes = 1024 * 1024;

/** Dependencies of the catch-up: history and clock, and the hub it belongs to. */
export interface CatchUpParts {
  readonly clock: Clock;
  readonly history: WatchHistory;
  readonly chunks: EventChunks;
  /** The size in bytes at which a response is split into fragments, for watchers that request fragments. */
  readonly fragmentBytes: number;
  /** The total size in bytes above which a revision's events count as large, and are streamed instead of queued. */
  readonly largeBytes: number;
  /** The last revision whose events were passed to `notify`. */
  revision(): number;
  /** Called when a watcher has caught up. */
  synced(watcher: Watcher): void;
}

/** Brings lagging watchers up to date from the history, in bounded slices. */
export class CatchUp {
  readonly #parts: CatchUpParts;
  readonly #index = new WatcherIndex();
  /** Streams that have lagging watchers and a sink that accepts events, in round-robin order. */
  readonly #turns = new Set<WatcherStream>();
  /**
   * The streams whose next watcher is replaying old revisions. These streams wait in the queue of long reads
   * (`queueReplay`), not in `#turns`.
   */
  readonly #replays = new Set<WatcherStream>();
  readonly #pins: HistoryPins;
  #timer: Timer | undefined;

  constructor(parts: CatchUpParts) {
    this.#parts = parts;
    this.#pins = new HistoryPins(parts, (watcher) => this.#unpinned(watcher));
  }

  /** Number of watchers that are behind. */
  get size(): number {
    return this.#index.size;
  }

  /**
   * Adds a watcher as lagging, and schedules its stream to be served. The watcher's position must not be a future
   * revision.
   */
  add(watcher: Watcher): void {
    watcher.state = watcherStates.lagging;
    this.#index.add(watcher);
    watcher.stream.lagging.add(watcher);
    this.wake(watcher.stream);
  }

  /** Removes a watcher that was cancelled. */
  remove(watcher: Watcher): void {
    this.#index.remove(watcher);
    watcher.stream.lagging.delete(watcher);
    this.#leaveLarge(watcher);
    this.#pins.release(watcher);
    if (this.#pins.size === 0) this.#parts.chunks.clear();
  }

  /** Pins the revisions that a watcher has yet to read, which delays their compaction for a limited time. */
  protect(watcher: Watcher): void {
    this.#pins.add(watcher);
  }

  /** Drops the pins of compacted revisions. Call it after a snapshot has replaced the store. */
  restored(): void {
    this.#pins.dropCompacted();
  }

  /**
   * Schedules a stream's lagging watchers to be served. Call it when the stream accepts events again, or when another
   * of its watchers has fallen behind.
   */
  wake(stream: WatcherStream): void {
    if (stream.lagging.size === 0 || !stream.hasRoom || this.#replays.has(stream)) return;
    if (stream.queueReplay === undefined || nextWatcherOf(stream)?.isReplaying !== true) {
      this.#turns.add(stream);
      return this.#schedule();
    }
    this.#turns.delete(stream);
    this.#replays.add(stream);
    stream.queueReplay(() => this.#replays.delete(stream) && this.#serveStream(stream));
  }

  /** Stops the catch-up, so that it delivers no more events. */
  close(): void {
    this.#timer?.cancel();
    this.#turns.clear();
    this.#replays.clear();
  }

  #schedule(): void {
    this.#timer ??= this.#parts.clock.setTimer(0, () => {
      for (let read = 0; read < runEvents && this.#turns.size > 0; )
        read += this.#serveStream(this.#turns.values().next().value!);
      this.#timer = undefined;
      if (this.#turns.size > 0) this.#schedule();
    });
  }

  /** Serves the next lagging watcher of a stream for one round. Returns the cost of that work, measured in events. */
  #serveStream(stream: WatcherStream): number {
    this.#turns.delete(stream);
    const watcher = nextWatcherOf(stream);
    if (watcher === undefined || !stream.hasRoom) return 1;
    stream.deficitBytes = Math.min(stream.deficitBytes + quantumBytes, quantumBytes);
    let cost = 1;
    if (stream.deficitBytes > 0) {
      stream.lagging.delete(watcher);
      stream.lagging.add(watcher);
      cost = this.#serve(watcher);
    }
    this.wake(stream);
    return cost;
  }

  /**
   * Sends or scans one slice of history for a lagging watcher. Returns the cost of that work, measured in small events.
   */
  #serve(watcher: Watcher): number {
    const { history, revision } = this.#parts;
    const { stream, large, position } = watcher;
    if (large !== undefined && "measure" in large) return this.#scan(large);
    if (large !== undefined) return stream.sendShare(watcher, large, () => this.#advance(watcher, position + 1));
    if (position >= this.#pins.floorOf(watcher))
      return this.#deliver(watcher, history.history(position, revision(), sliceEvents));
    this.remove(watcher);
    stream.endCompacted(watcher);
    stream.sendRequestedProgress();
    return 1;
  }

  /** Sends a slice of history to every watcher that can take it without a gap; returns the cost in events. */
  #deliver(first: Watcher, batches: readonly RevisionEvents[]): number {
    const from = first.position;
    const floor = this.#pins.floorOf(first);
    // A watcher shares this slice only if it gets the same previous values as from a slice of its own. At the first
    // revision, those depend on the oldest revision that the watcher may read.
    const joins = (watcher: Watcher) =>
      watcher.large === undefined &&
      (watcher.position > from ||
        (watcher.position === from && Math.sign(from - this.#pins.floorOf(watcher)) === Math.sign(from - floor)));
    const { through, cost } = this.#enqueue(batches, floor, (watcher) => watcher.stream.ready && joins(watcher));
    const cohort: Watcher[] = [];
    for (const watcher of this.#index.all()) {
      if (watcher.position <= Math.max(from, through) && watcher.stream.hasRoom && joins(watcher)) cohort.push(watcher);
    }
    if (through >= from) return Math.max(cost, this.#send(first, cohort, through) / eventBytes);
    const scan = new RevisionScan({ ...this.#parts, revision: from, floor }, cohort);
    for (const watcher of cohort) {
      watcher.large = scan;
      this.protect(watcher);
    }
    return cost;
  }

  /**
   * Queues the events of whole revisions for the watchers for which `takes` returns true. Stops before a large
   * revision, or when the cost reaches `runEvents`. Returns the last revision covered, and the cost in units of one
   * small event.
   */
  #enqueue(
    batches: readonly RevisionEvents[],
    floor: number,
    takes: (watcher: Watcher) => boolean,
  ): { through: number; cost: number } {
    const { history, largeBytes } = this.#parts;
    let cost = 1;
    for (const { revision, events } of batches) {
      if (events.length === 0) return { through: revision - 1, cost: runEvents };
      if (cost >= runEvents) return { through: revision - 1, cost };
      let bytes = 0;
      for (const event of events) {
        let shared: SharedEvent | undefined;
        this.#index.forEachOf(keyString(event.key), (watcher) => {
          if (!watcher.wants(revision, event.type) || !takes(watcher)) return;
          shared ??= new SharedEvent(revision, event);
          if (watcher.prevKv) shared.loadPrev(event, history, floor);
          watcher.stream.enqueue(watcher, shared);
        });
        cost += costOfEvent(shared?.sizeBytes ?? event.kvRaw.length);
        bytes += shared?.sizeBytes ?? 0;
        if (bytes <= largeBytes) continue;
        for (const watcher of this.#index.all()) watcher.stream.withdraw(watcher, revision);
        return { through: revision - 1, cost };
      }
    }
    return { through: batches.at(-1)?.revision ?? this.#parts.revision(), cost };
  }

  /** Sends what `#enqueue` has queued, and advances the watchers' positions; returns the bytes sent. */
  #send(first: Watcher, cohort: readonly Watcher[], through: number): number {
    const served = cohort.filter(({ stream }) => stream.ready);
    let sentBytes = 0;
    for (const stream of new Set([first.stream, ...served.map((watcher) => watcher.stream)])) {
      if (sentBytes >= fanOutBytes) break;
      stream.takeSentBytes();
      stream.drain();
      const bytes = stream.takeSentBytes();
      stream.deficitBytes -= bytes;
      sentBytes += bytes;
    }
    for (const watcher of served) {
      if (watcher.state !== watcherStates.lagging) continue;
      // The watcher advances to the end of the slice, or to the first event that was not sent.
      this.#advance(watcher, watcher.stream.dropPending(watcher) ?? through + 1);
    }
    for (const watcher of served) watcher.stream.sendRequestedProgress();
    return sentBytes;
  }

  /**
   * Measures the next slice of a large revision, and returns the cost. After the last slice, each watcher is assigned
   * the events to be sent to it, or skips the revision if it has none.
   */
  #scan(scan: PendingScan): number {
    const cost = scan.measure();
    if (!scan.isDone) return cost;
    const watchers = scan.watchers();
    for (const watcher of watchers) {
      watcher.large = scan.shareOf(watcher);
      if (watcher.large === undefined) this.#advance(watcher, watcher.position + 1);
    }
    for (const watcher of watchers) watcher.stream.sendRequestedProgress();
    return cost;
  }

  #advance(watcher: Watcher, position: number): void {
    watcher.position = position;
    watcher.large = undefined;
    if (position <= this.#parts.revision()) return this.#pins.advance(watcher);
    this.remove(watcher);
    this.#parts.synced(watcher);
  }

  #leaveLarge(watcher: Watcher): void {
    if (watcher.large instanceof RevisionScan) watcher.large.remove(watcher);
    watcher.large = undefined;
  }

  /**
   * Handles the loss of a watcher's pin. The watcher is cancelled in its next turn if its position has been compacted.
   */
  #unpinned(watcher: Watcher): void {
    if (watcher.stream.sendingTo === watcher) watcher.stream.abortShare();
    else this.#leaveLarge(watcher);
    this.wake(watcher.stream);
  }
}

function nextWatcherOf(stream: WatcherStream): Watcher | undefined {
  return stream.sendingTo ?? stream.lagging.values().next().value;
}
