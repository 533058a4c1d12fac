/**
 * The public form of a streaming call: requests are written with `send`, and responses are read with `for await`. A
 * slow reader applies backpressure to the member, so that only a few responses are buffered.
 */
import { grpcCodes } from "@etcd-ts/proto";
import { EtcdError, throwAtCaller } from "./etcd-error.ts";
import type { StreamCall, StreamListener } from "./stream-call.ts";

const waitingCountMax = 16;

/** A bidirectional gRPC stream. Breaking out of the loop over its responses cancels the call. */
export class MessageStream<Request, Response> implements AsyncIterableIterator<Response> {
  readonly #call: StreamCall<Request, Response>;
  #waiting: Response[] = [];
  #reader:
    | { resolve: (result: IteratorResult<Response, undefined>) => void; reject: (error: unknown) => void }
    | undefined;
  #end: { readonly error: EtcdError | undefined } | undefined;
  #room: (() => void)[] = [];

  constructor(open: (listener: StreamListener<Response>) => StreamCall<Request, Response>) {
    this.#call = open({
      onMessage: (response) => this.#receive(response),
      onEnd: (error) => this.#finish(error),
      onWritable: () => this.#makeRoom(),
    });
  }

  /** Sends a request. Resolves when the send buffer has room; awaiting it is needed only when sending many requests. */
  send(request: Partial<Request>): Promise<void> {
    if (this.#call.send(request) || this.#end !== undefined) return Promise.resolve();
    return new Promise((resolve) => this.#room.push(resolve));
  }

  /** Half-closes the stream: no more requests are sent, but responses still arrive. */
  finish(): void {
    this.#call.finish();
  }

  /** Cancels the call and discards buffered responses. The loop over the responses ends without an error. */
  cancel(): void {
    this.#end ??= { error: undefined };
    this.#waiting = [];
    this.#call.cancel(new EtcdError({ grpc: grpcCodes.canceled, text: "context canceled" }));
    this.#reader?.resolve({ done: true, value: undefined });
    this.#reader = undefined;
  }

  /** Fails the call with `unavailable` because its member makes no progress. Later calls prefer another member. */
  leave(): void {
    this.#call.leave(new EtcdError({ grpc: grpcCodes.unavailable, text: "the member does not respond" }));
  }

  /** Resolves to the next response, or rejects with the EtcdError that ended the call. */
  next(): Promise<IteratorResult<Response, undefined>> {
    const value = this.#waiting.shift();
    if (value !== undefined) {
      if (this.#waiting.length < waitingCountMax) this.#call.resume();
      return Promise.resolve({ done: false, value });
    }

    if (this.#end?.error !== undefined) return Promise.reject(this.#end.error).catch(throwAtCaller);
    if (this.#end !== undefined) return Promise.resolve({ done: true, value: undefined });

    return new Promise<IteratorResult<Response, undefined>>((resolve, reject) => {
      this.#reader = { resolve, reject };
    }).catch(throwAtCaller);
  }

  /** Cancels the call. `for await` calls this when the loop exits early. */
  return(): Promise<IteratorResult<Response, undefined>> {
    this.cancel();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #receive(value: Response): void {
    const reader = this.#reader;
    this.#reader = undefined;
    if (reader !== undefined) return reader.resolve({ done: false, value });
    this.#waiting.push(value);
    if (this.#waiting.length >= waitingCountMax) this.#call.pause();
  }

  #finish(error: EtcdError | undefined): void {
    this.#end ??= { error };
    this.#makeRoom();
    if (error === undefined) this.#reader?.resolve({ done: true, value: undefined });
    else this.#reader?.reject(error);
    this.#reader = undefined;
  }

  #makeRoom(): void {
    for (const resolve of this.#room.splice(0)) resolve();
  }
}
