/**
 * Keeps the last 1,000 v2 events, for watches that start at a past index. Every change has exactly one event and one
 * index, so an event can be looked up by its index. A TTL refresh uses an index but matches no watch. Source: etcd's v2
 * API document, "Waiting for a change".
 */
import { assert } from "../../lib/assert.ts";
import { type V2Event, type V2Failure, v2Actions } from "./event.ts";
import { withoutLargeValues, withValuesOf } from "./history-values.ts";

/** Maximum number of events in the v2 history. */
export const historyEventsMax = 1000;

/**
 * The etcd releases whose v2 watch semantics differ. When a watch searches the history:
 * - 0.2 matches the path as a string prefix, whether or not the watch is recursive, and never reports that events were
 *   cleared. Later releases match whole paths.
 * - From 2.0 on, the removal of a parent directory also matches.
 * - 2.3 matches a recursive watch's own path only in the first event that it examines.
 *
 * For watchers that wait for a new event, 0.2 delivers hidden keys, and does not notify the watchers below an expired
 * directory.
 */
export type WatchRules = "0.2" | "0.4" | "2.3" | "3.4";

/** The paths that a watch covers, and the release whose rules decide which events match. */
export interface WatchScope {
  /** The watched path, normalized by `cleanPath`. */
  readonly path: string;
  /** Whether the watch also covers everything below the path. */
  readonly recursive: boolean;
  readonly rules: WatchRules;
}

/** A ring buffer of the most recent v2 events. Large values stay in memory only until `markStored` is called. */
export class EventHistory {
  readonly #events: (V2Event | undefined)[] = [];
  readonly #readStored: (index: number) => V2Event;
  /**
   * The last event whose values were read from the backend. It is cached because many watchers tend to ask for the same
   * event.
   */
  #lastRead: V2Event | undefined;
  #firstIndex = 0;
  #lastIndex = 0;

  /**
   * `readStored` returns the event of an index from the backend. It is called only for events that were marked as
   * stored.
   */
  constructor(readStored: (index: number) => V2Event) {
    this.#readStored = readStored;
  }

  /** The index of the oldest event in the history; 0 if the history is empty. */
  get firstIndex(): number {
    return this.#firstIndex;
  }

  /** The index of the newest event in the history; 0 if the history is empty. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** Appends an event, whose index must directly follow that of the newest event. */
  add(event: V2Event): void {
    const index = event.node.modifiedIndex;
    assert(this.#lastIndex === 0 || index === this.#lastIndex + 1, "v2: the history has no gaps");
    this.#events[index % historyEventsMax] = event;
    if (this.#firstIndex === 0) this.#firstIndex = index;
    if (index - this.#firstIndex >= historyEventsMax) this.#firstIndex++;
    this.#lastIndex = index;
  }

  /** Notes that the event at `index` is stored in the backend, and drops its large values from memory. */
  markStored(index: number): void {
    this.#events[index % historyEventsMax] = withoutLargeValues(this.#resident(index));
  }

  /** Returns the event at an index in the history. Values that are no longer in memory are read from the backend. */
  at(index: number): V2Event {
    const event = this.#resident(index);
    if (event.lacksValues !== true) return event;

    if (this.#lastRead?.node.modifiedIndex !== index) this.#lastRead = withValuesOf(event, this.#readStored(index));
    return this.#lastRead;
  }

  /** Returns the in-memory copy of the event at `index`, which may lack its values. */
  #resident(index: number): V2Event {
    const event = this.#events[index % historyEventsMax];
    assert(event !== undefined && event.node.modifiedIndex === index, "v2: the history holds every index it claims");
    return event;
  }

  /** Yields all events in the history, oldest first. */
  *all(): Generator<V2Event> {
    if (this.#firstIndex === 0) return;
    for (let index = this.#firstIndex; index <= this.#lastIndex; index++) yield this.at(index);
  }

  /**
   * Returns the first event at or after `index` that matches the scope, or undefined if there is none yet. Returns a
   * failure if `index` has already been cleared from the history, except under the rules of 0.2.
   */
  find(index: number, scope: WatchScope): V2Event | V2Failure | undefined {
    if (index < this.#firstIndex && scope.rules !== "0.2") return cleared(this.#firstIndex, index);
    if (this.#lastIndex === 0) return undefined;
    let isFirst = true;
    for (let next = Math.max(index, this.#firstIndex); next <= this.#lastIndex; next++) {
      const event = this.#resident(next);
      if (event.refresh) continue;
      if (concerns(event, { ...scope, isFirst })) return this.at(next);
      isFirst = false;
    }
    return undefined;
  }
}

function cleared(firstIndex: number, index: number): V2Failure {
  return { code: 401, cause: `the requested history has been cleared [${firstIndex}/${index}]`, index: 0 };
}

function concerns(event: V2Event, { path, recursive, rules, isFirst }: WatchScope & { isFirst: boolean }): boolean {
  const { key } = event.node;
  if (rules === "0.2") return key.startsWith(path);
  const slashed = path === "/" ? path : `${path}/`;
  const forgetsItself = rules === "2.3" && recursive && !isFirst;
  if (key === path && !forgetsItself) return true;
  if (recursive && key.startsWith(slashed)) return true;
  if (rules === "0.4") return false;
  const isGone = event.action === v2Actions.delete || event.action === v2Actions.expire;
  return isGone && event.prevNode?.dir === true && (recursive ? slashed : path).startsWith(key);
}
