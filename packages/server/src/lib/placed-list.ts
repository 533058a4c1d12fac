/**
 * An unordered list for items that are added and removed thousands of times a second. A `Set` would retain removed
 * items until the next full garbage collection, as queue-map.ts explains. Here an item stores its position, so removal
 * needs no search.
 *
 * Invariant: an item in the list is at index `listPlace`, which is -1 for every other item.
 */
import { assert } from "./assert.ts";

/** The field that a list maintains in its items. No other code may write it. */
export interface ListItem {
  /** The item's index in the list, or -1 if it is in none. */
  listPlace: number;
}

/** An unordered list with removal in constant time. An item is in at most one list, at most once. */
export class PlacedList<T extends ListItem> {
  readonly #items: T[] = [];

  get size(): number {
    return this.#items.length;
  }

  add(item: T): void {
    item.listPlace = this.#items.length;
    this.#items.push(item);
  }

  /** Removes an item of the list by moving the last item into its slot. */
  remove(item: T): void {
    assert(this.#items[item.listPlace] === item, "the item is not in this list");
    const last = this.#items.pop()!;
    if (last !== item) {
      this.#items[item.listPlace] = last;
      last.listPlace = item.listPlace;
    }
    item.listPlace = -1;
  }

  /** Returns a copy of the list, so that items can be added and removed during iteration. */
  all(): T[] {
    return [...this.#items];
  }
}
