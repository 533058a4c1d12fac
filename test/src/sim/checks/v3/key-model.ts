/**
 * The expected key space at each revision, built from the observer's events. Building it checks that revisions have no
 * gap, and that every key-value follows from the earlier ones. It is deliberately naive: a list of versions per key,
 * never compacted.
 */
import type { Kv, SeenEvent } from "./history.ts";

/** The keys that exist at one revision, in key order. */
export type State = ReadonlyMap<string, Kv>;

const gapMax = 100_000;

/** The expected keys and events of every revision. */
export class KeyModel {
  /** Events by revision; revision 1 is the empty store. */
  readonly #revisions = new Map<number, readonly SeenEvent[]>();
  readonly #states: State[] = [new Map(), new Map()];
  /** Violations for events that are inconsistent with earlier ones. */
  readonly complaints: string[] = [];

  /** Highest revision that is known. */
  get latest(): number {
    return this.#states.length - 1;
  }

  /** Adds the events of the next revision. */
  add(revision: number, events: readonly SeenEvent[]): void {
    if (revision !== this.latest + 1) {
      this.complaints.push(`the observer was told revision ${revision} after ${this.latest}`);
      // A raised revision skips billions.
      if (revision > this.latest + gapMax) return;
      while (this.latest < revision - 1) this.#states.push(this.#states[this.latest]!);
    }
    const state = new Map(this.#states[this.latest]);
    for (const event of events) this.#apply(state, event);
    this.#revisions.set(revision, events);
    this.#states.push(sorted(state));
  }

  /** Returns the events of a revision, or an empty array for an unknown revision. */
  events(revision: number): readonly SeenEvent[] {
    return this.#revisions.get(revision) ?? [];
  }

  /** Returns the keys that exist at a revision. */
  at(revision: number): State {
    return this.#states[Math.min(revision, this.latest)]!;
  }

  #apply(state: Map<string, Kv>, event: SeenEvent): void {
    const before = state.get(event.key);
    if (event.kv === undefined) {
      if (before === undefined)
        this.complaints.push(`revision ${event.revision} deletes ${event.key}, which is not there`);
      state.delete(event.key);
      return;
    }
    const { createRevision, version, modRevision } = event.kv;
    const expected = [before?.createRevision ?? event.revision, (before?.version ?? 0) + 1, event.revision];
    if (`${[createRevision, version, modRevision]}` !== `${expected}`) {
      this.complaints.push(
        `${event.key} at revision ${event.revision}: created, version, modified are ` +
          `${[createRevision, version, modRevision]}, expected ${expected}`,
      );
    }
    state.set(event.key, event.kv);
  }
}

function sorted(state: Map<string, Kv>): State {
  return new Map([...state].sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** Returns whether a key lies in a range. `end` has the meaning of `range_end` in the v3 API. */
export function isWithin(key: string, { key: from, end }: { key: string; end: string }): boolean {
  if (end === "") return key === from;
  return key >= from && (end === "\0" || key < end);
}
