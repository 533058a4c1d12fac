/** The main thread's proxy for a unary call that an I/O thread serves. Handlers use it in place of the real call. */
import {
  type EncodeMessage,
  GrpcCode,
  type GrpcStatus,
  type Metadata,
  type ReplyPieces,
  type UnaryCall,
} from "@etcd-ts/wire";
import { assert } from "../../../lib/assert.ts";
import type { LocatedRecord, MaybeThreaded, RemoteKvs } from "../../../ports/index.ts";
import { keptRequest } from "../channel/payloads.ts";
import { kvsFailed, type ToMain } from "../protocol.ts";
import { type CallHead, RemoteCall, type RequestOwner, sentStatusOf } from "./remote-request.ts";

/**
 * Size in bytes of the send window for a response that is sent with `replyInPieces`. Such a response may buffer as much
 * as one that is sent whole.
 */
const piecesWindowBytes = 1024 * 1024;

/**
 * The main thread's proxy for a unary call whose connection is on an I/O thread. That thread can also collect the
 * key-values of the response.
 */
export class RemoteUnaryCall extends RemoteCall implements UnaryCall, MaybeThreaded, RemoteKvs {
  readonly message: Uint8Array;
  observedAs: string | undefined = undefined;
  #isInPieces = false;
  /** The number of bytes that remain to be sent after `replyInPieces`. */
  #missingBytes = 0;
  /** The size of the key-values that the thread has collected. */
  #kvsBytes = 0;
  #onAppended: ((sizeBytes: number | undefined) => void) | undefined;

  constructor(owner: RequestOwner, { head, payload }: { head: CallHead; payload: Uint8Array }) {
    super(owner, head);
    this.message = keptRequest(payload);
  }

  reply(message: Uint8Array, trailers?: Metadata): void {
    if (this.isOver || this.#isInPieces) return;

    const { id } = this;
    if (trailers !== undefined) this.post({ scope: "unary", kind: "trailers", id, entries: [...trailers.entries()] });
    this.post({ scope: "unary", kind: "reply", id, payload: message });
    this.#complete(message.length);
  }

  replyWith(sizeBytes: number, encode: EncodeMessage): void {
    if (this.isOver || this.#isInPieces) return;

    this.postEncoded({ sizeBytes, encode }, (payload) => ({ scope: "unary", kind: "reply", id: this.id, payload }));
    this.#complete(sizeBytes);
  }

  replyInPieces(sizeBytes: number): ReplyPieces {
    if (this.isOver || this.#isInPieces) return { write: () => false, onWritable() {}, abort() {} };

    this.#isInPieces = true;
    this.answerBytes = sizeBytes;
    this.#missingBytes = sizeBytes;
    this.post({ scope: "unary", kind: "beginPieces", id: this.id, sizeBytes });
    // An empty response is already complete.
    this.#countPiece(0);

    return {
      write: (bytes) => this.#writePiece(bytes),
      onWritable: (run) => this.onWritable(run),
      abort: () => this.#abort(),
    };
  }

  fail(status: GrpcStatus): void {
    if (this.isOver) return;
    // An error status cannot follow a partly sent message, so abort the call.
    if (this.#isInPieces) return this.#abort();

    this.post({ scope: "unary", kind: "fail", id: this.id, status: sentStatusOf(status) });
    this.close(status.code);
  }

  get remoteKvs(): RemoteKvs {
    return this;
  }

  append(records: readonly LocatedRecord[], storeFile: string, done: (sizeBytes: number | undefined) => void): void {
    const { id } = this;
    this.#onAppended = done;

    this.post({ scope: "kvs", kind: "begin", id, storeFile });
    for (const record of records) {
      if (record instanceof Uint8Array) this.post({ scope: "kvs", kind: "record", id, payload: record });
      else this.post({ scope: "kvs", kind: "key", id, payload: record.storedAt });
    }
    this.post({ scope: "kvs", kind: "end", id });
  }

  /** Handles the thread's response to `append`. */
  onKvsSize({ sizeBytes }: ToMain<"kvs">): void {
    assert(this.#onAppended !== undefined, "a thread reported key-values that were not requested");

    this.#kvsBytes = sizeBytes;
    this.#onAppended(sizeBytes === kvsFailed ? undefined : sizeBytes);
  }

  /** Sends the collected key-values as the next piece of the response. */
  send(): void {
    if (this.isOver || this.#kvsBytes === 0) return;

    this.post({ scope: "unary", kind: "sendKvs", id: this.id });
    this.#countPiece(this.#kvsBytes);
  }

  #writePiece(payload: Uint8Array): boolean {
    if (this.isOver) return false;

    this.postLent({ scope: "unary", kind: "piece", id: this.id, payload });
    const isComplete = this.#countPiece(payload.length);
    return isComplete || this.spend(payload.length, piecesWindowBytes);
  }

  /** Counts the bytes of one sent piece, and returns whether the response is now complete. */
  #countPiece(sizeBytes: number): boolean {
    assert(sizeBytes <= this.#missingBytes, "a reply is longer than announced");

    this.#missingBytes -= sizeBytes;
    if (this.#missingBytes === 0) this.#complete(this.answerBytes);
    return this.isOver;
  }

  #abort(): void {
    if (this.isOver) return;

    this.post({ scope: "unary", kind: "abort", id: this.id });
    this.close(GrpcCode.internal);
  }

  #complete(sizeBytes: number): void {
    this.answerBytes = sizeBytes;
    this.owner.observer.onMessageSent(this.path);
    this.close(GrpcCode.ok);
  }
}
