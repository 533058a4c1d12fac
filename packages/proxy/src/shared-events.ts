/**
 * The encoded events that wait for slow clients, with one copy for all streams. Streams share a copy only if their own
 * upstream watches have delivered the same bytes, so sharing needs no authorization.
 */
import { Event, WatchResponse } from "@etcd-ts/proto";
import { equalBytes, keyString } from "@etcd-ts/server";
import { retainable } from "@etcd-ts/wire";

/**
 * The size from which an event is stored alone, so that it is shared however a member has batched it. Smaller events
 * are stored together, because each chunk has an overhead.
 */
const aloneBytesMin = 4 * 1024;
/** An estimate of the memory that a chunk needs in addition to its bytes. */
const chunkOverheadBytes = 512;
/** How many bytes are held or released between two collections of the young generation. */
const youngGarbageBytesMax = 4 * 1024 * 1024;
/** How many bytes of long-lived chunks are freed between two full collections. */
const oldGarbageBytesMax = 16 * 1024 * 1024;

/**
 * Runs garbage collections. By itself, V8 lets dead buffers pile up to twice the size of a full queue: the redundant
 * copies of events, and the chunks that have been read.
 */
export interface Collector {
  collectYoung(): void;
  collectAll(): void;
}

/** Consecutive events, encoded as the `events` fields of a WatchResponse. */
export interface EventChunk {
  readonly name: string;
  readonly bytes: Uint8Array;
  /** The number of young-generation collections before the chunk was stored. */
  readonly epoch: number;
  holderCount: number;
}

/** A reference-counted store of event chunks. */
export class SharedEvents {
  readonly #chunks = new Map<string, EventChunk>();
  readonly #collector: Collector | undefined;
  #sizeBytes = 0;
  #epoch = 0;
  #youngGarbageBytes = 0;
  #oldGarbageBytes = 0;

  constructor(collector?: Collector) {
    this.#collector = collector;
  }

  /** The memory that all held chunks need. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Returns the events as chunks, in order. The caller must release each chunk once. */
  hold(events: readonly Event[]): EventChunk[] {
    this.collectIfDue();
    return groupsOf(events).map((group) => this.#holdGroup(group));
  }

  /** Gives up one hold of a chunk, and forgets the chunk if that was the last. */
  release(chunk: EventChunk): void {
    this.#youngGarbageBytes += chunk.bytes.length;
    if (--chunk.holderCount > 0) return;

    // V8 moves what has survived two collections to the old generation.
    if (this.#epoch - chunk.epoch >= 2) this.#oldGarbageBytes += chunk.bytes.length;
    this.#sizeBytes -= chunk.bytes.length + chunkOverheadBytes;
    if (this.#chunks.get(chunk.name) === chunk) this.#chunks.delete(chunk.name);
  }

  /** Collects garbage if enough has accumulated. Call it after releasing chunks. */
  collectIfDue(): void {
    if (this.#oldGarbageBytes >= oldGarbageBytesMax) {
      this.#oldGarbageBytes = 0;
      this.#collector?.collectAll();
    } else if (this.#youngGarbageBytes >= youngGarbageBytesMax) {
      this.#youngGarbageBytes = 0;
      this.#epoch++;
      this.#collector?.collectYoung();
    }
  }

  #holdGroup(events: Event[]): EventChunk {
    const bytes = WatchResponse.encode(WatchResponse.create({ events }));
    this.#youngGarbageBytes += bytes.length;

    // The name only finds a candidate: filters, or a restore of the cluster, can give other events the same name.
    const { modRevision, key } = events[0]!.kv!;
    const name = `${modRevision} ${bytes.length} ${keyString(key)}`;
    const found = this.#chunks.get(name);
    if (found !== undefined && equalBytes(found.bytes, bytes)) {
      found.holderCount++;
      return found;
    }

    const chunk = { name, bytes: retainable(bytes), epoch: this.#epoch, holderCount: 1 };
    this.#chunks.set(name, chunk);
    this.#sizeBytes += bytes.length + chunkOverheadBytes;
    return chunk;
  }
}

/** Splits events into single large ones and runs of small ones. */
function groupsOf(events: readonly Event[]): Event[][] {
  const groups: Event[][] = [];
  let isInRun = false;

  for (const event of events) {
    const isSmall = Event.sizeOf(event) < aloneBytesMin;
    if (isSmall && isInRun) groups.at(-1)!.push(event);
    else groups.push([event]);
    isInRun = isSmall;
  }
  return groups;
}
