/**
 * Indexes watchers by what they watch: single keys in a map, and intervals in a tree. The cost of matching an event is
 * thus proportional to the number of watchers that it matches.
 */
import { assert } from "../../../lib/assert.ts";
import { IntervalTree } from "./interval-tree.ts";
import { type WatchedRange, watchesOneKey } from "./watched-range.ts";
import type { Watcher } from "./watcher.ts";

/** A watched key range and its number of watchers. */
export interface WatchedKeys extends WatchedRange {
  readonly count: number;
}

/** A set of watchers, indexed so that the watchers of a key can be found quickly. */
export class WatcherIndex {
  readonly #byKey = new Map<string, Set<Watcher>>();
  readonly #byRange = new IntervalTree<Watcher>();
  readonly #all = new Set<Watcher>();

  get size(): number {
    return this.#all.size;
  }

  /** Returns every watcher, in insertion order. */
  all(): Iterable<Watcher> {
    return this.#all;
  }

  /**
   * Yields the watched ranges, then the single keys, each with its number of watchers. The index must not change during
   * the iteration.
   */
  *ranges(): Generator<WatchedKeys, void, undefined> {
    yield* this.#byRange.intervals();
    for (const [key, group] of this.#byKey) yield { start: key, end: key, count: group.size };
  }

  add(watcher: Watcher): void {
    assert(!this.#all.has(watcher), "the watcher is in the index");
    this.#all.add(watcher);
    if (!watchesOneKey(watcher.range)) {
      this.#byRange.add(watcher.range, watcher);
      return;
    }
    const group = this.#byKey.get(watcher.range.start);
    if (group === undefined) this.#byKey.set(watcher.range.start, new Set([watcher]));
    else group.add(watcher);
  }

  remove(watcher: Watcher): void {
    assert(this.#all.delete(watcher), "the watcher is not in the index");
    if (!watchesOneKey(watcher.range)) {
      this.#byRange.remove(watcher.range, watcher);
      return;
    }
    const group = this.#byKey.get(watcher.range.start)!;
    group.delete(watcher);
    if (group.size === 0) this.#byKey.delete(watcher.range.start);
  }

  /** Calls `visit` for every watcher of the key. The index must not change meanwhile. */
  forEachOf(key: string, visit: (watcher: Watcher) => void): void {
    const group = this.#byKey.get(key);
    if (group !== undefined) for (const watcher of group) visit(watcher);
    this.#byRange.forEachHolding(key, visit);
  }
}
