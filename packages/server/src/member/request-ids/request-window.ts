/**
 * The most recent requests with an ID of the log, found by ID. Every member adds a record for each one that it applies,
 * so the records live in typed arrays and cause no garbage collection.
 *
 * Records are numbered from 1, and a new one overwrites the oldest. Each hash bucket is a chain from newer to older
 * records, which ends at the first overwritten number, so that eviction changes no links.
 */
import { type ClientRequestId, digestOf, wordOf } from "./client-request-id.ts";

const idWords = 4;
const wordsPerRecord = idWords + 1;
/** The columns of a record in `#numbers`. */
const columns = { older: 0, index: 1, revision: 2, count: 3 } as const;
const usersMax = 1_024;

/** The memory that one record takes, with its share of the hash table. */
export const recordBytes = 4 * wordsPerRecord + 8 * columns.count + 8 + 8;

/** The facts that the window stores about a request, besides its name. */
export interface RequestRecord {
  /** The index of the request's log entry. */
  readonly index: number;
  readonly username: string;
  /** The revision in the response's header; 0 if the request or its comparison failed, or its result is unknown. */
  readonly revision: number;
}

/** A record that was found by its ID. */
export interface FoundRecord extends RequestRecord {
  readonly digest: number;
}

/** A hash table of the last `capacity` requests with an ID. */
export class RequestWindow {
  readonly #capacity: number;
  readonly #seed: number;
  readonly #words: Int32Array;
  readonly #numbers: Float64Array;
  /** The number of the newest record in each bucket, or 0. */
  readonly #buckets: Float64Array;
  readonly #usernames: string[] = [];
  /**
   * One copy of each recent user name. Every entry decodes to a new string, which its record would otherwise keep
   * alive.
   */
  readonly #users = new Map<string, string>();
  #count = 0;
  #evictedIndex = 0;

  /** `seed` must be random, so that clients cannot choose IDs that share a bucket. */
  constructor({ capacity, seed }: { readonly capacity: number; readonly seed: number }) {
    this.#capacity = capacity;
    this.#seed = seed;
    this.#words = new Int32Array(capacity * wordsPerRecord);
    this.#numbers = new Float64Array(capacity * columns.count);
    this.#buckets = new Float64Array(capacity);
  }

  /** The log index of the newest record that was evicted, or 0. */
  get evictedIndex(): number {
    return this.#evictedIndex;
  }

  /** Adds a record, and evicts the oldest if the window is full. Call it in log order. */
  add(name: ClientRequestId, { index, username, revision }: RequestRecord): void {
    const slot = this.#count++ % this.#capacity;
    const row = slot * columns.count;
    const numbers = this.#numbers;
    if (this.#count > this.#capacity) this.#evictedIndex = numbers[row + columns.index]!;

    for (let word = 0; word < idWords; word++) this.#words[slot * wordsPerRecord + word] = wordOf(name, word);
    this.#words[slot * wordsPerRecord + idWords] = digestOf(name);
    this.#usernames[slot] = username === "" ? "" : this.#shared(username);
    numbers[row + columns.index] = index;
    numbers[row + columns.revision] = revision;

    const bucket = this.#bucketOf(name);
    numbers[row + columns.older] = this.#buckets[bucket]!;
    this.#buckets[bucket] = this.#count;
  }

  /** Returns the record with the ID of this name, if the window has one. */
  find(name: ClientRequestId): FoundRecord | undefined {
    const numbers = this.#numbers;
    const evicted = Math.max(0, this.#count - this.#capacity);

    for (let number = this.#buckets[this.#bucketOf(name)]!; number > evicted; ) {
      const slot = (number - 1) % this.#capacity;
      const row = slot * columns.count;
      if (this.#hasId(slot, name)) {
        return {
          index: numbers[row + columns.index]!,
          revision: numbers[row + columns.revision]!,
          username: this.#usernames[slot]!,
          digest: this.#words[slot * wordsPerRecord + idWords]!,
        };
      }
      number = numbers[row + columns.older]!;
    }
    return undefined;
  }

  #hasId(slot: number, name: ClientRequestId): boolean {
    for (let word = 0; word < idWords; word++) {
      if (this.#words[slot * wordsPerRecord + word] !== wordOf(name, word)) return false;
    }
    return true;
  }

  #bucketOf(name: ClientRequestId): number {
    let hash = this.#seed;
    for (let word = 0; word < idWords; word++) {
      hash = Math.imul(hash ^ wordOf(name, word), 0x85ebca6b);
      hash = Math.imul(hash ^ (hash >>> 15), 0xc2b2ae35);
      hash ^= hash >>> 13;
    }
    return (hash >>> 1) % this.#capacity;
  }

  #shared(username: string): string {
    const known = this.#users.get(username);
    if (known !== undefined) return known;

    if (this.#users.size >= usersMax) this.#users.clear();
    this.#users.set(username, username);
    return username;
  }
}
