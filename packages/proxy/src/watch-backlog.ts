/**
 * The responses of one watch stream that wait for a slow client, and the rule for pausing its watches.
 *
 * Pausing is a last resort. A paused watch catches up on a new upstream watch, which fails if its revision has been
 * compacted or its token has expired in the meantime.
 */
import { grpcCodes, WatchResponse } from "@etcd-ts/proto";
import { type GrpcStatus, retainable, type StreamCall } from "@etcd-ts/wire";
import type { EventChunk, SharedEvents } from "./shared-events.ts";

const mebibyte = 1024 * 1024;
/** The backlog that every stream may have. */
const guaranteedBytes = 4 * mebibyte;
/** The backlog at which every stream pauses. It also limits the events of all streams that can log in again. */
const pauseBytes = 64 * mebibyte;
/** The backlog at which a stream ends. It leaves room for the events that each watch sends before it pauses. */
const backlogBytesMax = 2 * pauseBytes;
/** The size up to which consecutive responses to one watch are merged, to save their overhead. */
const mergedBytesMax = 32 * 1024;

/** The kind of token that a client has: none, one that it replaces after it has expired, or one that it cannot. */
export type Credential = "none" | "renewable" | "fixed";

/** The part of a streaming call through which a backlog sends. */
export type BacklogCall = Pick<StreamCall, "send" | "sendWith" | "end">;

/** A queued response: its encoded fields other than events, and its events. */
interface Queued {
  head: Uint8Array;
  readonly chunks: EventChunk[];
  sizeBytes: number;
  next: Queued | undefined;
}

/** Sends the responses of a stream in order, and queues them while its call has no room. */
export class WatchBacklog {
  readonly #call: BacklogCall;
  readonly #shared: SharedEvents;
  readonly #credential: Credential;
  #first: Queued | undefined;
  #last: Queued | undefined;
  /** The watch whose next events may be merged into the last queued response. */
  #mergingId: number | undefined;
  #sizeBytes = 0;
  #isBlocked = false;
  /** The status that ends the call after the queued responses. */
  #status: GrpcStatus | undefined;

  constructor(call: BacklogCall, { shared, credential }: { shared: SharedEvents; credential: Credential }) {
    this.#call = call;
    this.#shared = shared;
    this.#credential = credential;
  }

  /** Whether the stream's watches must pause until `flush` returns true. */
  get isFull(): boolean {
    if (this.#sizeBytes <= guaranteedBytes) return false;
    if (this.#sizeBytes > pauseBytes || this.#credential === "none") return true;
    return this.#credential === "renewable" && this.#shared.sizeBytes > pauseBytes;
  }

  /** Sends or queues a response. Returns false if it has ended the call instead, because too much is queued. */
  send(response: WatchResponse): boolean {
    if (this.#sizeBytes > backlogBytesMax) {
      this.discard();
      this.#call.end({ code: grpcCodes.resourceExhausted, message: "grpc: too many messages wait for the peer" });
      return false;
    }

    if (this.#isBlocked) this.#enqueue(response);
    else this.#isBlocked = !this.#call.send(WatchResponse.encode(response));
    return true;
  }

  /** Sends queued responses; call it when the call has room again. Returns whether there is still room. */
  flush(): boolean {
    this.#isBlocked = false;
    while (this.#first !== undefined && !this.#isBlocked) {
      const queued = this.#first;
      this.#isBlocked = !this.#call.sendWith(queued.sizeBytes, (buffer, offset) => write(queued, buffer, offset));
      // A call that fails while it sends has discarded the queue.
      if (this.#first === queued) this.#shift(queued);
    }
    this.#shared.collectIfDue();

    if (this.#first === undefined && this.#status !== undefined) this.#call.end(this.#status);
    return !this.#isBlocked;
  }

  /** Ends the call after the queued responses. */
  end(status: GrpcStatus): void {
    this.#status = status;
    if (this.#first === undefined) this.#call.end(status);
  }

  /** Drops the queued responses, and releases their events. */
  discard(): void {
    while (this.#first !== undefined) this.#shift(this.#first);
  }

  #enqueue(response: WatchResponse): void {
    const { events, watchId, fragment } = response;
    const head = retainable(WatchResponse.encode({ ...response, events: [] }));
    const chunks = this.#shared.hold(events);
    const sizeBytes = chunks.reduce((sum, { bytes }) => sum + bytes.length, head.length);

    const last = this.#last;
    const isMergeable = events.length > 0 && !fragment;
    const follows = isMergeable && this.#mergingId === watchId;
    this.#mergingId = isMergeable ? watchId : undefined;

    if (follows && last !== undefined && last.sizeBytes + sizeBytes <= mergedBytesMax) {
      const addedBytes = sizeBytes - last.head.length;
      last.head = head;
      last.chunks.push(...chunks);
      last.sizeBytes += addedBytes;
      this.#sizeBytes += addedBytes;
      return;
    }

    this.#last = { head, chunks, sizeBytes, next: undefined };
    if (last === undefined) this.#first = this.#last;
    else last.next = this.#last;
    this.#sizeBytes += sizeBytes;
  }

  #shift(first: Queued): void {
    this.#first = first.next;
    if (this.#first === undefined) this.#last = undefined;

    this.#sizeBytes -= first.sizeBytes;
    for (const chunk of first.chunks) this.#shared.release(chunk);
  }
}

function write({ head, chunks }: Queued, buffer: Uint8Array, offset: number): void {
  buffer.set(head, offset);

  let at = offset + head.length;
  for (const { bytes } of chunks) {
    buffer.set(bytes, at);
    at += bytes.length;
  }
}
