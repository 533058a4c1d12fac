/**
 * A wrapper that lets the server end a streaming call, for example on loss of the leader or on shutdown. The handler
 * uses it like the call itself, and the owner is notified once when it ends.
 */
import type { EncodeMessage, GrpcStatus, Metadata, StreamCall } from "@etcd-ts/wire";
import type { ListItem } from "../../lib/placed-list.ts";

/** A `StreamCall` that delegates to another and can be ended by its owner. */
export class EndableStream implements StreamCall, ListItem {
  listPlace = -1;
  readonly #call: StreamCall;
  #onOver: (() => void) | undefined;
  #onCancel: (() => void) | undefined;

  /** `onOver` is called once, when the handler, the client or `lose` ends the call. */
  constructor(call: StreamCall, onOver: () => void) {
    this.#call = call;
    this.#onOver = onOver;
    call.onCancel(() => this.#cancel());
  }

  /** Ends the call with a status, and notifies the handler as if the client had cancelled. */
  lose(status: GrpcStatus): void {
    this.#call.end(status);
    this.#cancel();
  }

  get path(): string {
    return this.#call.path;
  }

  get metadata(): Metadata {
    return this.#call.metadata;
  }

  get peer(): StreamCall["peer"] {
    return this.#call.peer;
  }

  get deadlineMs(): number | undefined {
    return this.#call.deadlineMs;
  }

  get cancelled(): boolean {
    return this.#call.cancelled;
  }

  onCancel(run: () => void): void {
    this.#onCancel = run;
  }

  end(status?: GrpcStatus): void {
    this.#call.end(status);
    this.#onCancel = undefined;
    this.#over();
  }

  onMessage(run: (message: Uint8Array) => void): void {
    this.#call.onMessage(run);
  }

  onHalfClose(run: () => void): void {
    this.#call.onHalfClose(run);
  }

  sendHeaders(metadata?: Metadata): void {
    this.#call.sendHeaders(metadata);
  }

  send(message: Uint8Array): boolean {
    return this.#call.send(message);
  }

  sendWith(sizeBytes: number, encode: EncodeMessage): boolean {
    return this.#call.sendWith(sizeBytes, encode);
  }

  sendFramed(frames: Uint8Array, count: number): boolean {
    return this.#call.sendFramed(frames, count);
  }

  beginMessage(sizeBytes: number): void {
    this.#call.beginMessage(sizeBytes);
  }

  sendPiece(bytes: Uint8Array): boolean {
    return this.#call.sendPiece(bytes);
  }

  onWritable(run: () => void): void {
    this.#call.onWritable(run);
  }

  limitUnread(): void {
    this.#call.limitUnread();
  }

  limitStalls(): void {
    this.#call.limitStalls();
  }

  pauseReading(): void {
    this.#call.pauseReading();
  }

  resumeReading(): void {
    this.#call.resumeReading();
  }

  #cancel(): void {
    const run = this.#onCancel;
    this.#onCancel = undefined;
    this.#over();
    run?.();
  }

  #over(): void {
    const run = this.#onOver;
    this.#onOver = undefined;
    run?.();
  }
}
