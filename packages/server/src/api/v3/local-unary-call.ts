/** An in-process unary call. The handler's response is delivered whole, unless the caller sets `receivePieces`. */
import type { EncodeMessage, GrpcStatus, Metadata, PeerInfo, ReplyPieces, UnaryCall } from "@etcd-ts/wire";
import { assert } from "../../lib/assert.ts";
import type { Caller } from "./caller.ts";

/** A callback that is called once, with the encoded response or with the status of the failure. */
export type LocalOutcome = (outcome: Uint8Array | GrpcStatus) => void;

/** The `UnaryCall` that a handler receives for an in-process request. */
export class LocalUnaryCall implements UnaryCall {
  readonly path: string;
  readonly message: Uint8Array;
  readonly deadlineMs = undefined;
  observedAs: string | undefined = undefined;
  /** The size of a response that is sent in pieces. If the caller receives those, the outcome is an empty array. */
  streamedBytes: number | undefined = undefined;
  readonly #caller: Caller;
  #done: LocalOutcome | undefined;
  #onCancel: (() => void) | undefined;
  readonly #abort = () => this.#cancel();

  constructor({ path, message, caller }: { path: string; message: Uint8Array; caller: Caller }, done: LocalOutcome) {
    this.path = path;
    this.message = message;
    this.#caller = caller;
    this.#done = done;
    caller.signal.addEventListener("abort", this.#abort, { once: true });
    if (caller.signal.aborted) this.#finish(canceled);
  }

  get metadata(): Metadata {
    return this.#caller.metadata;
  }

  get peer(): PeerInfo {
    return this.#caller.peer;
  }

  get cancelled(): boolean {
    return this.#caller.signal.aborted;
  }

  onCancel(run: () => void): void {
    this.#onCancel = run;
  }

  reply(message: Uint8Array): void {
    this.#finish(message);
  }

  replyWith(sizeBytes: number, encode: EncodeMessage): void {
    if (this.#done === undefined) return;
    const message = new Uint8Array(sizeBytes);
    encode(message, 0);
    this.#finish(message);
  }

  replyInPieces(sizeBytes: number): ReplyPieces {
    this.streamedBytes = sizeBytes;
    const receiver = this.#done === undefined ? undefined : this.#caller.receivePieces?.(sizeBytes);
    const message = new Uint8Array(this.#done === undefined || receiver !== undefined ? 0 : sizeBytes);
    let written = 0;
    return {
      write: (bytes) => {
        if (this.#done === undefined) return true;
        assert(written + bytes.length <= sizeBytes, "more was written than announced");
        if (receiver === undefined) message.set(bytes, written);
        const hasRoom = receiver?.write(bytes) ?? true;
        written += bytes.length;
        if (written === sizeBytes) this.#finish(message);
        return hasRoom || written === sizeBytes;
      },
      onWritable: (run) => receiver?.onWritable(run),
      abort: () => this.#finish({ code: 13, message: "the response could not be completed" }),
    };
  }

  fail(status: GrpcStatus): void {
    this.#finish(status);
  }

  #cancel(): void {
    if (this.#done === undefined) return;
    this.#finish(canceled);
    this.#onCancel?.();
  }

  #finish(outcome: Uint8Array | GrpcStatus): void {
    const done = this.#done;
    this.#done = undefined;
    this.#caller.signal.removeEventListener("abort", this.#abort);
    done?.(outcome);
  }
}

const canceled: GrpcStatus = { code: 1, message: "context canceled" };
