/** A doubly linked list. A removed entry is unlinked from its neighbours, so that it keeps nothing else in memory. */

/** The link fields that a `Chain` maintains in its entries. */
export interface Linked<Entry> {
  older?: Entry | undefined;
  newer?: Entry | undefined;
}

/** A doubly linked list in which the entries store their own links. */
export class Chain<Entry extends Linked<Entry>> {
  #oldest: Entry | undefined;
  #newest: Entry | undefined;

  get oldest(): Entry | undefined {
    return this.#oldest;
  }

  get newest(): Entry | undefined {
    return this.#newest;
  }

  /** Adds an entry as the newest, or directly after `older`. */
  add(entry: Entry, older: Entry | undefined = this.#newest): void {
    const newer = older?.newer;
    entry.older = older;
    entry.newer = newer;
    if (older === undefined) this.#oldest = entry;
    else older.newer = entry;
    if (newer === undefined) this.#newest = entry;
    else newer.older = entry;
  }

  /** Removes an entry, which must be in the list. */
  remove(entry: Entry): void {
    const { older, newer } = entry;
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    entry.older = undefined;
    entry.newer = undefined;
  }
}
