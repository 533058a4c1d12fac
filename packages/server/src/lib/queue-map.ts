/**
 * A map from ID to entry in insertion order, for entries that are added and removed thousands of times a second. A
 * `Map` retains memory under V8's garbage collector: it replaces its table every few removals, and each old table
 * points to its successor. Once one table is promoted to the old generation, all later ones and their entries stay
 * alive until the next full collection.
 */
import { assert } from "./assert.ts";
import { Chain, type Linked } from "./chain.ts";

/** The ID of an entry, and the link fields that a `QueueMap` maintains in it. */
export interface Queued<Entry> extends Linked<Entry> {
  readonly id: bigint;
  /** The next entry in the same hash bucket, whose ID has the same low bits. */
  alike?: Entry | undefined;
}

const bucketsMin = 256;
const wholeId = new BigUint64Array(1);
const halvesOfId = new Uint32Array(wholeId.buffer);
const lowHalf = new Uint8Array(Uint32Array.of(1).buffer)[0] === 1 ? 0 : 1;

/** A map of entries by ID, in insertion order. */
export class QueueMap<Entry extends Queued<Entry>> {
  #buckets = bucketsOf<Entry>(bucketsMin);
  readonly #order = new Chain<Entry>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The oldest entry that is still in the map. */
  get oldest(): Entry | undefined {
    return this.#order.oldest;
  }

  get(id: bigint): Entry | undefined {
    let entry = this.#buckets[this.#bucketOf(id)];
    while (entry !== undefined && entry.id !== id) entry = entry.alike;
    return entry;
  }

  /** Appends an entry. Its ID must not be in the map yet. */
  add(entry: Entry): void {
    if (this.#size === this.#buckets.length) this.#grow();
    this.#hang(entry);
    this.#order.add(entry);
    this.#size++;
  }

  /** Removes an entry, which must be in the map. */
  remove(entry: Entry): void {
    this.#unhang(entry);
    this.#order.remove(entry);
    this.#size--;
  }

  #bucketOf(id: bigint): number {
    wholeId[0] = id;
    return halvesOfId[lowHalf]! & (this.#buckets.length - 1);
  }

  #hang(entry: Entry): void {
    const bucket = this.#bucketOf(entry.id);
    entry.alike = this.#buckets[bucket];
    this.#buckets[bucket] = entry;
  }

  #unhang(entry: Entry): void {
    const bucket = this.#bucketOf(entry.id);
    let before = this.#buckets[bucket];
    assert(before !== undefined, "what is removed is in the map");

    if (before === entry) this.#buckets[bucket] = entry.alike;
    else {
      while (before.alike !== entry) {
        before = before.alike;
        assert(before !== undefined, "what is removed is in the map");
      }
      before.alike = entry.alike;
    }

    entry.alike = undefined;
  }

  #grow(): void {
    this.#buckets = bucketsOf<Entry>(2 * this.#buckets.length);
    for (let entry = this.oldest; entry !== undefined; entry = entry.newer) this.#hang(entry);
  }
}

function bucketsOf<Entry>(count: number): (Entry | undefined)[] {
  return new Array<Entry | undefined>(count).fill(undefined);
}
