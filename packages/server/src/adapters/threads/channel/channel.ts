/**
 * The ordered records between the main thread and one I/O thread: a ring for each direction. A thread reads one batch per event loop
 * turn, and is notified only when it has run out of records.
 */
import { setImmediate } from "../../os/real-timers.ts";
import { copyBytes, Ring, type ThreadRecord } from "./ring.ts";

/** The memory of a channel, as one of its ends sees it. */
export interface ChannelMemory {
  readonly incoming: SharedArrayBuffer;
  readonly outgoing: SharedArrayBuffer;
}

/** The receiving side of a channel's end. */
export interface ChannelListener {
  /** The payload is valid only during the call, unless it is passed to `kept`. */
  onRecord(record: ThreadRecord): void;
  /** Must make the other end call `poll`. */
  notify(): void;
}

/** The kind of a record that carries a part of the next one's payload, whose size is its argument. */
const fragment = 0;
const noBytes = new Uint8Array(0);
const noArgs: readonly number[] = [];

/** One end of a channel. */
export class Channel {
  readonly #incoming: Ring;
  readonly #outgoing: Ring;
  readonly #listener: ChannelListener;
  /** Records that found no room. Each sender bounds its share with a `SendWindow`, or has one record per request. */
  #backlog: ThreadRecord[] = [];
  #assembly: { readonly bytes: Uint8Array; filled: number } | undefined;
  #willAnnounce = false;
  #isPolling = false;

  constructor(memory: ChannelMemory, listener: ChannelListener) {
    this.#incoming = new Ring(memory.incoming);
    this.#outgoing = new Ring(memory.outgoing);
    this.#listener = listener;
  }

  /** Whether the other thread is so far behind that half of the ring is in use. */
  get isCongested(): boolean {
    return this.#backlog.length > 0 || this.#outgoing.usedBytes > this.#outgoing.payloadBytesMax;
  }

  /** Sends a record of a positive kind. The payload must not be modified afterwards. */
  send(kind: number, id: number, payload: Uint8Array = noBytes, args = noArgs): void {
    this.#send({ kind, id, payload, args }, false);
  }

  /** Sends a record whose payload the caller will reuse. */
  sendLent(kind: number, id: number, payload: Uint8Array): void {
    this.#send({ kind, id, payload, args: noArgs }, true);
  }

  /** Handles a notification: reads a batch now, and another in each turn until there is none. */
  poll(): void {
    if (this.#isPolling) return;
    this.#isPolling = true;
    setImmediate(this.#pollAgain);
    this.#sendBacklog();
    this.#incoming.read(this.#receive);
    if (this.#incoming.wakesWriter()) this.#listener.notify();
  }

  readonly #pollAgain = (): void => {
    this.#isPolling = false;
    if (this.#incoming.waitIfEmpty()) this.#sendBacklog();
    else this.poll();
  };

  readonly #receive = (record: ThreadRecord): void => {
    if (record.kind !== fragment && this.#assembly === undefined) return this.#listener.onRecord(record);
    this.#assembly ??= { bytes: allocate(record.args[0]!), filled: 0 };
    const { bytes, filled } = this.#assembly;
    copyBytes(record.payload, bytes, filled);
    this.#assembly.filled += record.payload.length;
    if (record.kind === fragment) return;
    this.#assembly = undefined;
    this.#listener.onRecord({ ...record, payload: bytes });
  };

  #send(record: ThreadRecord, isLent: boolean): void {
    const { payload } = record;
    const { payloadBytesMax } = this.#outgoing;
    let at = 0;
    for (; payload.length - at > payloadBytesMax; at += payloadBytesMax) {
      const part = payload.subarray(at, at + payloadBytesMax);
      this.#write({ kind: fragment, id: 0, payload: part, args: [payload.length] }, isLent);
    }
    this.#write(at === 0 ? record : { ...record, payload: payload.subarray(at) }, isLent);
    if (this.#willAnnounce) return;
    this.#willAnnounce = true;
    // One notification serves all that the current callback sends.
    process.nextTick(this.#announce);
  }

  #write(record: ThreadRecord, isLent: boolean): void {
    if (this.#backlog.length === 0 && this.#outgoing.write(record)) return;
    this.#backlog.push(isLent ? { ...record, payload: new Uint8Array(record.payload) } : record);
  }

  #sendBacklog(): void {
    if (this.#backlog.length === 0) return;
    const unsent = this.#backlog.findIndex((record) => !this.#outgoing.write(record));
    if (unsent === 0) return;
    this.#backlog = unsent < 0 ? [] : this.#backlog.slice(unsent);
    this.#announce();
  }

  readonly #announce = (): void => {
    this.#willAnnounce = false;
    if (this.#outgoing.wakesReader()) this.#listener.notify();
  };
}

/** Returns the payload of a received record in memory that stays valid. */
export function kept(payload: Uint8Array): Uint8Array {
  if (!(payload.buffer instanceof SharedArrayBuffer)) return payload;
  const copy = allocate(payload.length);
  copyBytes(payload, copy);
  return copy;
}

/** Small arrays share Node's pool. Always a plain array, so that the code that reads it stays monomorphic. */
function allocate(sizeBytes: number): Uint8Array {
  const { buffer, byteOffset } = Buffer.allocUnsafe(sizeBytes);
  return new Uint8Array(buffer, byteOffset, sizeBytes);
}

/** Flow control for the records of one connection or call: the receiver confirms on request that it has passed them on. */
export class SendWindow {
  readonly #channel: Channel;
  readonly #confirm: { readonly kind: number; readonly id: number };
  #sizeBytes: number;
  /** For each request for confirmation that awaits its response, the bytes that were sent before it. */
  readonly #asked: number[] = [];
  #sentBytes = 0;
  #confirmedBytes = 0;

  /** `confirm` is the record that asks for a confirmation. It is sent when half of the window is used. */
  constructor(channel: Channel, confirm: { readonly kind: number; readonly id: number }, sizeBytes: number) {
    this.#channel = channel;
    this.#confirm = confirm;
    this.#sizeBytes = sizeBytes;
  }

  /** Counts bytes that were just sent. Returns false on backpressure: wait until `onConfirmed` returns true. */
  spend(sizeBytes: number, newSizeBytes = this.#sizeBytes): boolean {
    this.#sizeBytes = newSizeBytes;
    this.#sentBytes += sizeBytes;
    const hasRoom = this.#hasRoom && !this.#channel.isCongested;
    if (!hasRoom || 2 * this.#unaskedBytes >= this.#sizeBytes) {
      this.#asked.push(this.#sentBytes);
      this.#channel.send(this.#confirm.kind, this.#confirm.id);
    }
    return hasRoom;
  }

  /** Handles a confirmation, and returns whether more may be sent. */
  onConfirmed(): boolean {
    this.#confirmedBytes = this.#asked.shift()!;
    return this.#hasRoom;
  }

  get #hasRoom(): boolean {
    return this.#sentBytes - this.#confirmedBytes < this.#sizeBytes;
  }

  get #unaskedBytes(): number {
    return this.#sentBytes - (this.#asked.at(-1) ?? this.#confirmedBytes);
  }
}
