/**
 * On an I/O thread: collects the key-values of range responses, and reads those that are not in the main thread's
 * memory from the store.
 */
import { KvsBuffer, KvsMemory } from "../../../api/v3/index.ts";
import { assert } from "../../../lib/assert.ts";
import type { Clock } from "../../../ports/index.ts";
import { FileRecords } from "../../lmdb/file-records.ts";
import { copyBytes, keptBriefly } from "../channel/payloads.ts";
import { kvsFailed, type ThreadChannel, type ToThread } from "../protocol.ts";

/**
 * Length of a time slice: the maximum time per event loop turn that a thread spends on reading and sending large
 * responses.
 */
const sliceMs = 0.25;

/** Work that can be paused, and resumed in a later time slice. */
interface Resumable {
  resume(): void;
}

/** The time slices and the memory budget that all Range responses on one I/O thread share. */
export class ThreadReads {
  readonly memory: KvsMemory;
  readonly channel: ThreadChannel;
  readonly #clock: Clock;
  /** The work that is waiting for a time slice, in FIFO order. */
  readonly #waiting = new Set<Resumable>();
  /** The time at which the current time slice ends; undefined if none has begun in this event loop turn. */
  #endMs: number | undefined;

  constructor(channel: ThreadChannel, { clock, responseBytes }: { clock: Clock; responseBytes: number }) {
    this.memory = new KvsMemory(responseBytes);
    this.channel = channel;
    this.#clock = clock;
  }

  /** Returns whether this event loop turn's time slice has time left. The first call in a turn starts the slice. */
  hasTime(): boolean {
    const nowMs = this.#clock.nowMs();
    if (this.#endMs !== undefined) return nowMs < this.#endMs;

    this.#endMs = nowMs + sliceMs;
    this.#clock.endOfTurn(this.#nextSlice);
    return true;
  }

  /**
   * Queues `work`, so that its `resume` is called in a later event loop turn. Call this only after `hasTime` has
   * returned false.
   */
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

/**
 * On an I/O thread, collects the key-values of one response. It is the counterpart of the main thread's `RemoteKvs`.
 */
export class ThreadKvs {
  readonly buffer: KvsBuffer;
  readonly #reads: ThreadReads;
  /** Queued records. Those from `#nextIndex` on are waiting for a time slice; they never wait for the client. */
  #pending: ToThread<"kvs">[] = [];
  #nextIndex = 0;
  #file: FileRecords | undefined;

  constructor(reads: ThreadReads) {
    this.buffer = new KvsBuffer(reads.memory, copyBytes);
    this.#reads = reads;
  }

  /** Handles a record now, or queues it if it or an earlier record must wait for a time slice. */
  onRecord(record: ToThread<"kvs">): void {
    if (this.#pending.length === 0 && this.#handle(record)) return;

    this.#pending.push("payload" in record ? { ...record, payload: keptBriefly(record.payload) } : record);
  }

  /** Continues with the pending records. */
  resume(): void {
    for (; this.#nextIndex < this.#pending.length; this.#nextIndex++) {
      if (!this.#handle(this.#pending[this.#nextIndex]!)) return;
    }
    this.#clearPending();
  }

  /** Releases the memory and the file. Idempotent. */
  discard(): void {
    this.#clearPending();
    this.buffer.discard();
    this.#file?.close();
  }

  #clearPending(): void {
    this.#pending = [];
    this.#nextIndex = 0;
  }

  /** Handles a record and returns true, or returns false if it must wait for the next time slice. */
  #handle(record: ToThread<"kvs">): boolean {
    switch (record.kind) {
      case "begin":
        this.#file = new FileRecords(record.storeFile);
        return true;
      case "record":
        this.buffer.add(record.payload);
        return true;
      case "key":
        return this.#read(record.payload);
      case "end":
        this.#endBatch(record.id);
        return true;
    }
  }

  #read(key: Uint8Array): boolean {
    // After a failure, the main thread will read the whole range itself.
    if (!this.buffer.isComplete) return true;
    if (!this.#reads.hasTime()) {
      this.#reads.wait(this);
      return false;
    }

    assert(this.#file !== undefined, "a key arrived outside a batch");
    const record = this.#file.read(key);
    if (record === undefined) this.buffer.discard();
    else this.buffer.add(record);
    return true;
  }

  #endBatch(id: number): void {
    this.#file?.close();

    const sizeBytes = this.buffer.isComplete ? this.buffer.sizeBytes : kvsFailed;
    this.#reads.channel.send({ scope: "kvs", kind: "size", id, sizeBytes });
  }
}
