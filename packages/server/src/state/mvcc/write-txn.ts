/**
 * One write transaction: every change in it shares one main revision and takes the next sub revision. A change is in
 * the index and staged in the backend as soon as it is made, so the caller must check beforehand that all of it can be
 * done: there is no rollback.
 *
 * Order of effects: a put updates the index first, which yields its version, and then the record, the lease and the
 * event. A deletion writes its tombstone record before it updates the index.
 */
import { assert } from "../../lib/assert.ts";
import { compareBytes, successor } from "../../lib/bytes.ts";
import { atOnce, type Slices } from "../../lib/slices.ts";
import type { KeyIndex, Revision } from "./key-index/key-index.ts";
import type { KeyInterval } from "./key-interval.ts";
import type { OperationTally } from "./operation-tally.ts";
import type { Records } from "./records/records.ts";
import { type AppliedEvents, eventTypes, type StoredEvent } from "./stored-event.ts";

/**
 * Maximum number of events that a transaction keeps in memory. The events of a larger transaction are read back from
 * its records.
 */
const batchChanges = 4096;

/** The part of the lessor that attaches keys to leases. */
export interface LeaseAttachments {
  exists(id: bigint): boolean;
  /** Attaches the key to a lease, and detaches it from its previous lease. */
  attach(id: bigint, key: Uint8Array): void;
  detach(key: Uint8Array): void;
}

/**
 * Called for each change of a key, with the size of its key and value before and after the change. A size is 0 if the
 * key does not exist at that point.
 */
export type ResizeListener = (key: Uint8Array, bytesBefore: number, bytesAfter: number) => void;

/** The parts of a member that a write transaction changes. */
export interface WriteParts {
  readonly index: KeyIndex;
  readonly records: Records;
  readonly leases: LeaseAttachments;
  /** The store's revision before the transaction. */
  readonly revision: number;
  readonly tally: OperationTally;
  /** Number of keys that a deletion removes before it yields to the event loop. */
  readonly sliceKeys: number;
  /** Reads the events of a revision back from its records. */
  eventsOf(revision: number): Iterable<StoredEvent>;
  readonly onResize: ResizeListener | undefined;
}

/** An open write transaction. No other code may change the store before `end`. */
export class WriteTxn {
  /** Keeps the hidden class alive: see "A warm member stays warm" in ADR 0017. */
  static readonly specimen = new WriteTxn({} as never);
  readonly #parts: WriteParts;
  readonly #events: StoredEvent[] = [];
  #changeCount = 0;
  #changesAtSlice = 0;
  /** The smallest and largest changed key whose event was left out of `#events` to save memory. */
  #span: { first: Uint8Array; last: Uint8Array } | undefined;
  #ended = false;

  constructor(parts: WriteParts) {
    this.#parts = parts;
  }

  /** The operation counts of the transaction; code that reads in it adds its reads here. */
  get tally(): OperationTally {
    return this.#parts.tally;
  }

  /**
   * The revision that reads inside the transaction see: the store's revision until the first change, then the new one.
   */
  get revision(): number {
    return this.#parts.revision + (this.#changeCount > 0 ? 1 : 0);
  }

  /** Writes a new version of a key. */
  put(key: Uint8Array, { value, lease }: { value: Uint8Array; lease: bigint }): void {
    const { index, records, leases, tally } = this.#parts;
    const bytes = key.length + value.length;
    tally.put(bytes);

    // Update the index first, because the record needs the version and create revision that `index.put` returns.
    const revision = this.#next();
    const found = index.put(key, { main: revision.main, sub: revision.sub, leased: lease !== 0n, bytes });
    this.#parts.onResize?.(key, found.bytesBefore, bytes);

    const { createRevision, version } = found;
    const modRevision = revision.main;
    const kvRaw = records.put(revision, { key, createRevision, modRevision, version, value, lease });
    if (found.replaced !== undefined) records.superseded(found.replaced, found.bytesBefore);

    if (lease !== 0n) leases.attach(lease, key);
    else if (found.wasLeased) leases.detach(key);

    this.#changed({ type: eventTypes.put, key, kvRaw, modRevision, createRevision, version });
  }

  /** Deletes every key of an interval, in key order, and returns how many there were. */
  deleteRange(interval: KeyInterval): number {
    return atOnce(this.deleteInSlices(interval));
  }

  /**
   * Like `deleteRange`, but yields whenever the transaction has made at least `sliceKeys` changes since its last yield.
   */
  *deleteInSlices(interval: KeyInterval): Slices<number> {
    const { index, tally, sliceKeys } = this.#parts;
    tally.delete();

    const before = this.#changeCount;
    for (let rest = interval; ; ) {
      if (this.#changeCount - this.#changesAtSlice >= sliceKeys) {
        this.#changesAtSlice = this.#changeCount;
        yield;
      }

      const keys = index.liveKeys(rest, sliceKeys);
      for (const key of keys) this.#delete(key);
      if (keys.length < sliceKeys) return this.#changeCount - before;
      rest = { ...interval, start: successor(keys.at(-1)!) };
    }
  }

  /** Ends the transaction and returns its revision and events, `undefined` when nothing changed. */
  end(): AppliedEvents | undefined {
    assert(!this.#ended, "a write transaction ends twice");
    this.#ended = true;
    if (this.#changeCount === 0) return undefined;

    const { revision } = this;
    if (this.#span === undefined) return { revision, events: this.#events };

    // Too many events to keep in memory: watchers read them back from the records.
    for (const { key } of this.#events) this.#widenSpan(key);
    return { revision, events: this.#parts.eventsOf(revision), span: this.#span };
  }

  #delete(key: Uint8Array): void {
    const { index, records, leases, onResize } = this.#parts;
    const revision = this.#next();
    records.bury(revision, key);
    const { wasLeased, bytesBefore } = index.bury(key, revision);

    if (wasLeased) leases.detach(key);
    onResize?.(key, bytesBefore, 0);

    // Beyond `batchChanges` changes, build no event, and only extend the span of changed keys.
    if (this.#changeCount >= batchChanges) {
      this.#changeCount++;
      return this.#widenSpan(key);
    }

    const kvRaw = records.deletionOf(key, revision.main);
    this.#changed({ type: eventTypes.delete, key, kvRaw, modRevision: revision.main, createRevision: 0, version: 0 });
  }

  #changed(event: StoredEvent): void {
    if (++this.#changeCount <= batchChanges) this.#events.push(event);
    else this.#widenSpan(event.key);
  }

  #widenSpan(key: Uint8Array): void {
    this.#span ??= { first: key, last: key };
    if (compareBytes(key, this.#span.last) > 0) this.#span.last = key;
    else if (compareBytes(key, this.#span.first) < 0) this.#span.first = key;
  }

  #next(): Revision {
    assert(!this.#ended, "a write transaction goes on after its end");
    return { main: this.#parts.revision + 1, sub: this.#changeCount };
  }
}
