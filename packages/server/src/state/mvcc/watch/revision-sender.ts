/**
 * The second pass over a large revision, which writes a watcher's part of it in small pieces, with backpressure.
 * Between two slices, a sender keeps only its position. The encoded events are in a bounded cache, so stalled clients
 * hold no memory, and watchers that want the same events share the work of reading and encoding them.
 */
import { assert } from "../../../lib/assert.ts";
import { joined } from "../../../lib/bytes.ts";
import { keyString } from "../../../lib/key-string.ts";
import type { HeaderCache } from "./header-cache.ts";
import type { Outbox } from "./outbox.ts";
import { headOfResponse } from "./response-writer.ts";
import { SharedEvent } from "./shared-event.ts";
import { costOfEvent, prevCost, sliceEvents } from "./slice-cost.ts";
import type { WatchHistory } from "./watch-history.ts";
import { watchesKey } from "./watched-range.ts";
import type { RevisionShare, Watcher } from "./watcher.ts";

/** The size of one piece, which is one HTTP/2 frame. A paused stream has about this much queued. */
const pieceBytes = 16 * 1024;
const cacheBytesMax = 8 * 1024 * 1024;
/** Estimated memory overhead of a cached chunk in bytes, in addition to its content and its key. */
const chunkOverheadBytes = 256;

/**
 * Consecutive encoded events from one watcher's part of a large revision. `bytes` is empty if the watcher wants none of
 * the events that were read.
 */
interface Chunk {
  readonly bytes: Uint8Array;
  readonly nextSub: number;
}

/** Reads and encodes the events of large revisions in chunks, and caches the most recently read chunks. */
export class EventChunks {
  readonly #history: WatchHistory;
  readonly #cache = new Map<string, Chunk>();
  #cachedBytes = 0;
  /** The total cost of all chunks read so far, in units of one small event. */
  cost = 0;

  constructor(history: WatchHistory) {
    this.#history = history;
  }

  /**
   * Returns the chunk of a watcher's events that starts at sub revision `sub`. A chunk that is read again has the same
   * content.
   */
  get(watcher: Watcher, share: RevisionShare, sub: number): Chunk {
    const { position, noPut, noDelete, range } = watcher;
    const key = JSON.stringify([position, sub, share.withPrev, noPut, noDelete, range.start, range.end]);
    let chunk = this.#cache.get(key);
    if (chunk !== undefined) return chunk;
    chunk = this.#read(watcher, share, sub);
    this.#cachedBytes += sizeInCache(key, chunk);
    for (const [oldKey, old] of this.#cache) {
      if (this.#cachedBytes <= cacheBytesMax) break;
      this.#cache.delete(oldKey);
      this.#cachedBytes -= sizeInCache(oldKey, old);
    }
    this.#cache.set(key, chunk);
    return chunk;
  }

  clear(): void {
    if (this.#cachedBytes > 0) this.#cache.clear();
    this.#cachedBytes = 0;
  }

  #read(watcher: Watcher, { withPrev, lastSub }: RevisionShare, fromSub: number): Chunk {
    const revision = watcher.position;
    assert(fromSub <= lastSub, "a revision is shorter than measured");
    const fields: Uint8Array[] = [];
    let cost = 0;
    let nextSub = lastSub + 1;
    for (const event of this.#history.eventsFrom(revision, fromSub)) {
      const shared = new SharedEvent(revision, event);
      if (watcher.wants(revision, event.type) && watchesKey(watcher.range, keyString(event.key))) {
        if (withPrev) shared.loadPrev(event, this.#history, revision - 1);
        fields.push(shared.field(withPrev));
      }
      cost += costOfEvent(shared.sizeBytes) + (withPrev ? prevCost : 0);
      nextSub = event.sub + 1;
      if (cost >= sliceEvents || nextSub > lastSub) break;
    }
    this.cost += cost;
    return { bytes: fields.length === 1 ? fields[0]! : joined(fields), nextSub };
  }
}

function sizeInCache(key: string, { bytes }: Chunk): number {
  return chunkOverheadBytes + key.length + bytes.length;
}

/** Sends one watcher its events from the large revision at the watcher's position. */
export class RevisionSender {
  readonly watcher: Watcher;
  readonly #share: RevisionShare;
  readonly #chunks: EventChunks;
  readonly #headers: HeaderCache;
  #begunCount = 0;
  /** Number of event bytes that remain to be sent for the current response. */
  #missingBytes = 0;
  /** The sub revision at which the current chunk starts. `#offset` is the number of its bytes that have been sent. */
  #sub: number;
  #offset = 0;

  constructor(watcher: Watcher, share: RevisionShare, hub: { chunks: EventChunks; headers: HeaderCache }) {
    this.watcher = watcher;
    this.#share = share;
    this.#chunks = hub.chunks;
    this.#headers = hub.headers;
    this.#sub = share.firstSub;
  }

  get isDone(): boolean {
    return this.#missingBytes === 0 && this.#begunCount === this.#share.responseBytes.length;
  }

  /**
   * Sends events until the current chunk ends, the sink pauses, or the budget of one slice is used up. Returns the cost
   * of that work, in units of one small event.
   */
  send(outbox: Outbox): number {
    const costBefore = this.#chunks.cost;
    const { bytes, nextSub } = this.#chunks.get(this.watcher, this.#share, this.#sub);
    let cost = 1;
    while (this.#offset < bytes.length && cost < 2 * sliceEvents && this.watcher.stream.hasRoom) {
      const piece = this.#missingBytes === 0 ? this.#begin(outbox) : this.#take(bytes);
      if (!outbox.pieces.write(piece)) outbox.paused = true;
      cost += costOfEvent(piece.length);
    }
    if (this.#offset === bytes.length) [this.#sub, this.#offset] = [nextSub, 0];
    return Math.max(cost, this.#chunks.cost - costBefore);
  }

  /** Begins the next response, and returns its first piece. */
  #begin(outbox: Outbox): Uint8Array {
    const { responseBytes } = this.#share;
    assert(this.#begunCount < responseBytes.length, "a revision is longer than measured");
    this.#missingBytes = responseBytes[this.#begunCount++]!;
    const head = headOfResponse({
      headerField: this.#headers.field(this.watcher.position),
      idField: this.watcher.idField,
      fragment: this.#begunCount < responseBytes.length,
    });
    outbox.pieces.begin(head.length + this.#missingBytes);
    return head;
  }

  #take(chunk: Uint8Array): Uint8Array {
    const piece = chunk.subarray(this.#offset, this.#offset + Math.min(pieceBytes, this.#missingBytes));
    this.#offset += piece.length;
    this.#missingBytes -= piece.length;
    return piece;
  }
}
