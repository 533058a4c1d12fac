/** On an I/O thread: carries out what the handlers on the main thread do with its calls and exchanges. `remote-calls.ts` is the other side. */
import {
  BufferPool,
  HeaderField,
  type HttpExchange,
  type Metadata,
  type ReplyPieces,
  type StreamCall,
  type UnaryCall,
} from "@etcd-ts/wire";
import { type Channel, kept } from "../channel/channel.ts";
import { copyBytes, type ThreadRecord } from "../channel/ring.ts";
import {
  decodeJson,
  kvsKinds,
  type MetadataEntries,
  metadataOf,
  requestKinds,
  responseKinds,
  type SentStatus,
} from "../protocol.ts";
import { ThreadKvs, type ThreadReads } from "./thread-kvs.ts";

const pieceCopies = new BufferPool(2 * 1024 * 1024);

/** A call or exchange that waits for its handler. */
export abstract class Forwarded {
  readonly id: number;
  /** Whether the handler has ended it, and so needs no news of it. */
  isAnswered = false;
  readonly #channel: Channel;
  #isBlocked = false;
  /** Confirmations that the main thread gets once there is room. */
  #owed = 0;

  constructor(channel: Channel, id: number) {
    this.#channel = channel;
    this.id = id;
  }

  onRecord(record: ThreadRecord): void {
    if (record.kind !== responseKinds.confirm) return this.carryOut(record);
    this.#owed++;
    this.noteRoom(!this.#isBlocked);
  }

  protected abstract carryOut(record: ThreadRecord): void;

  protected noteRoom(hasRoom: boolean): void {
    this.#isBlocked = !hasRoom;
    for (; hasRoom && this.#owed > 0; this.#owed--) this.#channel.send(requestKinds.confirmed, this.id);
  }
}

/** A unary call that waits for its handler. */
export class ForwardedUnary extends Forwarded {
  readonly #call: UnaryCall;
  #trailers: Metadata | undefined;
  #pieces: ReplyPieces | undefined;
  #hasRoom = true;
  /** Sources of pieces that wait for room, in recycled memory. The call's own queue would allocate for each. */
  readonly #waiting: Iterator<Uint8Array>[] = [];
  /** Bytes in those, which the gRPC server does not know of. */
  waitingBytes = 0;
  readonly #reads: ThreadReads;
  #kvs: ThreadKvs | undefined;

  constructor(reads: ThreadReads, id: number, call: UnaryCall) {
    super(reads.channel, id);
    this.#reads = reads;
    this.#call = call;
  }

  /** Passes the waiting pieces to the call: while it has room and the thread has time, or all of them if `isForced`. */
  resume({ isForced = false } = {}): void {
    while (this.#waiting.length > 0 && (this.#hasRoom || isForced)) {
      if (!isForced && !this.#reads.hasTime()) {
        this.#reads.wait(this);
        return this.noteRoom(false);
      }
      const next = this.#waiting[0]!.next();
      if (next.done === true) this.#waiting.shift();
      else {
        this.waitingBytes -= next.value.length;
        this.#hasRoom = this.#pieces!.write(next.value);
      }
    }
    this.noteRoom(this.#hasRoom);
  }

  /** Releases what the call holds, once it has ended. */
  release(): void {
    this.#kvs?.discard();
  }

  protected override carryOut(record: ThreadRecord): void {
    const call = this.#call;
    const { kind, payload, args } = record;
    if (kind === kvsKinds.send) return this.#add(this.#kvs!.buffer.sizeBytes, this.#kvs!.buffer.drain());
    if (kind >= kvsKinds.begin) {
      this.#kvs ??= new ThreadKvs(this.#reads);
      return this.#kvs.onRecord(record);
    }
    if (kind === responseKinds.piece) {
      const copy = pieceCopies.take(payload.length);
      copyBytes(payload, copy);
      return this.#add(payload.length, recycled(copy, payload.length));
    }
    if (kind === responseKinds.beginPieces) return this.#beginPieces(args[0]! >>> 0);
    if (kind === responseKinds.trailers) {
      this.#trailers = metadataOf(decodeJson(payload));
      return;
    }
    this.isAnswered = true;
    if (kind === responseKinds.abort) this.#pieces!.abort();
    else if (kind === responseKinds.finish) call.fail(statusOf(payload));
    else if (this.#trailers !== undefined) call.reply(kept(payload), this.#trailers);
    else call.replyWith(payload.length, (buffer, offset) => copyBytes(payload, buffer, offset));
  }

  #beginPieces(sizeBytes: number): void {
    this.#pieces = this.#call.replyInPieces(sizeBytes);
    this.#pieces.onWritable(() => {
      this.#hasRoom = true;
      this.resume();
    });
  }

  #add(sizeBytes: number, pieces: Iterator<Uint8Array>): void {
    this.waitingBytes += sizeBytes;
    this.#waiting.push(pieces);
    this.resume();
  }
}

/** Yields the filled part of a copy, and then gives the copy back. */
function* recycled(copy: Uint8Array, sizeBytes: number): Generator<Uint8Array> {
  yield copy.subarray(0, sizeBytes);
  pieceCopies.give(copy);
}

/** A streaming call whose messages go to its handler. */
export class ForwardedStream extends Forwarded {
  readonly #call: StreamCall;

  constructor(channel: Channel, id: number, call: StreamCall) {
    super(channel, id);
    this.#call = call;
    call.onWritable(() => this.noteRoom(true));
  }

  protected override carryOut({ kind, payload, args }: ThreadRecord): void {
    const call = this.#call;
    switch (kind) {
      case responseKinds.send:
        return this.noteRoom(call.send(kept(payload)));
      case responseKinds.sendFramed:
        return this.noteRoom(call.sendFramed(kept(payload), args[0]!));
      case responseKinds.beginPieces:
        return call.beginMessage(args[0]! >>> 0);
      case responseKinds.piece:
        return this.noteRoom(call.sendPiece(kept(payload)));
      case responseKinds.headers:
        return call.sendHeaders(payload.length === 0 ? undefined : metadataOf(decodeJson(payload)));
      case responseKinds.limitUnread:
        return call.limitUnread();
      case responseKinds.limitStalls:
        return call.limitStalls();
      case responseKinds.pauseReading:
        return call.pauseReading();
      case responseKinds.resumeReading:
        return call.resumeReading();
      default:
        this.isAnswered = true;
        return call.end(statusOf(payload));
    }
  }
}

/** An HTTP/2 exchange that waits for its handler. */
export class ForwardedExchange extends Forwarded {
  readonly #exchange: HttpExchange;

  constructor(channel: Channel, id: number, exchange: HttpExchange) {
    super(channel, id);
    this.#exchange = exchange;
    exchange.onWritable(() => this.noteRoom(true));
  }

  protected override carryOut({ kind, payload, args }: ThreadRecord): void {
    const exchange = this.#exchange;
    if (kind === responseKinds.piece) return this.noteRoom(exchange.write(kept(payload)));
    this.isAnswered = kind !== responseKinds.beginHttp || args[1] === 1;
    if (kind === responseKinds.reply) exchange.end(kept(payload));
    else if (kind === responseKinds.abort) exchange.abort();
    else if (kind === responseKinds.refuse) exchange.refuse();
    else {
      const fields = decodeJson<MetadataEntries>(payload).map(([name, value]) => ({
        field: new HeaderField(name, value),
        repeats: false,
      }));
      exchange.begin(args[0]!, fields, args[1] === 1);
    }
  }
}

function statusOf(payload: Uint8Array) {
  const { code, message, metadata } = decodeJson<SentStatus>(payload);
  return { code, message, metadata: metadata && metadataOf(metadata) };
}
