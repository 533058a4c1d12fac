/**
 * Base classes for the main thread's proxies of the gRPC calls and HTTP requests that an I/O thread serves. Their
 * methods send records, which `thread-side/forwarded-calls.ts` applies to the real call.
 */
import type { EncodeMessage, GrpcStatus, HandledCall, Metadata, PeerInfo, WireObserver } from "@etcd-ts/wire";
import { assert } from "../../../lib/assert.ts";
import { SendWindow } from "../channel/send-window.ts";
import type { MainChannel, SentStatus, ToMain, ToThread } from "../protocol.ts";

/** Default send window of a request: the maximum bytes that a handler may send before the I/O thread confirms them. */
const streamWindowBytes = 128 * 1024;
/**
 * Total size of the send windows of all requests on one I/O thread, and each request's minimum share. The total bounds
 * what is buffered for clients that do not read.
 */
const sharedWindow = { bytes: 4 * 1024 * 1024, bytesEachMin: 16 * 1024 } as const;
/** A reusable buffer in which a message is encoded before it is copied into the ring. */
const scratch = new Uint8Array(1024 * 1024);

/** The state that the requests of one I/O thread share. */
export interface RequestOwner {
  readonly channel: MainChannel;
  readonly observer: WireObserver;
  /** The requests that have not ended, by ID. */
  readonly requests: Map<number, RemoteRequest>;
}

/**
 * Base class for the main thread's proxies of gRPC calls and HTTP requests. It implements cancellation and
 * backpressure. Once the request has ended, `post` and `postLent` send nothing.
 */
export abstract class RemoteRequest {
  readonly peer: PeerInfo;
  cancelled = false;
  protected readonly owner: RequestOwner;
  protected readonly id: number;
  protected isOver = false;
  #onCancel: (() => void) | undefined;
  #onWritable: (() => void) | undefined;
  /**
   * The request's send window. It is created on first use, because most calls send a single response and need no
   * window.
   */
  #window: SendWindow<ToThread> | undefined;
  #needsDrain = false;

  constructor(owner: RequestOwner, { id, peer }: { id: number; peer: PeerInfo }) {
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

  onRecord(record: ToMain<"request">): void {
    switch (record.kind) {
      case "cancel":
        return this.cancel(record.code);
      case "confirmed":
        return this.#onConfirmed();
    }
  }

  /** Ends the request without a response, and notifies its handler. */
  cancel(code: number): void {
    this.cancelled = true;
    this.close(code);
    this.#onCancel?.();
  }

  protected close(_code: number): void {
    this.isOver = true;
    this.owner.requests.delete(this.id);
  }

  protected post(record: ToThread): void {
    if (!this.isOver) this.owner.channel.send(record);
  }

  /** Sends a record whose payload the caller will reuse. */
  protected postLent(record: ToThread): void {
    if (!this.isOver) this.owner.channel.sendLent(record);
  }

  /** Counts bytes that were sent, and returns whether the handler may send more. */
  protected spend(sizeBytes: number, windowBytesMax = streamWindowBytes): boolean {
    const { channel, requests } = this.owner;
    this.#window ??= new SendWindow<ToThread>(channel, {
      confirm: { scope: "request", kind: "confirm", id: this.id },
      sizeBytes: windowBytesMax,
    });

    const shareBytes = Math.max(sharedWindow.bytes / requests.size, sharedWindow.bytesEachMin);
    const hasRoom = this.#window.spend(sizeBytes, Math.min(shareBytes, windowBytesMax));
    this.#needsDrain ||= !hasRoom;
    return hasRoom;
  }

  protected wakeWriter(): void {
    this.#onWritable?.();
  }

  #onConfirmed(): void {
    assert(this.#window !== undefined, "a thread confirmed a request that has sent nothing");
    if (!this.#window.onConfirmed() || !this.#needsDrain) return;

    this.#needsDrain = false;
    this.wakeWriter();
  }
}

/** The request fields of a call. */
export interface CallHead {
  readonly id: number;
  readonly path: string;
  readonly metadata: Metadata;
  readonly peer: PeerInfo;
  readonly startedMs: number;
  readonly deadlineMs: number | undefined;
}

/** The common part of unary and streaming calls. It reports the end of each call to the observer, exactly once. */
export abstract class RemoteCall extends RemoteRequest implements HandledCall {
  readonly path: string;
  readonly metadata: Metadata;
  readonly startedMs: number;
  readonly deadlineMs: number | undefined;
  abstract readonly message: Uint8Array | undefined;
  answerBytes = 0;

  constructor(owner: RequestOwner, head: CallHead) {
    super(owner, head);
    this.path = head.path;
    this.metadata = head.metadata;
    this.startedMs = head.startedMs;
    this.deadlineMs = head.deadlineMs;
  }

  protected override close(code: number): void {
    super.close(code);
    this.owner.observer.onCallHandled(this.path, code, this);
  }

  /** Encodes a message, and sends it as the payload of the record that `recordOf` returns. */
  protected postEncoded(
    { sizeBytes, encode }: { sizeBytes: number; encode: EncodeMessage },
    recordOf: (payload: Uint8Array) => ToThread,
  ): void {
    const fitsScratch = sizeBytes <= scratch.length;
    const payload = fitsScratch ? scratch.subarray(0, sizeBytes) : new Uint8Array(sizeBytes);
    encode(payload, 0);

    if (fitsScratch) this.postLent(recordOf(payload));
    else this.post(recordOf(payload));
  }
}

/** Converts a gRPC status to the JSON form in which it is sent to an I/O thread. */
export function sentStatusOf({ code, message, metadata, isUnprocessed }: GrpcStatus): SentStatus {
  return { code, message, metadata: metadata && [...metadata.entries()], isUnprocessed };
}
