/**
 * An event on its way to watchers, shared by all who get it. A small event is encoded once for each of its two shapes
 * (with and without the previous value), and a large one directly into each response. The bytes are those of the field
 * `events` of a WatchResponse, tag and length included:
 *
 *   5a len { 08 01 (only of a deletion) | 12 len kv | 1a len prev_kv }
 */
import { sizeOfVarint32, writeBytes, writeVarint32 } from "@etcd-ts/proto";
import { retainable } from "@etcd-ts/wire";
import { assert } from "../../../lib/assert.ts";
import { type EventType, eventTypes, type StoredEvent } from "../stored-event.ts";
import type { WatchHistory } from "./watch-history.ts";

const tagEvents = 0x5a;
const tagType = 0x08;
const tagKv = 0x12;
const tagPrevKv = 0x1a;

const noBytes = new Uint8Array(0);
/** Maximum size of an event that is encoded into an array of its own. A larger array costs more than it saves. */
const sharedBytesMax = 1024;

/** An `events` field that is encoded directly into a response, from the stored records. */
export class RecordField {
  readonly length: number;
  readonly #type: EventType;
  readonly #kv: Uint8Array;
  readonly #prevKv: Uint8Array | undefined;

  constructor(type: EventType, kv: Uint8Array, prevKv: Uint8Array | undefined) {
    const size = sizeOfEvent(type, kv, prevKv);
    this.length = 1 + sizeOfVarint32(size) + size;
    this.#type = type;
    this.#kv = kv;
    this.#prevKv = prevKv;
  }

  /** Writes the field at `bytes[start…]`. It writes backwards, so that each length is known when it is needed. */
  encodeInto(bytes: Uint8Array, start: number): void {
    const end = start + this.length;
    let at = end;
    if (this.#prevKv !== undefined) {
      at = writeBytes(bytes, at, this.#prevKv);
      bytes[--at] = tagPrevKv;
    }
    at = writeBytes(bytes, at, this.#kv);
    bytes[--at] = tagKv;
    if (this.#type !== eventTypes.put) {
      bytes[--at] = this.#type;
      bytes[--at] = tagType;
    }
    at = writeVarint32(bytes, at, end - at);
    bytes[--at] = tagEvents;
    assert(at === start, "an event came out longer or shorter than measured");
  }
}

/** An `events` field of a WatchResponse: its bytes, or the records that it is made of. */
export type EventField = Uint8Array | RecordField;

/** One event of one revision, which is shared by all watchers that receive it. */
export class SharedEvent {
  readonly revision: number;
  readonly type: EventType;
  #kv: Uint8Array;
  /** The previous value; `null` when it was looked up and there is none. */
  #prevKv: Uint8Array | null | undefined;
  #plain: Uint8Array | undefined;
  #withPrev: Uint8Array | undefined;
  #evicted = false;

  constructor(revision: number, event: StoredEvent) {
    this.revision = revision;
    this.type = event.type;
    this.#kv = event.kvRaw;
  }

  /**
   * Whether the event's data has been freed. A watcher that still waits for the event must then read it from the
   * history.
   */
  get evicted(): boolean {
    return this.#evicted;
  }

  /** The approximate memory that the event uses while it is queued. */
  get sizeBytes(): number {
    return this.#kv.length + (this.#prevKv?.length ?? 0);
  }

  /**
   * Looks up the event's previous value. It must be called early, because a compaction may remove that value later.
   * `floor` is the oldest revision that can be read.
   */
  loadPrev(event: StoredEvent, history: WatchHistory, floor: number): void {
    if (this.#prevKv !== undefined) return;
    // A put that creates a key has no previous value, even if the key existed earlier and was deleted.
    const created = event.type === eventTypes.put && event.createRevision === event.modRevision;
    this.#prevKv = (created ? undefined : history.prevKv(event.key, event.modRevision, floor)) ?? null;
  }

  /**
   * Returns the event encoded as the `events` field of a WatchResponse. If `withPrev` is true, call `loadPrev` first.
   */
  field(withPrev: boolean): Uint8Array {
    assert(!this.#evicted, "the event was dropped");
    if (!withPrev || this.#prevKv === null) {
      this.#plain ??= encodeField(this.type, this.#kv, undefined);
      return this.#plain;
    }
    assert(this.#prevKv !== undefined, "the previous value was not looked up");
    this.#withPrev ??= encodeField(this.type, this.#kv, this.#prevKv);
    return this.#withPrev;
  }

  /** Like `field`, but does not encode a large event, so that its records are copied only into the response. */
  fieldForResponse(withPrev: boolean): EventField {
    if (this.sizeBytes <= sharedBytesMax) return this.field(withPrev);

    assert(!withPrev || this.#prevKv !== undefined, "the previous value was not looked up");
    return new RecordField(this.type, this.#kv, withPrev ? (this.#prevKv ?? undefined) : undefined);
  }

  /** Returns the size in bytes of what `field` would return, without encoding the event. */
  fieldBytes(withPrev: boolean): number {
    const size = sizeOfEvent(this.type, this.#kv, withPrev ? (this.#prevKv ?? undefined) : undefined);
    return 1 + sizeOfVarint32(size) + size;
  }

  /**
   * Copies the event's records out of their shared slabs, so that the slabs can be freed. Call it if the event must
   * stay queued.
   */
  detach(): void {
    this.#kv = retainable(this.#kv);
    if (this.#prevKv) this.#prevKv = retainable(this.#prevKv);
  }

  /** Frees the event's data. Call it when too many events are queued. */
  evict(): void {
    this.#evicted = true;
    this.#kv = noBytes;
    this.#prevKv = undefined;
    this.#plain = undefined;
    this.#withPrev = undefined;
  }
}

function encodeField(type: EventType, kv: Uint8Array, prevKv: Uint8Array | undefined): Uint8Array {
  const field = new RecordField(type, kv, prevKv);
  const bytes = new Uint8Array(field.length);
  field.encodeInto(bytes, 0);
  return bytes;
}

function sizeOfEvent(type: EventType, kv: Uint8Array, prevKv: Uint8Array | undefined): number {
  return (type === eventTypes.put ? 0 : 2) + sizeOfField(kv) + (prevKv === undefined ? 0 : sizeOfField(prevKv));
}

function sizeOfField(message: Uint8Array): number {
  return 1 + sizeOfVarint32(message.length) + message.length;
}
