/**
 * A hash table of a connection's open streams, by ID. A `Map` would retain memory: when it rehashes (on growth or after
 * deletions), V8 links the old backing table to the new one. Once a backing table is promoted to the old generation, it
 * retains every stream that was ever in a later table, until the next full garbage collection.
 */
import type { Http2Stream } from "./stream.ts";

const bucketsMin = 16;

/** A chained hash table, linked through `Http2Stream.alike`. A stream is linked only while it is open. */
export class StreamTable {
  #buckets = bucketsOf(bucketsMin);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: number): Http2Stream | undefined {
    let stream = this.#buckets[this.#bucketOf(id)];
    while (stream !== undefined && stream.id !== id) stream = stream.alike;
    return stream;
  }

  /** Adds a stream, whose ID must not be in the table yet. */
  add(stream: Http2Stream): void {
    if (this.#size === this.#buckets.length) this.#grow();
    this.#link(stream);
    this.#size++;
  }

  /** Removes a stream, if it is present. */
  remove(stream: Http2Stream): void {
    const bucket = this.#bucketOf(stream.id);
    let before = this.#buckets[bucket];
    if (before === stream) this.#buckets[bucket] = stream.alike;
    else {
      while (before !== undefined && before.alike !== stream) before = before.alike;
      if (before === undefined) return;
      before.alike = stream.alike;
    }
    stream.alike = undefined;
    this.#size--;
  }

  /** Returns all streams, sorted by ID. */
  all(): Http2Stream[] {
    const streams: Http2Stream[] = [];
    if (this.#size === 0) return streams;
    for (const first of this.#buckets)
      for (let stream = first; stream !== undefined; stream = stream.alike) streams.push(stream);
    return streams.sort((left, right) => left.id - right.id);
  }

  /** Returns the bucket index. The low bit is dropped because client stream IDs are all odd. */
  #bucketOf(id: number): number {
    return (id >>> 1) & (this.#buckets.length - 1);
  }

  #link(stream: Http2Stream): void {
    const bucket = this.#bucketOf(stream.id);
    stream.alike = this.#buckets[bucket];
    this.#buckets[bucket] = stream;
  }

  #grow(): void {
    const streams = this.all();
    this.#buckets = bucketsOf(2 * this.#buckets.length);
    for (const stream of streams) this.#link(stream);
  }
}

function bucketsOf(count: number): (Http2Stream | undefined)[] {
  return new Array<Http2Stream | undefined>(count).fill(undefined);
}
