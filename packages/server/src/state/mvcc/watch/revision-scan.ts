/**
 * The first pass over a large revision, which measures its events before they are sent, because a gRPC message starts
 * with its length. One scan serves all watchers that are at this revision, and finds the part of the revision that each
 * watcher must read in the second pass.
 */
import { keyString } from "../../../lib/key-string.ts";
import type { PlacedEvent } from "../stored-event.ts";
import { SharedEvent } from "./shared-event.ts";
import { costOfEvent, prevCost, sliceEvents } from "./slice-cost.ts";
import type { WatchHistory } from "./watch-history.ts";
import type { PendingScan, RevisionShare, Watcher } from "./watcher.ts";
import { WatcherIndex } from "./watcher-index.ts";

/** Maximum size in bytes of the fields of a response that precede its events. */
export const headBytesMax = 80;
/** Number of watcher visits that count as one unit of cost, which is the cost of reading one small event. */
const visitsPerEvent = 16;

/** The revision that a `RevisionScan` measures, and the settings for reading it. */
export interface ScanOptions {
  readonly history: WatchHistory;
  readonly revision: number;
  /** The oldest revision that can be read. */
  readonly floor: number;
  readonly fragmentBytes: number;
}

/**
 * Computes, in slices, the size of the responses that each watcher gets for a revision. The watchers must have pinned
 * the revision.
 */
export class RevisionScan implements PendingScan {
  readonly #options: ScanOptions;
  readonly #index = new WatcherIndex();
  readonly #shares = new Map<Watcher, RevisionShare>();
  #nextSub = 0;
  isDone = false;

  constructor(options: ScanOptions, watchers: Iterable<Watcher>) {
    this.#options = options;
    for (const watcher of watchers) this.#index.add(watcher);
  }

  /** Returns the watchers that wait for the result. */
  watchers(): Watcher[] {
    return [...this.#index.all()];
  }

  remove(watcher: Watcher): void {
    this.#index.remove(watcher);
  }

  /**
   * Returns a watcher's part of the revision, or undefined if the watcher gets no event from it. Call it after the scan
   * is done.
   */
  shareOf(watcher: Watcher): RevisionShare | undefined {
    return this.#shares.get(watcher);
  }

  /** Measures the next slice of the revision's events. Returns the cost of that work, in units of one small event. */
  measure(): number {
    let cost = 1;
    for (const event of this.#options.history.eventsFrom(this.#options.revision, this.#nextSub)) {
      cost += this.#measureEvent(event);
      this.#nextSub = event.sub + 1;
      if (cost > sliceEvents) return cost;
    }
    this.isDone = true;
    return cost;
  }

  #measureEvent(event: PlacedEvent): number {
    const { history, revision, floor, fragmentBytes } = this.#options;
    const shared = new SharedEvent(revision, event);
    let visits = 0;
    let lookupCost = 0;
    this.#index.forEachOf(keyString(event.key), (watcher) => {
      visits++;
      if (!watcher.wants(revision, event.type)) return;
      let share = this.#shares.get(watcher);
      if (share === undefined) {
        const withPrev = watcher.prevKv && floor < revision;
        share = { withPrev, firstSub: event.sub, lastSub: event.sub, eventCount: 0, responseBytes: [0] };
        this.#shares.set(watcher, share);
      }
      if (share.withPrev) {
        shared.loadPrev(event, history, floor);
        lookupCost = prevCost;
      }
      const bytes = shared.fieldBytes(share.withPrev);
      const last = share.responseBytes.length - 1;
      const isFull = share.eventCount > 0 && headBytesMax + share.responseBytes[last]! + bytes >= fragmentBytes;
      if (watcher.fragment && isFull) share.responseBytes.push(bytes);
      else share.responseBytes[last]! += bytes;
      share.lastSub = event.sub;
      share.eventCount++;
    });
    return costOfEvent(shared.sizeBytes) + lookupCost + Math.floor(visits / visitsPerEvent);
  }
}
