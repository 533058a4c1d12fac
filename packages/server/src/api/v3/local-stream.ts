/**
 * An in-process streaming call. The handler gets an ordinary `StreamCall`; the caller sends requests and reads
 * responses as an async iterable. As on a connection, the handler gets backpressure once more than `waitingBytesMax` of
 * responses are buffered.
 */
import type { MethodInfo } from "@etcd-ts/proto";
import type { EncodeMessage, GrpcStatus, Metadata, PeerInfo, StreamCall } from "@etcd-ts/wire";
import type { Caller } from "./caller.ts";
import type { CallEnded } from "./observed-call.ts";

const waitingBytesMax = 1 << 20;
/**
 * Maximum total size in bytes of buffered `ResponsePiece`s before backpressure applies. The limit is low because the
 * caller converts all buffered pieces in one event loop turn.
 */
const waitingPieceBytesMax = 64 << 10;
const framePrefixBytes = 5;
/**
 * Maximum size in bytes of a message that is reassembled from pieces. It is enough for the largest put that the default
 * limits allow, together with its previous value.
 */
const gatheredBytesMax = 4 << 20;

/** Part of an encoded response that is too large to buffer. */
export class ResponsePiece {
  readonly bytes: Uint8Array;
  /** The size of the whole response. */
  readonly sizeBytes: number;
  readonly isLast: boolean;

  constructor(bytes: Uint8Array, { sizeBytes, isLast }: { sizeBytes: number; isLast: boolean }) {
    this.bytes = bytes;
    this.sizeBytes = sizeBytes;
    this.isLast = isLast;
  }
}

/** The caller's end of a streaming call. */
export class LocalStream<Request, Response> implements AsyncIterable<Response> {
  /** The handler's end of the call. */
  readonly call: StreamCall;
  readonly #method: MethodInfo<Request, Response>;
  readonly #errorOf: (status: GrpcStatus) => Error;
  readonly #end: HandlerEnd;

  constructor(
    method: MethodInfo<Request, Response>,
    { caller, errorOf, onEnd }: { caller: Caller; errorOf: (status: GrpcStatus) => Error; onEnd: CallEnded },
  ) {
    this.#method = method;
    this.#errorOf = errorOf;
    this.#end = new HandlerEnd(method.path, { caller, onEnd });
    this.call = this.#end;
  }

  /** Sends a request to the handler. */
  send(request: Request): void {
    this.#end.receive(this.#method.request.encode(request));
  }

  /**
   * Resolves when the handler has consumed all requests and the response buffer has room, or when the call has ended.
   * Only one caller may wait at a time.
   */
  writable(): Promise<void> {
    return this.#end.writable();
  }

  /** Half-closes the call: no more requests follow. */
  halfClose(): void {
    this.#end.receive(undefined);
  }

  /** Cancels the call; the handler can send no further responses. */
  cancel(): void {
    this.#end.cancel();
  }

  /** Yields the responses in order, and throws if the status is not OK. Leaving the loop cancels the call. */
  [Symbol.asyncIterator](): AsyncGenerator<Response, void, undefined> {
    return this.#responses() as AsyncGenerator<Response, void, undefined>;
  }

  /** Like iterating over the stream, but yields a very large response in pieces. Call it before sending a request. */
  withPieces(): AsyncGenerator<Response | ResponsePiece, void, undefined> {
    this.#end.gatheredBytesMax = gatheredBytesMax;
    return this.#responses();
  }

  async *#responses(): AsyncGenerator<Response | ResponsePiece, void, undefined> {
    try {
      for (;;) {
        const message = await this.#end.next();
        if (message instanceof Uint8Array) yield this.#method.response.decode(message);
        else if (message instanceof ResponsePiece) yield message;
        else if (message.code === 0) return;
        else throw this.#errorOf(message);
      }
    } finally {
      this.cancel();
    }
  }
}

function lengthOf(message: Uint8Array | ResponsePiece): number {
  return (message instanceof ResponsePiece ? message.bytes : message).length;
}

class HandlerEnd implements StreamCall {
  readonly path: string;
  readonly deadlineMs = undefined;
  /**
   * Maximum size in bytes of a message that is reassembled from the handler's pieces. A larger one reaches the caller
   * in pieces.
   */
  gatheredBytesMax = Number.POSITIVE_INFINITY;
  readonly #caller: Caller;
  readonly #onEnd: CallEnded;
  /** Requests that are not yet delivered to the handler; undefined marks the half-close. */
  readonly #requests: (Uint8Array | undefined)[] = [];
  readonly #responses: (Uint8Array | ResponsePiece)[] = [];
  /** The message that is being sent in pieces. */
  #incomplete: { readonly sizeBytes: number; readonly gathered: Uint8Array | undefined; sentBytes: number } | undefined;
  #waitingBytes = 0;
  #isHeldBack = false;
  #isPaused = false;
  #status: GrpcStatus | undefined;
  #isCancelled = false;
  #reader: (() => void) | undefined;
  #writer: (() => void) | undefined;
  #onMessage: ((message: Uint8Array) => void) | undefined;
  #onHalfClose: (() => void) | undefined;
  #onWritable: (() => void) | undefined;
  #onCancel: (() => void) | undefined;
  readonly #abort = () => this.cancel();

  constructor(path: string, { caller, onEnd }: { caller: Caller; onEnd: CallEnded }) {
    this.path = path;
    this.#caller = caller;
    this.#onEnd = onEnd;
    caller.signal.addEventListener("abort", this.#abort, { once: true });
  }

  get metadata(): Metadata {
    return this.#caller.metadata;
  }

  get peer(): PeerInfo {
    return this.#caller.peer;
  }

  get cancelled(): boolean {
    return this.#isCancelled;
  }

  /** Queues a request from the caller, or the half-close if `message` is undefined. */
  receive(message: Uint8Array | undefined): void {
    if (this.#status !== undefined) return;
    if (message !== undefined) this.#caller.observed?.observer.onMessageReceived(this.path);
    this.#requests.push(message);
    this.#deliver();
  }

  writable(): Promise<void> {
    return new Promise((resolve) => {
      this.#writer = resolve;
      this.#wakeWriter();
    });
  }

  /** Resolves to the next response, or to the call's final status once all responses have been read. */
  async next(): Promise<Uint8Array | ResponsePiece | GrpcStatus> {
    for (;;) {
      const message = this.#responses.shift();
      if (message !== undefined) {
        this.#waitingBytes -= lengthOf(message);
        this.#release();
        return message;
      }

      if (this.#status !== undefined) return this.#status;
      await new Promise<void>((resolve) => {
        this.#reader = resolve;
      });
    }
  }

  /** Ends the call from the caller's side. */
  cancel(): void {
    if (this.#status !== undefined) return;
    this.#isCancelled = true;
    this.end({ code: 1, message: "context canceled" });
    this.#onCancel?.();
  }

  onCancel(run: () => void): void {
    this.#onCancel = run;
    if (this.#caller.signal.aborted) this.cancel();
  }

  onMessage(run: (message: Uint8Array) => void): void {
    this.#onMessage = run;
    this.#deliver();
  }

  onHalfClose(run: () => void): void {
    this.#onHalfClose = run;
    this.#deliver();
  }

  sendHeaders(): void {}

  send(message: Uint8Array): boolean {
    if (this.#status !== undefined) return true;
    this.#caller.observed?.observer.onMessageSent(this.path);
    return this.#queue(message);
  }

  beginMessage(sizeBytes: number): void {
    if (this.#status !== undefined) return;
    this.#caller.observed?.observer.onMessageSent(this.path);
    const gathered = sizeBytes <= this.gatheredBytesMax ? new Uint8Array(sizeBytes) : undefined;
    this.#incomplete = { sizeBytes, gathered, sentBytes: 0 };
  }

  sendPiece(bytes: Uint8Array): boolean {
    if (this.#status !== undefined) return false;

    const message = this.#incomplete!;
    const { sizeBytes, gathered } = message;
    gathered?.set(bytes, message.sentBytes);
    message.sentBytes += bytes.length;

    const isLast = message.sentBytes === sizeBytes;
    if (isLast) this.#incomplete = undefined;
    if (gathered === undefined) return this.#queue(new ResponsePiece(bytes, { sizeBytes, isLast }));
    return !isLast || this.#queue(gathered);
  }

  #queue(message: Uint8Array | ResponsePiece): boolean {
    this.#responses.push(message);
    this.#waitingBytes += lengthOf(message);
    this.#isHeldBack = this.#waitingBytes > (message instanceof ResponsePiece ? waitingPieceBytesMax : waitingBytesMax);
    this.#wake();
    return !this.#isHeldBack;
  }

  sendWith(sizeBytes: number, encode: EncodeMessage): boolean {
    const message = new Uint8Array(sizeBytes);
    encode(message, 0);
    return this.send(message);
  }

  sendFramed(frames: Uint8Array): boolean {
    // Copy the frames: they are shared by all watchers and may be overwritten once every stream has received them.
    const own = frames.slice();
    const view = new DataView(own.buffer);
    for (let at = 0; at < own.length; ) {
      const end = at + framePrefixBytes + view.getUint32(at + 1);
      this.send(own.subarray(at + framePrefixBytes, end));
      at = end;
    }

    return !this.#isHeldBack;
  }

  onWritable(run: () => void): void {
    this.#onWritable = run;
  }

  limitUnread(): void {}

  limitStalls(): void {}

  end(status: GrpcStatus = { code: 0, message: "" }): void {
    if (this.#status !== undefined) return;
    this.#status = status;
    this.#onEnd(status.code);
    this.#caller.signal.removeEventListener("abort", this.#abort);
    this.#wake();
    this.#wakeWriter();
  }

  pauseReading(): void {
    this.#isPaused = true;
  }

  resumeReading(): void {
    this.#isPaused = false;
    this.#deliver();
  }

  #wake(): void {
    const reader = this.#reader;
    this.#reader = undefined;
    reader?.();
  }

  #wakeWriter(): void {
    const isBusy = this.#requests.length > 0 || this.#isHeldBack;
    if (isBusy && this.#status === undefined) return;

    this.#writer?.();
    this.#writer = undefined;
  }

  #release(): void {
    if (this.#waitingBytes > waitingBytesMax / 2) return;

    const wasHeldBack = this.#isHeldBack;
    this.#isHeldBack = false;
    this.#wakeWriter();
    if (wasHeldBack) this.#onWritable?.();
  }

  #deliver(): void {
    while (!this.#isPaused && this.#requests.length > 0) {
      const listener = this.#requests[0] === undefined ? this.#onHalfClose : this.#onMessage;
      if (listener === undefined) return;
      const message = this.#requests.shift();
      if (message === undefined) this.#onHalfClose?.();
      else this.#onMessage?.(message);
    }
    this.#wakeWriter();
  }
}
