/**
 * The attachments of keys to leases. A key belongs to at most one lease, that of its last put.
 * Replicated: every member holds the same pairs after the same log entry. Keys are `keyString`s.
 */

/**
 * The keys of one lease. `first` and `last` are a lower and an upper bound for them, and may themselves no longer be
 * attached.
 */
export interface KeysOfLease {
  readonly keys: ReadonlySet<string>;
  readonly first: string;
  readonly last: string;
}

/** Finds the keys of a lease, and the lease of a key. */
export class HeldKeys {
  readonly #leaseOf = new Map<string, bigint>();
  readonly #keysOf = new Map<bigint, { keys: Set<string>; first: string; last: string }>();

  /** Returns the lease that a key is attached to. */
  leaseOf(key: string): bigint | undefined {
    return this.#leaseOf.get(key);
  }

  /** Returns every key with its lease, in no order. */
  pairs(): Iterable<readonly [key: string, id: bigint]> {
    return this.#leaseOf;
  }

  /** Attaches a key to a lease, and detaches it from its previous lease. */
  attach(id: bigint, key: string): void {
    const before = this.#leaseOf.get(key);
    if (before === id) return;

    if (before !== undefined) this.#drop(before, key);
    this.#leaseOf.set(key, id);
    const held = this.#keysOf.get(id);
    if (held === undefined) return void this.#keysOf.set(id, { keys: new Set([key]), first: key, last: key });

    held.keys.add(key);
    if (key < held.first) held.first = key;
    else if (key > held.last) held.last = key;
  }

  /** Detaches a key from its lease, if it has one. */
  detach(key: string): void {
    const id = this.#leaseOf.get(key);
    if (id === undefined) return;
    this.#leaseOf.delete(key);
    this.#drop(id, key);
  }

  /** Returns the keys of a lease without copying them; undefined if it has none. */
  of(id: bigint): KeysOfLease | undefined {
    return this.#keysOf.get(id);
  }

  /** Returns the keys of a lease, sorted by their bytes. */
  sorted(id: bigint): string[] {
    return [...(this.of(id)?.keys ?? [])].sort();
  }

  /** Removes a lease and returns its keys, unsorted. The caller must then `detach` each key. */
  release(id: bigint): string[] {
    const keys = [...(this.of(id)?.keys ?? [])];
    this.#keysOf.delete(id);
    return keys;
  }

  #drop(id: bigint, key: string): void {
    const keys = this.#keysOf.get(id)?.keys;
    keys?.delete(key);
    if (keys?.size === 0) this.#keysOf.delete(id);
  }
}
