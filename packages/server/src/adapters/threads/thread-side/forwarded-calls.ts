/**
 * Runs on an I/O thread. Represents the gRPC calls and HTTP requests whose handlers run on the main thread. Each object
 * applies the records that its handler sends to the real call. `main-side/remote-*.ts` is the other side.
 */
import {
  BufferPool,
  type GrpcStatus,
  HeaderField,
  type HttpExchange,
  type Metadata,
  type ReplyPieces,
  type StreamCall,
  type UnaryCall,
} from "@etcd-ts/wire";
import { assert } from "../../../lib/assert.ts";
import { copyBytes, kept } from "../channel/payloads.ts";
import { metadataOf, type SentStatus, type ThreadChannel, type ToThread } from "../protocol.ts";
import { ThreadKvs, type ThreadReads } from "./thread-kvs.ts";

const pieceCopies = new BufferPool(2 * 1024 * 1024);

/**
 * Base class for the gRPC calls and HTTP requests that an I/O thread forwards to the main thread. It passes the
 * client's backpressure on to the handler.
 */
export abstract class Forwarded {
  readonly id: number;
  /** Whether the handler has ended the request, and so need not be notified of a cancellation. */
  isAnswered = false;
  protected readonly channel: ThreadChannel;
  #isBlocked = false;
  /** The number of `confirmed` records that are withheld until the client's backpressure ends. */
  #owedCount = 0;

  constructor(channel: ThreadChannel, id: number) {
    this.channel = channel;
    this.id = id;
  }

  /**
   * Handles a `confirm` record. Responds with `confirmed` immediately or, if the client applies backpressure, when that
   * ends.
   */
  onConfirm(): void {
    this.#owedCount++;
    this.noteRoom(!this.#isBlocked);
  }

  protected noteRoom(hasRoom: boolean): void {
    this.#isBlocked = !hasRoom;
    if (!hasRoom) return;

    for (; this.#owedCount > 0; this.#owedCount--) {
      this.channel.send({ scope: "request", kind: "confirmed", id: this.id });
    }
  }
}

/** A unary call that waits for its handler. */
export class ForwardedUnary extends Forwarded {
  /** Total size in bytes of the pieces in `#waiting`. The gRPC server does not count these bytes. */
  waitingBytes = 0;
  readonly #call: UnaryCall;
  readonly #reads: ThreadReads;
  /**
   * Iterators over the response pieces that have not been written yet. They wait here in pooled memory, because the
   * call's own queue would allocate memory for each piece.
   */
  readonly #waiting: Iterator<Uint8Array>[] = [];
  #trailers: Metadata | undefined;
  #pieces: ReplyPieces | undefined;
  #kvs: ThreadKvs | undefined;
  #hasRoom = true;

  constructor(reads: ThreadReads, { id, call }: { id: number; call: UnaryCall }) {
    super(reads.channel, id);
    this.#reads = reads;
    this.#call = call;
  }

  onRecord(record: ToThread<"unary">): void {
    switch (record.kind) {
      case "trailers":
        this.#trailers = metadataOf(record.entries);
        return;
      case "reply":
        this.isAnswered = true;
        return this.#reply(record.payload);
      case "fail":
        this.isAnswered = true;
        return this.#call.fail(statusOf(record.status));
      case "beginPieces":
        return this.#beginPieces(record.sizeBytes >>> 0);
      case "piece":
        return this.#addPieces(record.payload.length, recycledCopyOf(record.payload));
      case "sendKvs":
        assert(this.#kvs !== undefined, "key-values are sent before they were collected");
        return this.#addPieces(this.#kvs.buffer.sizeBytes, this.#kvs.buffer.drain());
      case "abort":
        this.isAnswered = true;
        return this.#begunPieces.abort();
    }
  }

  onKvsRecord(record: ToThread<"kvs">): void {
    this.#kvs ??= new ThreadKvs(this.#reads);
    this.#kvs.onRecord(record);
  }

  /**
   * Writes waiting pieces to the call until there is backpressure or the time slice ends. With `isForced`, writes all
   * of them.
   */
  resume({ isForced = false } = {}): void {
    while (this.#waiting.length > 0 && (this.#hasRoom || isForced)) {
      if (!isForced && !this.#reads.hasTime()) {
        this.#reads.wait(this);
        return this.noteRoom(false);
      }

      const next = this.#waiting[0]!.next();
      if (next.done === true) {
        this.#waiting.shift();
      } else {
        this.waitingBytes -= next.value.length;
        this.#hasRoom = this.#begunPieces.write(next.value);
      }
    }

    this.noteRoom(this.#hasRoom);
  }

  /** Releases the call's memory and file, once it has ended. */
  release(): void {
    this.#kvs?.discard();
  }

  get #begunPieces(): ReplyPieces {
    assert(this.#pieces !== undefined, "a response in pieces has not begun");
    return this.#pieces;
  }

  #reply(message: Uint8Array): void {
    if (this.#trailers !== undefined) this.#call.reply(kept(message), this.#trailers);
    else this.#call.replyWith(message.length, (buffer, offset) => copyBytes(message, buffer, offset));
  }

  #beginPieces(sizeBytes: number): void {
    this.#pieces = this.#call.replyInPieces(sizeBytes);
    this.#pieces.onWritable(() => {
      this.#hasRoom = true;
      this.resume();
    });
  }

  #addPieces(sizeBytes: number, pieces: Iterator<Uint8Array>): void {
    this.waitingBytes += sizeBytes;
    this.#waiting.push(pieces);
    this.resume();
  }
}

/** Copies a piece now, and returns an iterator that yields the copy and then returns its memory to the pool. */
function recycledCopyOf(piece: Uint8Array): Iterator<Uint8Array> {
  const memory = pieceCopies.take(piece.length);
  copyBytes(piece, memory);
  return yieldAndRecycle(memory, piece.length);
}

function* yieldAndRecycle(memory: Uint8Array, sizeBytes: number): Generator<Uint8Array> {
  yield memory.subarray(0, sizeBytes);
  pieceCopies.give(memory);
}

/** A streaming call on an I/O thread, whose messages are forwarded to its handler on the main thread. */
export class ForwardedStream extends Forwarded {
  readonly #call: StreamCall;

  constructor(channel: ThreadChannel, { id, call }: { id: number; call: StreamCall }) {
    super(channel, id);
    this.#call = call;
    call.onWritable(() => this.noteRoom(true));
  }

  onRecord(record: ToThread<"stream">): void {
    const call = this.#call;
    switch (record.kind) {
      case "sendHeaders":
        return call.sendHeaders(record.entries && metadataOf(record.entries));
      case "send":
        return this.noteRoom(call.send(kept(record.payload)));
      case "sendFramed":
        return this.noteRoom(call.sendFramed(kept(record.payload), record.count));
      case "beginMessage":
        return call.beginMessage(record.sizeBytes >>> 0);
      case "sendPiece":
        return this.noteRoom(call.sendPiece(kept(record.payload)));
      case "limitUnread":
        return call.limitUnread();
      case "limitStalls":
        return call.limitStalls();
      case "pauseReading":
        return call.pauseReading();
      case "resumeReading":
        return call.resumeReading();
      case "end":
        this.isAnswered = true;
        return call.end(statusOf(record.status));
    }
  }
}

/** On an I/O thread, a non-gRPC HTTP/2 request that waits for its handler on the main thread. */
export class ForwardedExchange extends Forwarded {
  readonly #exchange: HttpExchange;

  constructor(channel: ThreadChannel, { id, exchange }: { id: number; exchange: HttpExchange }) {
    super(channel, id);
    this.#exchange = exchange;
    exchange.onWritable(() => this.noteRoom(true));
  }

  onRecord(record: ToThread<"exchange">): void {
    const exchange = this.#exchange;
    switch (record.kind) {
      case "begin": {
        const fields = record.fields.map(([name, value]) => ({ field: new HeaderField(name, value), repeats: false }));
        this.isAnswered = record.isWhole;
        return exchange.begin(record.status, fields, record.isWhole);
      }
      case "read":
        return void exchange.read?.().then((payload) => this.#forward(payload));
      case "write":
        return this.noteRoom(exchange.write(kept(record.payload)));
      case "end":
        this.isAnswered = true;
        return exchange.end(kept(record.payload));
      case "abort":
        this.isAnswered = true;
        return exchange.abort();
      case "refuse":
        this.isAnswered = true;
        return exchange.refuse();
    }
  }

  #forward(payload: Uint8Array | undefined): void {
    const { id } = this;
    if (payload === undefined) this.channel.send({ scope: "stream", kind: "halfClose", id });
    else this.channel.send({ scope: "stream", kind: "message", id, payload });
  }
}

function statusOf({ code, message, metadata, isUnprocessed }: SentStatus): GrpcStatus {
  return { code, message, metadata: metadata && metadataOf(metadata), isUnprocessed };
}
