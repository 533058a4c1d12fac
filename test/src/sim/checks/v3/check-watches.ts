/**
 * Checks the guarantees of every watch. It must deliver each matching event from its start revision on, once, in order,
 * grouped by revision and with the right previous version. A progress notification must come after the events that it
 * covers. A reconnect must resume exactly where the last stream ended. The only alternative is an explicit cancellation
 * because of a compaction.
 */

import { isAlike } from "./alike.ts";
import { show } from "./answers.ts";
import type { Compactions } from "./compactions.ts";
import type { History, SeenEvent, Told, WatchLog } from "./history.ts";
import { isWithin, type KeyModel } from "./key-model.ts";

/** The results of other checks, against which the watch events are checked. */
export interface WatchFacts {
  readonly model: KeyModel;
  readonly compactions: Compactions;
}

/** Checks every watch, including the observer's, and returns the violations. */
export function checkWatches({ observer, watches }: History, facts: WatchFacts): string[] {
  return [observer, ...watches].flatMap((log) => {
    const complaints = new WatchCheck(log, facts).run();
    return complaints.map((complaint) => `watch of step ${log.step}: ${complaint}`);
  });
}

class WatchCheck {
  readonly #log: WatchLog;
  readonly #facts: WatchFacts;
  readonly #complaints: string[] = [];
  /** The next revision that the watcher must receive. It has received every matching event of the earlier revisions. */
  #position = 0;
  /**
   * The expected events that were superseded by a later event for the same key in the same revision, whether or not
   * this watch receives the later event.
   */
  readonly #undone = new WeakSet<SeenEvent>();

  constructor(log: WatchLog, facts: WatchFacts) {
    this.#log = log;
    this.#facts = facts;
  }

  run(): string[] {
    for (const told of this.#log.told) this.#judge(told);
    const { latest } = this.#facts.model;
    // The schedule ends idle and fully caught up, so no event may be missing.
    if (this.#log.told.length > 0) this.#expectNothing(latest + 1, { by: "the end", at: Number.POSITIVE_INFINITY });
    return this.#complaints;
  }

  #judge(told: Told): void {
    switch (told.kind) {
      case "created":
        this.#position = told.from;
        return;
      case "events":
        this.#events(told.events, told.at);
        return;
      case "progress":
        this.#expectNothing(told.revision + 1, { by: `progress at ${told.revision}`, at: told.at });
        return;
      case "compacted":
        this.#compacted(told);
        return;
      default:
        told satisfies never;
    }
  }

  #events(events: readonly SeenEvent[], at: number): void {
    const first = events[0]!.revision;
    const last = events.at(-1)!.revision;
    this.#expectNothing(first, { by: `revision ${first}`, at });
    if (first < this.#position)
      this.#complaints.push(`was told revision ${first} again, or late: it was at ${this.#position}`);
    const expected: SeenEvent[] = [];
    for (let revision = first; revision <= last; revision++) expected.push(...this.#wanted(revision));
    if (!this.#isTold(events, expected, this.#facts.compactions.possible(at))) {
      this.#complaints.push(`was told ${show(events)}, expected ${show(expected)}`);
    }
    this.#position = Math.max(this.#position, last + 1);
  }

  /**
   * Checks that there is no matching event from `#position` up to revision `before`, except those that a compaction may
   * have removed.
   */
  #expectNothing(before: number, { by, at }: { readonly by: string; readonly at: number }): void {
    const compacted = this.#facts.compactions.possible(at);
    for (let revision = this.#position; revision < before; revision++) {
      const missed = this.#wanted(revision).filter((one) => revision > compacted || !this.#undone.has(one));
      if (missed.length > 0) this.#complaints.push(`missed ${show(missed)} before ${by}`);
    }
    this.#position = Math.max(this.#position, before);
  }

  #compacted({ revision, at }: Extract<Told, { kind: "compacted" }>): void {
    const { compactions } = this.#facts;
    if (!compactions.asked(revision) || revision > compactions.possible(at)) {
      this.#complaints.push(`was ended by a compaction at ${revision}, which nobody asked for`);
    }
    if (this.#position >= revision)
      this.#complaints.push(`was ended by a compaction at ${revision}, but is at ${this.#position}`);
    this.#position = revision;
  }

  /** Returns the events of a revision that the watch must receive. */
  #wanted(revision: number): SeenEvent[] {
    const { model } = this.#facts;
    const before = model.at(revision - 1);
    const wanted: SeenEvent[] = [];
    const events = model.events(revision);
    for (const [place, event] of events.entries()) {
      // A newly created key has no previous version, even if the same revision deleted it earlier.
      const isNew = event.kv?.createRevision === revision;
      const prevKv = this.#log.prevKv && !isNew ? before.get(event.key) : undefined;
      if (isWithin(event.key, this.#log) && !this.#log.filters.includes(event.kv === undefined ? 1 : 0)) {
        const one = { ...event, prevKv };
        wanted.push(one);
        if (events.some(({ key }, later) => later > place && key === event.key)) this.#undone.add(one);
      }
    }
    return wanted;
  }

  /**
   * Returns whether the events match the expected ones. Up to the `compacted` revision, an event may lack its `prevKv`,
   * and may be missing if a later change of the same key in the same revision superseded it.
   */
  #isTold(events: readonly SeenEvent[], expected: readonly SeenEvent[], compacted: number): boolean {
    let at = 0;
    for (const one of expected) {
      const event = events[at];
      if (event !== undefined && isSame(event, one, compacted)) at++;
      else if (one.revision > compacted || !this.#undone.has(one)) return false;
    }
    return at === events.length;
  }
}

function isSame(event: SeenEvent, expected: SeenEvent, compacted: number): boolean {
  if (isAlike(event, expected)) return true;
  const isForgotten = expected.revision - 1 < compacted && event.prevKv === undefined;
  return isForgotten && isAlike(event, { ...expected, prevKv: undefined });
}
