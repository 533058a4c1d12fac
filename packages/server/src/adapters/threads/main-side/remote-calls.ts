/** The calls and exchanges of an I/O thread, as the handlers on the main thread see them. `forwarded-calls.ts` is the other side. */
import {
  type EncodeMessage,
  GrpcCode,
  type GrpcStatus,
  type HandledCall,
  type HttpExchange,
  type HttpHead,
  type Metadata,
  type OutgoingField,
  type PeerInfo,
  type ReplyPieces,
  type StreamCall,
  type UnaryCall,
  type WireObserver,
} from "@etcd-ts/wire";
import { assert } from "../../../lib/assert.ts";
import type { LocatedRecord, MaybeThreaded, RemoteKvs } from "../../../ports/index.ts";
import { type Channel, kept, SendWindow } from "../channel/channel.ts";
import type { ThreadRecord } from "../channel/ring.ts";
import { encodeJson, kvsKinds, requestKinds, responseKinds, type SentStatus } from "../protocol.ts";

/** Bytes that a handler may send beyond the call's own queue on the I/O thread. A response in pieces gets as much as one that is sent whole. */
const windowBytes = { stream: 128 * 1024, pieces: 1024 * 1024 } as const;
/** The requests of a thread share this much, down to a minimum each, so that many clients that do not read hold little. */
const sharedWindow = { bytes: 4 * 1024 * 1024, bytesEachMin: 16 * 1024 } as const;
const scratch = new Uint8Array(1024 * 1024);
const okStatus: GrpcStatus = { code: GrpcCode.ok, message: "" };

/** The state that the requests of one I/O thread share. */
export interface RequestOwner {
  readonly channel: Channel;
  readonly observer: WireObserver;
  /** The requests that have not ended, by ID. */
  readonly requests: Map<number, RemoteRequest>;
}

/** The common part of calls and exchanges. All methods are no-ops once it has ended. */
export abstract class RemoteRequest {
  readonly peer: PeerInfo;
  cancelled = false;
  protected readonly owner: RequestOwner;
  protected readonly id: number;
  protected isOver = false;
  #onCancel: (() => void) | undefined;
  #onWritable: (() => void) | undefined;
  #window: SendWindow | undefined;
  #needsDrain = false;

  constructor(owner: RequestOwner, id: number, peer: PeerInfo) {
    this.owner = owner;
    this.id = id;
    this.peer = peer;
    owner.requests.set(id, this);
  }

  onCancel(run: () => void): void {
    this.#onCancel = run;
  }

  onWritable(run: () => void): void {
    this.#onWritable = run;
  }

  /** Handles a record of this request. */
  onRecord({ kind, args }: ThreadRecord): void {
    if (kind === requestKinds.cancel) return this.cancel(args[0]!);
    if (!this.#window!.onConfirmed() || !this.#needsDrain) return;
    this.#needsDrain = false;
    this.#onWritable?.();
  }

  /** Ends the request without a response, and tells its handler. */
  cancel(code: number): void {
    this.cancelled = true;
    this.close(code);
    this.#onCancel?.();
  }

  protected close(_code: number): void {
    this.isOver = true;
    this.owner.requests.delete(this.id);
  }

  protected post(kind: number, payload?: Uint8Array, args?: readonly number[]): void {
    if (!this.isOver) this.owner.channel.send(kind, this.id, payload, args);
  }

  /** Counts bytes that were sent, and returns whether the handler may go on. */
  protected spend(sizeBytes: number, windowBytesMax: number = windowBytes.stream): boolean {
    const { channel, requests } = this.owner;
    const shareBytes = Math.max(sharedWindow.bytes / requests.size, sharedWindow.bytesEachMin);
    this.#window ??= new SendWindow(channel, { kind: responseKinds.confirm, id: this.id }, windowBytesMax);
    const hasRoom = this.#window.spend(sizeBytes, Math.min(shareBytes, windowBytesMax));
    this.#needsDrain ||= !hasRoom;
    return hasRoom;
  }

  protected wakeWriter(): void {
    this.#onWritable?.();
  }
}

/** The request fields of a call. */
export interface CallHead {
  readonly path: string;
  readonly metadata: Metadata;
  readonly peer: PeerInfo;
  readonly startedMs: number;
  readonly deadlineMs: number | undefined;
}

abstract class RemoteCall extends RemoteRequest implements HandledCall {
  readonly path: string;
  readonly metadata: Metadata;
  readonly startedMs: number;
  readonly deadlineMs: number | undefined;
  abstract readonly message: Uint8Array | undefined;
  answerBytes = 0;

  constructor(owner: RequestOwner, id: number, head: CallHead) {
    super(owner, id, head.peer);
    this.path = head.path;
    this.metadata = head.metadata;
    this.startedMs = head.startedMs;
    this.deadlineMs = head.deadlineMs;
  }

  protected override close(code: number): void {
    super.close(code);
    this.owner.observer.onCallHandled(this.path, code, this);
  }

  protected finish({ code, message, metadata }: GrpcStatus): void {
    if (this.isOver) return;
    this.post(
      responseKinds.finish,
      encodeJson({ code, message, metadata: metadata && [...metadata.entries()] } satisfies SentStatus),
    );
    this.close(code);
  }

  protected postEncoded(kind: number, sizeBytes: number, encode: EncodeMessage): void {
    const message = sizeBytes <= scratch.length ? scratch.subarray(0, sizeBytes) : new Uint8Array(sizeBytes);
    encode(message, 0);
    if (message.buffer === scratch.buffer) this.owner.channel.sendLent(kind, this.id, message);
    else this.post(kind, message);
  }
}

/** A unary call whose connection is on an I/O thread. */
export class RemoteUnaryCall extends RemoteCall implements UnaryCall, MaybeThreaded, RemoteKvs {
  readonly message: Uint8Array;
  observedAs: string | undefined = undefined;
  #isInPieces = false;
  #missingBytes = 0;
  #kvsBytes = 0;
  #onAppended: ((sizeBytes: number | undefined) => void) | undefined;

  constructor(owner: RequestOwner, { id, payload }: ThreadRecord, head: CallHead) {
    super(owner, id, head);
    this.message = kept(payload);
  }

  reply(message: Uint8Array, trailers?: Metadata): void {
    if (this.isOver || this.#isInPieces) return;
    if (trailers !== undefined) this.post(responseKinds.trailers, encodeJson([...trailers.entries()]));
    this.post(responseKinds.reply, message);
    this.#complete(message.length);
  }

  replyWith(sizeBytes: number, encode: EncodeMessage): void {
    if (this.isOver || this.#isInPieces) return;
    this.postEncoded(responseKinds.reply, sizeBytes, encode);
    this.#complete(sizeBytes);
  }

  replyInPieces(sizeBytes: number): ReplyPieces {
    if (this.isOver || this.#isInPieces) return { write: () => false, onWritable() {}, abort() {} };
    this.#isInPieces = true;
    this.answerBytes = sizeBytes;
    this.post(responseKinds.beginPieces, undefined, [sizeBytes]);
    this.#missingBytes = sizeBytes;
    this.#advance(0);
    const write = (bytes: Uint8Array): boolean => {
      if (this.isOver) return false;
      this.owner.channel.sendLent(responseKinds.piece, this.id, bytes);
      return this.#advance(bytes.length) || this.spend(bytes.length, windowBytes.pieces);
    };
    return { write, onWritable: (run) => this.onWritable(run), abort: () => this.#abort() };
  }

  get remoteKvs(): RemoteKvs {
    return this;
  }

  append(records: readonly LocatedRecord[], file: string, done: (sizeBytes: number | undefined) => void): void {
    this.#onAppended = done;
    this.post(kvsKinds.begin, encodeJson(file));
    for (const record of records) {
      if (record instanceof Uint8Array) this.post(kvsKinds.record, record);
      else this.post(kvsKinds.key, record.storedAt);
    }
    this.post(kvsKinds.end);
  }

  send(): void {
    if (this.isOver || this.#kvsBytes === 0) return;
    this.post(kvsKinds.send);
    this.#advance(this.#kvsBytes);
  }

  override onRecord(record: ThreadRecord): void {
    if (record.kind !== requestKinds.kvsSize) return super.onRecord(record);
    this.#kvsBytes = record.args[0]!;
    this.#onAppended!(this.#kvsBytes < 0 ? undefined : this.#kvsBytes);
  }

  /** Counts bytes of a response in pieces, and returns whether it is complete. */
  #advance(sizeBytes: number): boolean {
    assert(sizeBytes <= this.#missingBytes, "a reply is longer than announced");
    this.#missingBytes -= sizeBytes;
    if (this.#missingBytes === 0) this.#complete(this.answerBytes);
    return this.isOver;
  }

  fail(status: GrpcStatus): void {
    if (this.#isInPieces) this.#abort();
    else this.finish(status);
  }

  #abort(): void {
    if (this.isOver) return;
    this.post(responseKinds.abort);
    this.close(GrpcCode.internal);
  }

  #complete(sizeBytes: number): void {
    this.answerBytes = sizeBytes;
    this.owner.observer.onMessageSent(this.path);
    this.close(GrpcCode.ok);
  }
}

/** A streaming call whose connection is on an I/O thread. */
export class RemoteStreamCall extends RemoteCall implements StreamCall {
  readonly message = undefined;
  /** Messages that were under way when reading was paused. The I/O thread holds later ones. */
  readonly #held: Uint8Array[] = [];
  #onMessage: ((message: Uint8Array) => void) | undefined;
  #onHalfClose: (() => void) | undefined;
  #isPaused = false;
  #isThreadPaused = false;
  #isDelivering = false;
  #hasHalfClose = false;

  override onRecord(record: ThreadRecord): void {
    if (record.kind === requestKinds.message) {
      const message = kept(record.payload);
      this.owner.observer.onMessageReceived(this.path, this, message);
      this.#held.push(message);
    } else if (record.kind === requestKinds.halfClose) this.#hasHalfClose = true;
    else return super.onRecord(record);
    this.#deliver();
  }

  onMessage(run: (message: Uint8Array) => void): void {
    this.#onMessage = run;
    this.#deliver();
  }

  onHalfClose(run: () => void): void {
    this.#onHalfClose = run;
    this.#deliver();
  }

  pauseReading(): void {
    this.#isPaused = true;
  }

  resumeReading(): void {
    this.#isPaused = false;
    this.#deliver();
  }

  sendHeaders(metadata?: Metadata): void {
    this.post(responseKinds.headers, metadata && encodeJson([...metadata.entries()]));
  }

  send(message: Uint8Array): boolean {
    this.post(responseKinds.send, message);
    return this.#count(1, message.length);
  }

  sendWith(sizeBytes: number, encode: EncodeMessage): boolean {
    if (!this.isOver) this.postEncoded(responseKinds.send, sizeBytes, encode);
    return this.#count(1, sizeBytes);
  }

  sendFramed(frames: Uint8Array, count: number): boolean {
    this.post(responseKinds.sendFramed, frames, [count]);
    return this.#count(count, frames.length);
  }

  beginMessage(sizeBytes: number): void {
    this.post(responseKinds.beginPieces, undefined, [sizeBytes]);
    if (!this.isOver) this.owner.observer.onMessageSent(this.path);
  }

  sendPiece(bytes: Uint8Array): boolean {
    if (!this.isOver) this.owner.channel.sendLent(responseKinds.piece, this.id, bytes);
    return this.#count(0, bytes.length);
  }

  limitUnread(): void {
    this.post(responseKinds.limitUnread);
  }

  limitStalls(): void {
    this.post(responseKinds.limitStalls);
  }

  end(status: GrpcStatus = okStatus): void {
    this.finish(status);
  }

  #count(messages: number, sizeBytes: number): boolean {
    if (this.isOver) return false;
    for (let i = 0; i < messages; i++) this.owner.observer.onMessageSent(this.path);
    return this.spend(sizeBytes);
  }

  #deliver(): void {
    if (this.#isDelivering) return;
    this.#isDelivering = true;
    const waits = () => this.isOver || this.#isPaused || this.#onMessage === undefined;
    while (this.#held.length > 0 && !waits()) this.#onMessage!(this.#held.shift()!);
    this.#isDelivering = false;
    if (this.#isThreadPaused !== this.#held.length > 0) {
      this.#isThreadPaused = !this.#isThreadPaused;
      this.post(this.#isThreadPaused ? responseKinds.pauseReading : responseKinds.resumeReading);
    }
    if (waits() || !this.#hasHalfClose || this.#onHalfClose === undefined) return;
    this.#hasHalfClose = false;
    this.#onHalfClose();
  }
}

/** An HTTP/2 request other than gRPC whose connection is on an I/O thread. */
export class RemoteExchange extends RemoteRequest implements HttpExchange {
  readonly head: HttpHead;
  readonly body: Uint8Array | "too large";
  hasHead = false;

  constructor(
    owner: RequestOwner,
    { id, payload, args }: ThreadRecord,
    { head, peer }: { head: HttpHead; peer: PeerInfo },
  ) {
    super(owner, id, peer);
    this.head = head;
    this.body = args[1] === 1 ? "too large" : kept(payload);
  }

  override cancel(code: number): void {
    super.cancel(code);
    this.wakeWriter();
  }

  begin(status: number, fields: readonly OutgoingField[], isWhole: boolean): void {
    if (this.hasHead) return;
    this.hasHead = true;
    const pairs = fields.map(({ field }) => [field.name, field.value]);
    this.post(responseKinds.beginHttp, encodeJson(pairs), [status, Number(isWhole)]);
    if (isWhole) this.close(GrpcCode.ok);
  }

  write(bytes: Uint8Array): boolean {
    this.post(responseKinds.piece, bytes);
    return !this.isOver && this.spend(bytes.length);
  }

  end(bytes?: Uint8Array): void {
    this.#endWith(responseKinds.reply, bytes);
  }

  abort(): void {
    this.#endWith(responseKinds.abort);
  }

  refuse(): void {
    this.#endWith(responseKinds.refuse);
  }

  #endWith(kind: number, payload?: Uint8Array): void {
    if (this.isOver) return;
    this.post(kind, payload);
    this.close(GrpcCode.ok);
  }
}
