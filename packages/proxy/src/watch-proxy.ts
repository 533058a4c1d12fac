/** The Watch service of the proxy, which coalesces the watches of many clients into few upstream watches. */
import { type EtcdClient, type EtcdError, isStaleToken } from "@etcd-ts/client";
import {
  type Event,
  formatStatus,
  type GrpcCode,
  grpcCodes,
  isGoClient,
  type ResponseHeader,
  services,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  watchEndingOf,
  wireErrors,
} from "@etcd-ts/proto";
import { keyString } from "@etcd-ts/server";
import { type GrpcStatus, retainable, type StreamCall } from "@etcd-ts/wire";
import { Broadcasts, type Listener, type SharingCounts } from "./broadcast.ts";
import { type ForwardParts, statusOf, translateUnary } from "./forward.ts";
import { fragmentsOf } from "./fragments.ts";
import type { Identity } from "./identities.ts";
import type { Namespace } from "./namespace.ts";
import { ProgressRounds, type ProgressWaiter } from "./progress-rounds.ts";
import type { SharedEvents } from "./shared-events.ts";
import { type Credential, WatchBacklog } from "./watch-backlog.ts";

/** The watch ID of responses that apply to no specific watch. */
const noWatch = -1;
/** How long the proxy looks for a member with a leader, before it ends the streams that require one. */
const leaderSearchMs = 2_000;
/** How long each of the two upstream requests may take that prepare a stream for its resumption. */
const resumptionStepMs = 1_000;

/** Dependencies of the proxy's Watch service. */
export interface WatchProxyParts extends ForwardParts {
  readonly namespace: Namespace;
  readonly counts: SharingCounts;
  readonly shared: SharedEvents;
}

/** The upstream watches and progress requests that the clients with one token share. */
interface Upstream {
  readonly client: EtcdClient;
  readonly broadcasts: Broadcasts;
  readonly progress: ProgressRounds;
}

/** A client's watch, as its stream tracks it. */
interface ClientWatch extends Listener {
  /** The revision from which the client would watch again; 0 if Go's client would resume one revision too early. */
  resumeRevision: number;
}

/** Serves the watches of all clients. */
export class WatchProxy {
  readonly #parts: WatchProxyParts;
  readonly #upstreams = new WeakMap<Identity, Upstream>();

  constructor(parts: WatchProxyParts) {
    this.#parts = parts;
    parts.server.stream(services.Watch.Watch.path, (call) => this.#serve(call));

    const { namespace } = parts;
    translateUnary(parts, {
      method: services.Inspect.Watched,
      inward: ({ ranges, others }) => ({
        ranges: ranges.filter(({ key }) => namespace.contains(key)).map((range) => namespace.ownRangeOf(range)),
        others,
      }),
    });
  }

  #serve(call: StreamCall): void {
    const { identities, shared } = this.#parts;
    const identity = identities.of(call.metadata);
    const backlog = new WatchBacklog(call, { shared, credential: credentialOf(identity, call) });
    const stream = new ProxiedStream(call, backlog, { ...this.#parts, ...this.#upstreamOf(identity) });

    call.limitStalls();
    call.onMessage((message) => stream.receive(message));
    call.onWritable(() => {
      if (backlog.flush()) stream.resume();
    });
    // As on a member, a half-close does not end the watches.
    call.onCancel(() => {
      stream.close();
      backlog.discard();
    });
  }

  #upstreamOf(identity: Identity): Upstream {
    const { counts, clock } = this.#parts;
    const { client } = identity;

    const upstream = this.#upstreams.get(identity) ?? {
      client,
      broadcasts: new Broadcasts(client.watches, counts),
      progress: new ProgressRounds(client.watches, clock),
    };
    this.#upstreams.set(identity, upstream);
    return upstream;
  }
}

/** One watch stream of a client, with the watches that were created on it. */
class ProxiedStream implements ProgressWaiter {
  readonly #call: StreamCall;
  readonly #backlog: WatchBacklog;
  readonly #parts: WatchProxyParts & Upstream;
  readonly #listeners = new Map<number, ClientWatch>();
  /** The watches that have left their broadcasts until the client has read its backlog. */
  readonly #paused = new Set<Listener>();
  readonly #needsLeader: boolean;
  /** The header of the latest read, for the cluster ID, member ID and term of responses. */
  #header = emptyHeader;
  #nextId = 0;
  #isClosed = false;
  /** Whether the stream is about to end, so that its client resumes. */
  #isEnding = false;
  #isProgressPrepared = false;
  /** The timer that ends the stream, unless its upstream watches resume at a member that has a leader. */
  #leaderSearch: { cancel(): void } | undefined;
  /**
   * The tail of the queue of pending create requests. They run one at a time, because clients match the responses to
   * their watches by order.
   */
  #creating: Promise<void> = Promise.resolve();

  constructor(call: StreamCall, backlog: WatchBacklog, parts: WatchProxyParts & Upstream) {
    this.#call = call;
    this.#backlog = backlog;
    this.#parts = parts;
    this.#needsLeader = call.metadata.get("hasleader") === "true";
  }

  receive(message: Uint8Array): void {
    let request: WatchRequest;
    try {
      // The keys are views of the message, and are retained for the lifetime of the watch.
      request = WatchRequest.decode(retainable(message));
    } catch (error) {
      return this.#end(statusOf(error));
    }

    const { createRequest, cancelRequest, progressRequest } = request;
    if (createRequest !== undefined) this.#creating = this.#creating.then(() => this.#create(createRequest));
    if (cancelRequest !== undefined) void this.#creating.then(() => this.#cancel(cancelRequest.watchId));
    if (progressRequest !== undefined) void this.#creating.then(() => this.#requestProgress());
  }

  close(): void {
    this.#isClosed = true;
    this.#leaderSearch?.cancel();
    for (const listener of this.#listeners.values()) this.#parts.broadcasts.remove(listener);
    this.#listeners.clear();
    this.#paused.clear();
  }

  /** Lets the paused watches catch up from the cluster's history. Call it when the client has read its backlog. */
  resume(): void {
    if (this.#parts.client.isClosed) return;

    for (const listener of this.#paused) this.#parts.broadcasts.add(listener);
    this.#paused.clear();
  }

  offerProgress(revision: number): boolean {
    // The response would also advance the failed watch, past the events that it was denied.
    if (this.#isEnding) return true;

    const listeners = [...this.#listeners.values()];
    if (!listeners.every((listener) => this.#parts.broadcasts.isAt(listener, revision))) return false;

    for (const listener of listeners) listener.reportedRevision = revision;
    this.#send({ header: this.#headerAt(revision), watchId: noWatch });
    return true;
  }

  #requestProgress(): void {
    // As in etcd, a stream without watches gets no response.
    if (this.#listeners.size > 0) this.#parts.progress.request(this);
  }

  /**
   * Creates a client's watch. It first reads the range, to check the client's permission and to learn the current
   * revision.
   */
  async #create(wanted: WatchCreateRequest): Promise<void> {
    if (this.#isClosed) return;
    const { client, namespace, broadcasts } = this.#parts;
    const { key, rangeEnd, startRevision } = wanted;

    try {
      // In a watch, an empty key means the smallest possible key.
      const own = { key: key.length === 0 ? Uint8Array.of(0) : key, rangeEnd };
      const interval = namespace.rangeOf(own);
      const range = { ...interval, countOnly: true, limit: 1 };
      const { header = emptyHeader } = await client.call(services.KV.Range, range);
      if (this.#isClosed) return;
      this.#header = header;

      const refusal = this.#refusalOf({ ...wanted, ...own });
      if (refusal !== undefined) return this.#refuse(refusal);

      const watchId = wanted.watchId === 0 ? this.#freeId() : wanted.watchId;
      const nextRevision = startRevision > 0 ? startRevision : header.revision + 1;
      const listener = this.#listener({ request: { ...wanted, ...interval }, watchId, nextRevision });
      this.#listeners.set(watchId, listener);
      this.#send({ header, watchId, created: true });
      broadcasts.add(listener);
      this.#prepareProgress();
    } catch (error) {
      const { code, message } = statusOf(error);
      if (code === grpcCodes.unavailable) this.#requestReconnect(message);
      else this.#refuse(formatStatus({ grpc: code as GrpcCode, text: message }));
    }
  }

  /**
   * Runs one round of progress for a stream that may need `#endForResumption`. The first round asks for the member's
   * version, which fails once the token has expired.
   */
  #prepareProgress(): void {
    if (this.#isProgressPrepared || this.#listeners.size < 2 || !isGoClient(this.#call.metadata)) return;
    this.#isProgressPrepared = true;
    this.#parts.progress.request({ offerProgress: () => true });
  }

  /** Returns the reason with which a member would refuse the watch, if any. */
  #refusalOf({ key, rangeEnd, startRevision, watchId }: WatchCreateRequest): string | undefined {
    if (startRevision < 0) return wireErrors.compacted.text;
    if (watchId !== 0 && this.#listeners.has(watchId)) return "mvcc: duplicate watch ID provided on the WatchStream";

    const end = keyString(rangeEnd);
    const isEmpty = end !== "" && end !== "\0" && end <= keyString(key);
    return isEmpty ? "mvcc: watcher range is empty" : undefined;
  }

  #refuse(cancelReason: string): void {
    this.#send({ header: this.#header, watchId: noWatch, created: true, canceled: true, cancelReason });
  }

  #listener(about: { request: WatchCreateRequest; watchId: number; nextRevision: number }): ClientWatch {
    const { request, watchId, nextRevision } = about;

    const report = (revision: number, response: Partial<WatchResponse>): void => {
      listener.reportedRevision = Math.max(listener.reportedRevision, revision);
      this.#send({ ...response, header: this.#headerAt(revision), watchId });
    };

    const listener: ClientWatch = {
      request,
      nextRevision,
      reportedRevision: this.#header.revision,
      resumeRevision: request.startRevision,
      tell: (events, revision) => {
        listener.resumeRevision = revision + 1;
        const own = ownEvents(events, this.#parts.namespace);
        const pieces = request.fragment ? fragmentsOf(own) : [own];
        for (const piece of pieces) report(revision, { events: piece, fragment: piece !== pieces.at(-1) });

        if (!this.#backlog.isFull || this.#isClosed) return;
        this.#parts.broadcasts.remove(listener);
        this.#paused.add(listener);
      },
      progress: (revision) => {
        if (request.progressNotify && revision >= listener.reportedRevision) report(revision, {});
      },
      end: (error) => this.#endWatch(watchId, error),
      interrupted: (error) => {
        if (!this.#needsLeader || error?.code !== "noLeader") return;
        this.#leaderSearch ??= this.#parts.clock.setTimer(leaderSearchMs, () => this.#end(statusOf(error)));
      },
      resumed: () => {
        this.#leaderSearch?.cancel();
        this.#leaderSearch = undefined;
      },
    };
    return listener;
  }

  /** Ends a client's watch because its upstream watch has ended. */
  #endWatch(watchId: number, error: EtcdError): void {
    if (isStaleToken(error)) return this.#requestReconnect(`the proxy cannot resume the watch: ${error.message}`);

    this.#drop(watchId);
    const { grpc, message, compactRevision = 0 } = error;
    const canceled = { header: this.#header, watchId, canceled: true };
    if (compactRevision > 0) return this.#send({ ...canceled, compactRevision, cancelReason: message });

    const reason = formatStatus({ grpc: grpc as GrpcCode, text: message });
    const ending = watchEndingOf(this.#call.metadata, { reason, hasOthers: this.#listeners.size > 0 });
    switch (ending.kind) {
      case "cancel":
        return this.#send({ ...canceled, cancelReason: reason });
      case "cancelAndEnd":
        this.#send({ ...canceled, cancelReason: reason });
        return this.#end(ending.status);
      case "resume":
        return void this.#endForResumption(ending.status);
      case "end":
        return this.#end(ending.status);
    }
  }

  /**
   * Ends the stream of a client that then resumes its watches. A watch that would resume too early or at a compacted
   * revision first gets a progress notification. Others get none, because a program may not expect one.
   */
  async #endForResumption(status: GrpcStatus): Promise<void> {
    if (this.#isEnding) return;
    this.#isEnding = true;

    const { broadcasts, progress, clock } = this.#parts;
    const isCompacted = await this.#mayResumeCompacted();
    const due = [...this.#listeners].filter(([, { resumeRevision }]) => isCompacted || resumeRevision === 0);
    if (due.length > 0) {
      // A round of progress moves the upstream watches of quiet keys to the current revision.
      await new Promise<void>((resolve) => {
        const timer = clock.setTimer(resumptionStepMs, resolve);
        const offerProgress = (): boolean => {
          timer.cancel();
          resolve();
          return true;
        };
        progress.request({ offerProgress });
      });

      for (const [watchId, listener] of due) {
        if (!this.#listeners.has(watchId)) continue;
        const revision = broadcasts.firstUnsentOf(listener) - 1;
        if (revision > listener.resumeRevision) this.#send({ header: this.#headerAt(revision), watchId });
      }
    }
    this.#end(status);
  }

  /** Returns false if the member still has the history from which each watch would resume. */
  async #mayResumeCompacted(): Promise<boolean> {
    const resuming = [...this.#listeners.values()].filter(({ resumeRevision }) => resumeRevision > 0);
    const [oldest] = resuming.sort((left, right) => left.resumeRevision - right.resumeRevision);
    if (oldest === undefined) return false;

    const read = { key: oldest.request.key, revision: oldest.resumeRevision, countOnly: true, serializable: true };
    return this.#parts.client.call(services.KV.Range, read, { timeoutMs: resumptionStepMs }).then(
      () => false,
      (error: EtcdError) => error.code !== "futureRevision",
    );
  }

  /**
   * Ends the stream with the status Unavailable. Clients treat a cancelled watch as final, but they resume their
   * watches after this error. They also log in again when they resume, which the proxy cannot do for them.
   */
  #requestReconnect(reason: string): void {
    const status = { code: grpcCodes.unavailable, message: reason };
    if (isGoClient(this.#call.metadata)) void this.#endForResumption(status);
    else this.#end(status);
  }

  #end(status: GrpcStatus): void {
    if (this.#isClosed) return;
    this.close();
    this.#backlog.end(status);
  }

  #cancel(watchId: number): void {
    const listener = this.#drop(watchId);
    if (listener === undefined) return;
    this.#send({ header: this.#headerAt(listener.reportedRevision), watchId, canceled: true });
  }

  /** Removes a watch from the stream and from its broadcast, and returns it if it existed. */
  #drop(watchId: number): Listener | undefined {
    const listener = this.#listeners.get(watchId);
    if (listener === undefined) return undefined;

    this.#listeners.delete(watchId);
    this.#paused.delete(listener);
    this.#parts.broadcasts.remove(listener);
    return listener;
  }

  #freeId(): number {
    while (this.#listeners.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #headerAt(revision: number): ResponseHeader {
    return { ...this.#header, revision };
  }

  #send(response: Partial<WatchResponse>): void {
    if (this.#isClosed) return;
    if (!this.#backlog.send(WatchResponse.create(response))) this.close();
  }
}

const emptyHeader: ResponseHeader = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

/** Only Go's client and ours log in again when they resume a stream, and only if they have the password. */
function credentialOf({ token, hasLoggedIn }: Identity, { metadata }: StreamCall): Credential {
  if (token === "") return "none";

  const resumes = isGoClient(metadata) || (metadata.get("user-agent") ?? "").startsWith("etcd-ts-");
  return resumes && hasLoggedIn ? "renewable" : "fixed";
}

function ownEvents(events: readonly Event[], namespace: Namespace): Event[] {
  if (namespace.isRoot) return [...events];
  return events.map((event) => ({
    ...event,
    kv: event.kv && namespace.ownPairOf(event.kv),
    prevKv: event.prevKv && namespace.ownPairOf(event.prevKv),
  }));
}
