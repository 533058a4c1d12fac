/**
 * A binary heap whose items store their position, so that one can be moved or removed in O(log n) without a search.
 *
 * Invariants: an item in the heap is at index `heapPlace`, which is -1 for every other item; no item sorts before its
 * parent.
 */
import { assert } from "./assert.ts";

/** The field that a heap maintains in its items. No other code may write it. */
export interface HeapItem {
  /** The item's index in the heap, or -1 if it is in none. */
  heapPlace: number;
}

/** A min-heap ordered by `isBefore`. An item is in at most one heap, at most once. */
export class PlacedHeap<T extends HeapItem> {
  readonly #items: T[] = [];
  readonly #isBefore: (a: T, b: T) => boolean;

  constructor(isBefore: (a: T, b: T) => boolean) {
    this.#isBefore = isBefore;
  }

  get size(): number {
    return this.#items.length;
  }

  /** Returns the smallest item without removing it. */
  first(): T | undefined {
    return this.#items[0];
  }

  /** Adds an item, or repositions an existing one after its sort key has changed. */
  update(item: T): void {
    if (item.heapPlace === -1) {
      item.heapPlace = this.#items.length;
      this.#items.push(item);
    }
    assert(this.#items[item.heapPlace] === item, "the item is in another heap");
    this.#settle(item);
  }

  /** Removes an item; does nothing if it is not in a heap. */
  remove(item: T): void {
    const place = item.heapPlace;
    if (place === -1) return;
    assert(this.#items[place] === item, "the item is in another heap");
    const last = this.#items.pop()!;
    item.heapPlace = -1;
    if (last === item) return;
    last.heapPlace = place;
    this.#settle(last);
  }

  /** Takes every item out of the heap. */
  clear(): void {
    for (const item of this.#items) item.heapPlace = -1;
    this.#items.length = 0;
  }

  /** Sifts an item up or down to restore the heap order. */
  #settle(item: T): void {
    const items = this.#items;
    let place = item.heapPlace;
    while (place > 0) {
      const above = (place - 1) >> 1;
      const parent = items[above]!;
      if (!this.#isBefore(item, parent)) break;
      items[place] = parent;
      parent.heapPlace = place;
      place = above;
    }

    for (let below = 2 * place + 1; below < items.length; below = 2 * place + 1) {
      if (below + 1 < items.length && this.#isBefore(items[below + 1]!, items[below]!)) below++;
      const child = items[below]!;
      if (!this.#isBefore(child, item)) break;
      items[place] = child;
      child.heapPlace = place;
      place = below;
    }

    items[place] = item;
    item.heapPlace = place;
  }
}
