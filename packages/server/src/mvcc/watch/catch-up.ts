/**
 * Brings watchers that are behind up to date from the history, in bounded slices between other work.
 *
 * A slice is read where one watcher stands and serves every watcher that stands inside it, so that a thousand watchers
 * that resume together cost one reading. Turns go round the streams, and round the watchers of each; a stream that was sent
 * more than its share in slices of others waits for its turn to come again (deficit round robin), so that no stream and
 * no watcher starves another (etcd-io/etcd#15402, #17529). A watcher whose place was compacted is ended, never skipped.
 */
import { keyString } from "../../lib/key-string.ts";
import type { Clock, Timer } from "../../ports/index.ts";
import type { RevisionEvents } from "../stored-event.ts";
import { SharedEvent } from "./shared-event.ts";
import type { WatchHistory } from "./watch-history.ts";
import { type Watcher, type WatcherStream, watcherStates } from "./watcher.ts";
import { WatcherIndex } from "./watcher-index.ts";

/** Events read in one slice, about. */
const sliceEvents = 512;
/** Events read before other work gets a turn. */
const runEvents = 4096;
/** An event counts once more for each so many bytes, which bounds a run of large ones to about a mebibyte. */
const eventBytes = 256;
/** Bytes that a stream may be sent in one round. */
const quantumBytes = 256 * 1024;
/** Bytes that one slice may be sent as, over all streams. The streams beyond that read it again in their own turn. */
const fanOutBytes = 1024 * 1024;

/** Collaborators of the catch-up: history and clock, and the hub it belongs to. */
export interface CatchUpParts {
  readonly clock: Clock;
  readonly history: WatchHistory;
  /** Last revision whose events were announced. */
  revision(): number;
  /** Takes a watcher that has caught up. */
  synced(watcher: Watcher): void;
}

/** Holds the watchers that are behind; see the top of this file. */
export class CatchUp {
  readonly #parts: CatchUpParts;
  readonly #index = new WatcherIndex();
  /** Streams with watchers that are behind and a sink that takes events, in the order of their turns. */
  readonly #turns = new Set<WatcherStream>();
  #timer: Timer | undefined;

  constructor(parts: CatchUpParts) {
    this.#parts = parts;
  }

  /** Number of watchers that are behind. */
  get size(): number {
    return this.#index.size;
  }

  /** Takes a watcher whose position is not in the future. */
  add(watcher: Watcher): void {
    watcher.state = watcherStates.lagging;
    this.#index.add(watcher);
    watcher.stream.lagging.add(watcher);
    this.wake(watcher.stream);
  }

  /** Forgets a watcher that is cancelled. */
  remove(watcher: Watcher): void {
    this.#index.remove(watcher);
    watcher.stream.lagging.delete(watcher);
  }

  /** Gives a stream turns again that takes events again, or has another watcher behind. */
  wake(stream: WatcherStream): void {
    if (stream.lagging.size === 0 || !stream.ready) return;
    this.#turns.add(stream);
    this.#schedule();
  }

  /** Stops; nothing is delivered any more. */
  close(): void {
    this.#timer?.cancel();
    this.#turns.clear();
  }

  #schedule(): void {
    this.#timer ??= this.#parts.clock.setTimer(0, () => {
      this.#timer = undefined;
      for (let read = 0; read < runEvents && this.#turns.size > 0; ) read += this.#giveTurn();
      if (this.#turns.size > 0) this.#schedule();
    });
  }

  /** Gives the next stream its turn, which goes to its next watcher; returns the cost in events. */
  #giveTurn(): number {
    const { history, revision } = this.#parts;
    const stream = this.#turns.values().next().value!;
    this.#turns.delete(stream);
    const [watcher] = stream.lagging;
    if (watcher === undefined || !stream.ready) return 1;
    stream.deficitBytes = Math.min(stream.deficitBytes + quantumBytes, quantumBytes);
    let cost = 1;
    if (stream.deficitBytes > 0) {
      stream.lagging.delete(watcher);
      stream.lagging.add(watcher);
      if (watcher.position < history.compactRevision) {
        this.remove(watcher);
        stream.endCompacted(watcher);
        stream.answerProgress();
      } else cost = this.#deliver(watcher, history.history(watcher.position, revision(), sliceEvents));
    }
    if (stream.lagging.size > 0 && stream.ready) this.#turns.add(stream!);
    return cost;
  }

  /** Sends a slice of history to every watcher that it brings forward without a gap; returns the cost in events. */
  #deliver(first: Watcher, batches: readonly RevisionEvents[]): number {
    const from = first.position;
    const { history, revision, synced } = this.#parts;
    const through = batches.at(-1)?.revision ?? revision();
    const cohort: Watcher[] = [];
    for (const watcher of this.#index.all()) {
      if (watcher.position >= from && watcher.position <= through && watcher.stream.ready) cohort.push(watcher);
    }
    let cost = 1;
    for (const batch of batches) {
      for (const event of batch.events) {
        let shared: SharedEvent | undefined;
        this.#index.forEachOf(keyString(event.key), (watcher) => {
          if (watcher.position < from || !watcher.stream.ready || !watcher.wants(batch.revision, event.type)) return;
          shared ??= new SharedEvent(batch.revision, event);
          if (watcher.prevKv) shared.loadPrev(event, history);
          watcher.stream.enqueue(watcher, shared);
        });
        cost += 1 + Math.floor((shared?.sizeBytes ?? event.kvRaw.length) / eventBytes);
      }
    }
    let sentBytes = 0;
    for (const stream of new Set([first.stream, ...cohort.map((watcher) => watcher.stream)])) {
      if (sentBytes >= fanOutBytes) break;
      stream.takeSentBytes();
      stream.drain();
      const bytes = stream.takeSentBytes();
      stream.deficitBytes -= bytes;
      sentBytes += bytes;
    }
    for (const watcher of cohort) {
      if (watcher.state !== watcherStates.lagging) continue;
      // It got as far as the slice, or to the first event that was not sent.
      watcher.position = watcher.stream.dropPending(watcher) ?? through + 1;
      if (watcher.position <= revision()) continue;
      this.remove(watcher);
      synced(watcher);
    }
    for (const watcher of cohort) watcher.stream.answerProgress();
    return Math.max(cost, sentBytes / eventBytes);
  }
}
