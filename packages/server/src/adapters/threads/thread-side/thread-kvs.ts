/** On an I/O thread: collects the key-values of range responses, and reads those that are not in the main thread's memory from the store. */
import { KvsBuffer, KvsMemory } from "../../../api/v3/index.ts";
import type { Clock } from "../../../ports/index.ts";
import { FileRecords } from "../../lmdb/file-records.ts";
import { type Channel, kept } from "../channel/channel.ts";
import { copyBytes, type ThreadRecord } from "../channel/ring.ts";
import { decodeJson, kvsKinds, requestKinds } from "../protocol.ts";

/** A thread reads and sends large responses for this long, and then turns to other calls. */
const sliceMs = 0.25;

/** Work that goes on in a later slice. */
interface Resumable {
  resume(): void;
}

/** The time and memory that the ranges of one thread share. */
export class ThreadReads {
  readonly memory: KvsMemory;
  readonly channel: Channel;
  readonly #clock: Clock;
  /** The work that waits for time, in the order of its turns. */
  readonly #waiting = new Set<Resumable>();
  /** The end of this turn's slice, once it has begun. */
  #endMs: number | undefined;

  constructor(channel: Channel, { clock, responseBytes }: { clock: Clock; responseBytes: number }) {
    this.memory = new KvsMemory(responseBytes);
    this.channel = channel;
    this.#clock = clock;
  }

  /** Returns whether a record may be read or a piece sent in this turn. */
  hasTime(): boolean {
    const nowMs = this.#clock.nowMs();
    if (this.#endMs !== undefined) return nowMs < this.#endMs;
    this.#endMs = nowMs + sliceMs;
    this.#clock.endOfTurn(this.#nextSlice);
    return true;
  }

  /** Calls `resume` in a later turn. Only after `hasTime` has returned false. */
  wait(work: Resumable): void {
    this.#waiting.add(work);
  }

  readonly #nextSlice = (): void => {
    this.#endMs = undefined;
    for (const work of this.#waiting) {
      if (!this.hasTime()) return;
      this.#waiting.delete(work);
      work.resume();
    }
  };
}

/** The key-values of one response: the other side of a `RemoteKvs`. */
export class ThreadKvs {
  readonly buffer: KvsBuffer;
  readonly #reads: ThreadReads;
  /** Records from `#next` on wait for time to read. */
  #pending: ThreadRecord[] = [];
  #next = 0;
  #records: FileRecords | undefined;

  constructor(reads: ThreadReads) {
    this.buffer = new KvsBuffer(reads.memory, copyBytes);
    this.#reads = reads;
  }

  /** Handles a record of one of the `kvsKinds`, other than `send`. */
  onRecord(record: ThreadRecord): void {
    if (this.#pending.length > 0 || !this.#handle(record))
      this.#pending.push({ ...record, payload: kept(record.payload) });
  }

  /** Goes on with the pending records. */
  resume(): void {
    for (; this.#next < this.#pending.length; this.#next++) if (!this.#handle(this.#pending[this.#next]!)) return;
    [this.#pending, this.#next] = [[], 0];
  }

  /** Releases the memory and the file. Idempotent. */
  discard(): void {
    [this.#pending, this.#next] = [[], 0];
    this.buffer.discard();
    this.#records?.close();
  }

  /** Returns false if the record must wait. */
  #handle({ kind, id, payload }: ThreadRecord): boolean {
    const { buffer } = this;
    if (kind === kvsKinds.begin) this.#records = new FileRecords(decodeJson(payload));
    else if (kind === kvsKinds.end) {
      this.#records!.close();
      this.#reads.channel.send(requestKinds.kvsSize, id, undefined, [buffer.isComplete ? buffer.sizeBytes : -1]);
    } else if (kind === kvsKinds.record) buffer.add(payload);
    else if (buffer.isComplete) return this.#read(payload);
    return true;
  }

  #read(key: Uint8Array): boolean {
    if (!this.#reads.hasTime()) {
      this.#reads.wait(this);
      return false;
    }
    const record = this.#records!.read(key);
    if (record === undefined) this.buffer.discard();
    else this.buffer.add(record);
    return true;
  }
}
