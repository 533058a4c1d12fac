/**
 * The Watch service: one WatchStream of the hub per call. As in etcd, the stream stays open when the client half-closes
 * it. Under backpressure, no further requests are read, and the hub stops sending events and later catches up from
 * history.
 */

import {
  EtcdError,
  etcdError,
  formatStatus,
  type GrpcCode,
  grpcCodes,
  isGoClient,
  type WatchCreateRequest,
  type WatchRequest,
  watchEndingOf,
} from "@etcd-ts/proto";
import { Metadata, type StreamCall } from "@etcd-ts/wire";
import type { Client } from "../../member/index.ts";
import type { NamedKeys, OpenRead } from "../../state/auth/index.ts";
import type { WatchAccess, WatchSink, WatchStream } from "../../state/mvcc/watch/index.ts";
import type { CallPeer } from "./caller.ts";
import { refusalIn } from "./callers.ts";
import { streaming } from "./stream.ts";
import type { Handlers, V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/**
 * The gRPC status that ends a watch stream if a revision is compacted while its events are being sent. Clients resume
 * on `unavailable`, and then learn of the compaction.
 */
const compactedMeanwhile = { code: grpcCodes.unavailable, message: "mvcc: revision was compacted during its delivery" };

/** Returns the handlers of the Watch service. */
export function watchHandlers(router: V3Router, member: V3Member): Handlers<"Watch"> {
  return {
    Watch: streaming((call) => {
      const watches = new WatchCall(router, member, call);
      return { onRequest: (request) => watches.receive(request), onCancel: () => watches.close() };
    }),
  };
}

/** Serves the requests of one Watch call, in their order. */
class WatchCall {
  readonly #router: V3Router;
  readonly #member: V3Member;
  readonly #call: StreamCall;
  readonly #metadata: Metadata;
  readonly #stream: WatchStream;
  readonly #allowance: WatchAllowance;
  /** The caller's login, which outlasts their token. It is set before the first watch is created. */
  #read: OpenRead | undefined;
  /** Cancels the wait of a new watch for memory; set only during that wait. Later requests wait too. */
  #abandonWait: (() => boolean) | undefined;
  #hasWarned = false;

  constructor(router: V3Router, member: V3Member, call: StreamCall) {
    this.#router = router;
    this.#member = member;
    this.#call = call;
    this.#allowance = watchAllowanceOf(router, member, call);

    // The internal watch of a lock or an election has its caller's metadata, but it is the server that reads it.
    this.#metadata = (call.peer as CallPeer).isNested === true ? Metadata.empty : call.metadata;
    const failures: WatchSink["failures"] = {
      endingOf: (failure) => watchEndingOf(this.#metadata, failure),
      end: (status) => this.#end(status),
    };
    const sink = { ...sinkOf(call, member.overload, this), failures };
    this.#stream = member.watchHub.openStream(sink, this.#createAccess());

    // An anonymous stream ends with `auth enable` even if it has no watch, because it could never create one.
    if (!router.callers.isEnabled) this.#trackLogin();

    // Limit unread data, so that events for a slow reader are batched into fewer responses.
    call.limitUnread();
    call.onWritable(() => {
      this.#stream.writable();
      this.readOn();
    });
  }

  /** Serves a request. Under memory pressure, a new watch waits first. */
  receive(request: WatchRequest): void {
    const delay = request.createRequest && this.#member.overload.memory.delayOf("watch", "large");
    if (delay === undefined) return this.#serve(request);

    let isOver = false;
    const abandon = delay.start(this.#call.deadlineMs, (refusal) => {
      isOver = true;
      // If the member is stopping, end the stream instead of refusing the watch: clients give up on a refused watch,
      // but resume a stream that has ended.
      if (refusal?.code === grpcCodes.unavailable) return this.#end(refusal);

      const wasPaused = this.#abandonWait !== undefined;
      this.#abandonWait = undefined;
      this.#serve(request, refusal && formatStatus(etcdError("memoryLimit")));
      if (wasPaused) this.readOn();
    });
    if (isOver) return;

    this.#abandonWait = abandon;
    this.#call.pauseReading();
  }

  /** Resumes reading requests, unless they still have to wait. */
  readOn(): void {
    if (!this.#stream.paused && this.#abandonWait === undefined) this.#call.resumeReading();
  }

  /** Ends all watches without a response, and releases what they hold. */
  close(): void {
    this.#abandonWait?.();
    this.#stream.close();
    this.#allowance.hold(0);
    if (this.#read !== undefined) this.#member.auth.openReads.delete(this.#read);
  }

  #serve({ createRequest, cancelRequest, progressRequest }: WatchRequest, lackOfMemory?: string): void {
    if (createRequest !== undefined) this.#create(createRequest, lackOfMemory);
    else if (cancelRequest !== undefined) this.#stream.cancel(cancelRequest.watchId);
    else if (progressRequest !== undefined) this.#stream.progress();

    this.#allowance.hold(this.#stream.size);
    // Stop reading requests from a client that does not read its responses.
    if (this.#stream.paused) this.#call.pauseReading();
  }

  #create(request: WatchCreateRequest, lackOfMemory: string | undefined): void {
    const call = this.#call;
    const refusal = refusalOf(this.#router, call, request) ?? lackOfMemory ?? this.#allowance.refusal();
    this.#member.admission.watchCreated({
      api: apiOf(call),
      client: () => this.#router.callers.clientOf(call),
      keys: request,
      denial: refusal,
    });
    if (refusal !== undefined) return this.#stream.refuse(refusal);

    this.#trackLogin();
    this.#stream.create(request);
  }

  /** Makes the stream end with its login. The status is `unavailable`, so that the client logs in again and resumes. */
  #trackLogin(): void {
    if (this.#read !== undefined) return;

    const login = this.#router.callers.loginOf(this.#call);
    const reason = login.username === "" ? "authentication was enabled" : "access was revoked";
    const message = `etcdserver: ${reason}, log in and watch again`;
    const end = () => {
      if (isGoClient(this.#metadata)) this.#stream.prepareResumption();
      this.#end({ code: grpcCodes.unavailable, message });
    };
    this.#read = { login, end };
    this.#member.auth.openReads.add(this.#read);
  }

  #createAccess(): WatchAccess {
    const { openReads } = this.#member.auth;
    return {
      version: () => openReads.version,
      refusalOf: (keys) =>
        this.#read && openReads.allows(this.#read, keys) ? undefined : formatStatus(etcdError("permissionDenied")),
      onCancelled: (keys, reason) => this.#reportCancelled(keys, reason),
    };
  }

  /** Records a watch that has lost its permission, because some client libraries do not report that. */
  #reportCancelled(keys: NamedKeys, denial: string): void {
    const { callers, log } = this.#router;
    const client = { ...callers.clientOf(this.#call), user: this.#read?.login.username ?? "" };
    this.#allowance.hold(this.#stream.size);
    this.#member.admission.watchCreated({ api: apiOf(this.#call), client: () => client, keys, denial });

    if (this.#hasWarned) return;
    this.#hasWarned = true;
    log.warn("cancelled a watch whose user has lost the permission", { user: client.user, address: client.address });
  }

  #end(status: Parameters<StreamCall["end"]>[0]): void {
    this.close();
    this.#call.end(status);
  }
}

function apiOf({ peer }: StreamCall): "grpc" | "json" {
  return (peer as CallPeer).gateway === undefined ? "grpc" : "json";
}

/**
 * Returns the `WatchSink` that sends a stream's responses on its call, and reports buffered bytes to the memory guard.
 */
function sinkOf(
  call: StreamCall,
  { memory, scheduler }: V3Member["overload"],
  handler: { readOn(): void; close(): void },
): WatchSink {
  // Report queued bytes to the memory guard at once, because one event can fill the queues of thousands of streams
  // before any timer runs.
  const queued = (sizeBytes: number) => {
    memory.allocated(sizeBytes);
    return false;
  };
  return {
    send: (response) => call.send(response) || queued(response.length),
    sendFramed: (frames, count) => call.sendFramed(frames, count) || queued(frames.length),
    sendWith: (sizeBytes, encode) => call.sendWith(sizeBytes, encode) || queued(sizeBytes),
    queueReplay: (slice) => scheduler.queueSlice(call.peer.address, slice),
    pieces: {
      begin: (sizeBytes) => call.beginMessage(sizeBytes),
      write(bytes) {
        // Report each piece as an allocation: it was read from the store, and occupies memory until it is garbage
        // collected.
        memory.allocated(bytes.length);
        return call.sendPiece(bytes);
      },
      done: () => handler.readOn(),
      abort() {
        handler.close();
        call.end(compactedMeanwhile);
      },
    },
  };
}

/**
 * Returns etcd's cancel reason if the caller may not watch these keys. Checked per request, because a token can expire
 * before its stream ends.
 */
function refusalOf({ callers }: V3Router, call: StreamCall, { key, rangeEnd }: WatchCreateRequest): string | undefined {
  // An empty key means the smallest possible key.
  const keys = { key: key.length === 0 ? Uint8Array.of(0) : key, rangeEnd };
  const refusal = refusalIn(() => callers.mustRead(call, keys));
  return refusal && formatStatus(refusal instanceof EtcdError ? refusal : etcdError("permissionDenied"));
}

/** Counts the watches of one stream toward its client's limit of open watches. */
interface WatchAllowance {
  /** Returns the cancel reason if the client may not create another watch. */
  refusal(): string | undefined;
  /** Records the number of watches that the stream has now; 0 when it ends. */
  hold(count: number): void;
}

const unlimited: WatchAllowance = { refusal: () => undefined, hold() {} };

/**
 * Returns the `WatchAllowance` of a stream. The internal watches with which the server waits for a lock or an election
 * do not count.
 */
function watchAllowanceOf({ callers }: V3Router, { traffic }: V3Member, call: StreamCall): WatchAllowance {
  if ((call.peer as CallPeer).isNested === true) return unlimited;
  // The client that was identified when the last watch was created. It is saved because its token may expire before its
  // watches end.
  let client: Client | undefined;
  return {
    refusal() {
      client = callers.clientOf(call);
      const refusal = traffic.refusalOfWatch(client);
      return refusal && formatStatus({ grpc: refusal.code as GrpcCode, text: refusal.message });
    },
    hold(count) {
      if (client !== undefined) traffic.watches.set(call, { client, count });
    },
  };
}
