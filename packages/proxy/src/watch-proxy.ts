/** The Watch service of the proxy, which coalesces the watches of many clients into few upstream watches. */
import { type EtcdError, isStaleToken } from "@etcd-ts/client";
import {
  type Event,
  formatStatus,
  type GrpcCode,
  grpcCodes,
  type ResponseHeader,
  services,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from "@etcd-ts/proto";
import { retainable, type StreamCall } from "@etcd-ts/wire";
import { Broadcasts, type Listener, type SharingCounts } from "./broadcast.ts";
import { type ForwardParts, statusOf } from "./forward.ts";
import type { Identity } from "./identities.ts";
import type { Namespace } from "./namespace.ts";

/** The watch ID of responses that apply to no specific watch. */
const noWatch = -1;

/** Serves the watches of all clients. */
export class WatchProxy {
  readonly #parts: ForwardParts & { readonly namespace: Namespace; readonly counts: SharingCounts };
  readonly #broadcasts = new WeakMap<Identity, Broadcasts>();

  constructor(parts: ForwardParts & { readonly namespace: Namespace; readonly counts: SharingCounts }) {
    this.#parts = parts;
    parts.server.stream(services.Watch.Watch.path, (call) => this.#serve(call));
  }

  #serve(call: StreamCall): void {
    const { identities, counts, namespace } = this.#parts;
    const speaker = identities.of(call.metadata);
    let broadcasts = this.#broadcasts.get(speaker);
    if (broadcasts === undefined) {
      broadcasts = new Broadcasts(speaker.client.watches, counts);
      this.#broadcasts.set(speaker, broadcasts);
    }
    const stream = new ProxiedStream(call, { speaker, broadcasts, namespace });
    call.limitStalls();
    call.onMessage((message) => stream.receive(message));
    // As on a member, a half-close does not end the watches.
    call.onCancel(() => stream.close());
  }
}

/** One watch stream of a client, with the watches that were created on it. */
class ProxiedStream {
  readonly #call: StreamCall;
  readonly #parts: { readonly speaker: Identity; readonly broadcasts: Broadcasts; readonly namespace: Namespace };
  readonly #listeners = new Map<number, Listener>();
  readonly #needsLeader: boolean;
  #nextId = 0;
  #isClosed = false;
  /**
   * The tail of the queue of pending create requests. They run one at a time, because clients match the responses to their watches
   * by order.
   */
  #creating: Promise<void> = Promise.resolve();

  constructor(call: StreamCall, parts: { speaker: Identity; broadcasts: Broadcasts; namespace: Namespace }) {
    this.#call = call;
    this.#parts = parts;
    this.#needsLeader = call.metadata.get("hasleader") === "true";
  }

  receive(message: Uint8Array): void {
    let request: WatchRequest;
    try {
      // The keys are views of the message, and are retained for the lifetime of the watch.
      request = WatchRequest.decode(retainable(message));
    } catch (error) {
      this.close();
      return this.#call.end(statusOf(error));
    }
    const { createRequest, cancelRequest } = request;
    if (createRequest !== undefined) this.#creating = this.#creating.then(() => this.#create(createRequest));
    if (cancelRequest !== undefined) void this.#creating.then(() => this.#cancel(cancelRequest.watchId));
  }

  close(): void {
    this.#isClosed = true;
    for (const listener of this.#listeners.values()) this.#parts.broadcasts.remove(listener);
    this.#listeners.clear();
  }

  /** Creates a client's watch. It first reads the range, to check the client's permission and to learn the current revision. */
  async #create(wanted: WatchCreateRequest): Promise<void> {
    if (this.#isClosed) return;
    const { speaker, namespace, broadcasts } = this.#parts;
    const { key, rangeEnd, startRevision } = wanted;
    try {
      // In a watch, an empty key means the smallest possible key.
      const interval = namespace.rangeOf({ key: key.length === 0 ? Uint8Array.of(0) : key, rangeEnd });
      const { header } = await speaker.client.call(services.KV.Range, { ...interval, countOnly: true, limit: 1 });
      if (this.#isClosed) return;
      const watchId = wanted.watchId > 0 && !this.#listeners.has(wanted.watchId) ? wanted.watchId : this.#freeId();
      const nextRevision = startRevision > 0 ? startRevision : (header?.revision ?? 0) + 1;
      const request = { ...wanted, ...interval };
      const listener = this.#listener({ request, watchId, nextRevision, header: header!, namespace });
      this.#listeners.set(watchId, listener);
      this.#send({ header, watchId, created: true });
      broadcasts.add(listener);
    } catch (error) {
      const { code, message } = statusOf(error);
      if (code === grpcCodes.unavailable) return this.#requestReconnect(message);
      const cancelReason = formatStatus({ grpc: code as GrpcCode, text: message });
      this.#send({ header: emptyHeader, watchId: noWatch, created: true, canceled: true, cancelReason });
    }
  }

  #listener(about: {
    request: WatchCreateRequest;
    watchId: number;
    nextRevision: number;
    header: ResponseHeader;
    namespace: Namespace;
  }): Listener {
    const { request, watchId, nextRevision, namespace } = about;
    const headerOf = (revision: number): ResponseHeader => ({ ...about.header, revision });
    return {
      request,
      nextRevision,
      tell: (events, revision) =>
        this.#send({ header: headerOf(revision), watchId, events: ownEvents(events, namespace) }),
      progress: (revision) => {
        if (request.progressNotify) this.#send({ header: headerOf(revision), watchId });
      },
      end: (error: EtcdError) => {
        if (isStaleToken(error)) return this.#requestReconnect(`the proxy cannot resume the watch: ${error.message}`);
        this.#drop(watchId);
        const { grpc, message, compactRevision = 0 } = error;
        const cancelReason = compactRevision > 0 ? message : formatStatus({ grpc: grpc as GrpcCode, text: message });
        this.#send({ header: about.header, watchId, canceled: true, compactRevision, cancelReason });
      },
      interrupted: (error) => {
        if (!this.#needsLeader || error?.code !== "noLeader" || this.#isClosed) return;
        this.close();
        this.#call.end(statusOf(error));
      },
    };
  }

  /**
   * Ends the stream with the status Unavailable. Clients treat a cancelled watch as final, but they resume their watches after
   * this error. They also log in again when they resume, which the proxy cannot do for them.
   */
  #requestReconnect(reason: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#call.end({ code: grpcCodes.unavailable, message: reason });
  }

  #cancel(watchId: number): void {
    const listener = this.#drop(watchId);
    if (listener === undefined) return;
    this.#send({ header: { ...emptyHeader, revision: listener.nextRevision - 1 }, watchId, canceled: true });
  }

  /** Removes a watch from the stream and from its broadcast, and returns it if it existed. */
  #drop(watchId: number): Listener | undefined {
    const listener = this.#listeners.get(watchId);
    this.#listeners.delete(watchId);
    if (listener !== undefined) this.#parts.broadcasts.remove(listener);
    return listener;
  }

  #freeId(): number {
    while (this.#listeners.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #send(response: Partial<WatchResponse>): void {
    if (!this.#isClosed) this.#call.send(WatchResponse.encode(WatchResponse.create(response)));
  }
}

const emptyHeader: ResponseHeader = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

function ownEvents(events: readonly Event[], namespace: Namespace): Event[] {
  if (namespace.isRoot) return [...events];
  return events.map((event) => ({
    ...event,
    kv: event.kv && namespace.ownPairOf(event.kv),
    prevKv: event.prevKv && namespace.ownPairOf(event.prevKv),
  }));
}
