/**
 * Carries records in order between the main thread and one I/O thread, in one ring per direction. A thread reads one
 * batch per event loop turn, and is notified only when it has run out of records.
 */
import { setImmediate } from "../../os/real-timers.ts";
import { allocateExactly, copyBytes, pinsLargerBuffer } from "./payloads.ts";
import { Ring, type RingRecord } from "./ring.ts";

/** The memory of a channel, as one of its ends sees it. */
export interface ChannelMemory {
  readonly incoming: SharedArrayBuffer;
  readonly outgoing: SharedArrayBuffer;
}

/** The codecs and callbacks of one end of a channel. */
export interface ChannelParts<Incoming, Outgoing> {
  readonly decoder: { decode(record: RingRecord): Incoming };
  /** Encodes outgoing records. Their codes must be positive, because 0 marks a fragment. */
  readonly encoder: { encode(record: Outgoing): RingRecord };
  /** Called for each received record. Its payload is valid only during the call; use `kept` to get a lasting copy. */
  onRecord(record: Incoming): void;
  /** Wakes the other thread, which must then call `poll` on its end of the channel. */
  notify(): void;
}

/**
 * The code of a fragment record, which carries a part of a payload that is too large for one record. Its argument is
 * the size of the whole payload.
 */
const fragmentCode = 0;

/** One end of a channel. Sending never blocks or fails, and payloads may have any size. */
export class Channel<Incoming, Outgoing> {
  readonly #incoming: Ring;
  readonly #outgoing: Ring;
  readonly #parts: ChannelParts<Incoming, Outgoing>;
  /**
   * Records that did not fit into the ring. The list is bounded, because each sender uses a `SendWindow` or sends only
   * one record per request.
   */
  #backlog: RingRecord[] = [];
  /** The large payload that is being reassembled from fragments, if any. */
  #assembly: { readonly bytes: Uint8Array; filledBytes: number } | undefined;
  #willNotify = false;
  #isPolling = false;

  constructor(memory: ChannelMemory, parts: ChannelParts<Incoming, Outgoing>) {
    this.#incoming = new Ring(memory.incoming);
    this.#outgoing = new Ring(memory.outgoing);
    this.#parts = parts;
  }

  /** Whether the other thread is so far behind that half of the ring is in use. */
  get isCongested(): boolean {
    return this.#backlog.length > 0 || this.#outgoing.usedBytes > this.#outgoing.payloadBytesMax;
  }

  /** Sends a record, and returns the size of its encoded payload. The payload must not be modified afterwards. */
  send(record: Outgoing): number {
    const encoded = this.#parts.encoder.encode(record);
    this.#send(encoded, false);
    return encoded.payload.length;
  }

  /** Sends a record whose payload buffer the caller may overwrite as soon as this call returns. */
  sendLent(record: Outgoing): void {
    this.#send(this.#parts.encoder.encode(record), true);
  }

  /** Handles a notification: reads a batch now, and another in each event loop turn until the ring is empty. */
  poll(): void {
    if (this.#isPolling) return;
    this.#isPolling = true;
    setImmediate(this.#pollAgain);

    // Retry the backlog, because a notification can also mean that the other thread has made room in the outgoing ring.
    this.#sendBacklog();

    this.#incoming.read(this.#receive);
    if (this.#incoming.wakesWriter()) this.#parts.notify();
  }

  readonly #pollAgain = (): void => {
    this.#isPolling = false;
    if (this.#incoming.waitIfEmpty()) this.#sendBacklog();
    else this.poll();
  };

  readonly #receive = (record: RingRecord): void => {
    const isWhole = record.code !== fragmentCode && this.#assembly === undefined;
    const whole = isWhole ? record : this.#assemble(record);
    if (whole !== undefined) this.#parts.onRecord(this.#parts.decoder.decode(whole));
  };

  /** Adds a part of a large payload. Returns the complete record after the last part. */
  #assemble(part: RingRecord): RingRecord | undefined {
    const [totalBytes = 0] = part.args;
    const assembly = this.#assembly ?? { bytes: allocateExactly(totalBytes), filledBytes: 0 };
    copyBytes(part.payload, assembly.bytes, assembly.filledBytes);
    assembly.filledBytes += part.payload.length;

    const isLast = part.code !== fragmentCode;
    this.#assembly = isLast ? undefined : assembly;
    return isLast ? { ...part, payload: assembly.bytes } : undefined;
  }

  #send(record: RingRecord, isLent: boolean): void {
    const { payload } = record;
    const { payloadBytesMax } = this.#outgoing;

    let at = 0;
    for (; payload.length - at > payloadBytesMax; at += payloadBytesMax) {
      const part = payload.subarray(at, at + payloadBytesMax);
      const fragment = { code: fragmentCode, id: 0, payload: part, args: [payload.length] };
      if (!this.#tryWrite(fragment)) this.#postpone(fragment, isLent || pinsLargerBuffer(payload));
    }
    const last = at === 0 ? record : { ...record, payload: payload.subarray(at) };
    if (!this.#tryWrite(last)) this.#postpone(last, isLent || pinsLargerBuffer(payload));

    // All records sent by the current callback share one notification.
    if (this.#willNotify) return;
    this.#willNotify = true;
    process.nextTick(this.#notifyReader);
  }

  /**
   * Writes a record to the ring, and returns true. Returns false if the ring is full or earlier records are waiting.
   */
  #tryWrite(record: RingRecord): boolean {
    return this.#backlog.length === 0 && this.#outgoing.write(record);
  }

  #postpone(record: RingRecord, needsCopy: boolean): void {
    this.#backlog.push(needsCopy ? { ...record, payload: new Uint8Array(record.payload) } : record);
  }

  #sendBacklog(): void {
    if (this.#backlog.length === 0) return;

    const firstUnsent = this.#backlog.findIndex((record) => !this.#outgoing.write(record));
    if (firstUnsent === 0) return;

    this.#backlog = firstUnsent < 0 ? [] : this.#backlog.slice(firstUnsent);
    this.#notifyReader();
  }

  readonly #notifyReader = (): void => {
    this.#willNotify = false;
    if (this.#outgoing.wakesReader()) this.#parts.notify();
  };
}
