/**
 * A naive `WatchHistory` for tests, which keeps every change in one list and searches it linearly. Tests can write
 * events, compact it, and simulate a snapshot that replaces the store behind a hub. Set `sliceEvents` below the
 * requested limit to test that callers accept fewer events than they requested.
 */
import { KeyValue } from "@etcd-ts/proto";
import {
  type EventType,
  eventTypes,
  type PlacedEvent,
  type RevisionEvents,
  type StoredEvent,
} from "../../stored-event.ts";
import type { WatchHistory } from "../watch-history.ts";

/** One change to be written. */
export interface Change {
  readonly type: EventType;
  readonly key: string;
  readonly value?: string;
}

/** The history as a list of revisions. */
export class NaiveHistory implements WatchHistory {
  readonly revisions: RevisionEvents[] = [];
  readonly #sliceEvents: number;
  currentRevision = 1;
  compactRevision = 0;
  /** The number of calls to `history`. */
  reads = 0;
  /** The revisions that are pinned. */
  readonly pins: number[] = [];

  constructor({ sliceEvents = Number.POSITIVE_INFINITY }: { sliceEvents?: number } = {}) {
    this.#sliceEvents = sliceEvents;
  }

  /**
   * Writes changes at one new revision, ignoring deletions of missing keys. Returns its events, or undefined if nothing
   * changed.
   */
  write(changes: readonly Change[]): RevisionEvents | undefined {
    const revision = this.currentRevision + 1;
    const events: StoredEvent[] = [];
    for (const change of changes) {
      const event = this.#eventOf(change, revision);
      if (event !== undefined) events.push(event);
    }
    if (events.length === 0) return undefined;
    const written = { revision, events };
    this.revisions.push(written);
    this.currentRevision = revision;
    return written;
  }

  /** Discards the history below a revision. */
  compact(revision: number): void {
    this.compactRevision = Math.max(this.compactRevision, revision);
  }

  history(fromRevision: number, toRevision: number, limit: number): RevisionEvents[] {
    this.#mustHave(fromRevision);
    if (toRevision > this.currentRevision) throw new Error("read of the future");
    this.reads++;
    const slice: RevisionEvents[] = [];
    let count = 0;
    for (const each of this.revisions.slice(Math.max(0, fromRevision - 2))) {
      if (each.revision < fromRevision || each.revision > toRevision) continue;
      if (count >= Math.min(limit, this.#sliceEvents)) break;
      slice.push(each);
      count += each.events.length;
    }
    return slice;
  }

  *eventsFrom(revision: number, fromSub: number): Iterable<PlacedEvent> {
    this.#mustHave(revision);
    const { events } = this.revisions[revision - 2]!;
    for (let sub = fromSub; sub < events.length; sub++) yield { ...events[sub]!, sub };
  }

  pin(revision: number): () => void {
    this.#mustHave(revision);
    this.pins.push(revision);
    return () => void this.pins.splice(this.pins.indexOf(revision), 1);
  }

  #mustHave(revision: number): void {
    if (revision < Math.min(this.compactRevision, ...this.pins)) throw new Error("read below the compacted revision");
  }

  prevKv(key: Uint8Array, modRevision: number, floor: number): Uint8Array | undefined {
    if (modRevision - 1 < floor) return undefined;
    this.#mustHave(modRevision - 1);
    const before = this.#last(new TextDecoder().decode(key), modRevision);
    return before?.type === eventTypes.put ? before.kvRaw : undefined;
  }

  #eventOf({ type, key, value = "" }: Change, revision: number): StoredEvent | undefined {
    const before = this.#last(key, revision);
    const live = before?.type === eventTypes.put ? before : undefined;
    const bytes = new TextEncoder().encode(key);
    if (type === eventTypes.delete) {
      if (live === undefined) return undefined;
      const kvRaw = KeyValue.encode(KeyValue.create({ key: bytes, modRevision: revision }));
      return { type, key: bytes, kvRaw, modRevision: revision, createRevision: 0, version: 0 };
    }
    const createRevision = live?.createRevision ?? revision;
    const version = (live?.version ?? 0) + 1;
    const fields = { key: bytes, modRevision: revision, createRevision, version };
    return {
      type,
      ...fields,
      kvRaw: KeyValue.encode(KeyValue.create({ ...fields, value: new TextEncoder().encode(value) })),
    };
  }

  #last(key: string, belowRevision: number): StoredEvent | undefined {
    for (const { revision, events } of this.revisions.toReversed()) {
      if (revision >= belowRevision) continue;
      const found = events.find((event) => new TextDecoder().decode(event.key) === key);
      if (found !== undefined) return found;
    }
    return undefined;
  }
}
