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
  type WatchCreateRequest,
  type WatchRequest,
} from "@etcd-ts/proto";
import type { StreamCall } from "@etcd-ts/wire";
import type { Client } from "../../member/index.ts";
import type { OpenRead } from "../../state/auth/index.ts";
import type { WatchSink, WatchStream } from "../../state/mvcc/watch/index.ts";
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
      const { memory } = member.overload;
      const stream = member.watchHub.openStream(
        sinkOf(call, member.overload, { readOn: () => readOn(), close: () => close() }),
      );
      const api = (call.peer as CallPeer).gateway === undefined ? "grpc" : "json";
      const client = () => router.callers.clientOf(call);
      const allowance = watchAllowanceOf(router, member, call);
      const access = watchAccessOf(router, member, { call, stream, close: () => close() });
      // Limit unread data, so that events for a slow reader are batched into fewer responses.
      call.limitUnread();
      /**
       * A function that cancels the wait of a watch creation for memory; set only during that wait. Later requests on
       * the stream wait too, to keep responses in order.
       */
      let abandonWait: (() => boolean) | undefined;
      const readOn = (): void => {
        if (!stream.paused && abandonWait === undefined) call.resumeReading();
      };
      call.onWritable(() => {
        stream.writable();
        readOn();
      });
      const serve = (request: WatchRequest, lackOfMemory?: string) => {
        if (request.createRequest !== undefined) {
          const refusal = refusalOf(router, call, request.createRequest) ?? lackOfMemory ?? allowance.refusal();
          member.admission.watchCreated({ api, client, keys: request.createRequest, denial: refusal });
          if (refusal === undefined) stream.create(request.createRequest);
          else stream.refuse(refusal);
          if (stream.size > 0) access.track();
        } else if (request.cancelRequest !== undefined) stream.cancel(request.cancelRequest.watchId);
        else if (request.progressRequest !== undefined) stream.progress();
        allowance.hold(stream.size);
        // Stop reading requests from a client that does not read its responses.
        if (stream.paused) call.pauseReading();
      };
      const close = () => {
        abandonWait?.();
        stream.close();
        allowance.hold(0);
        access.release();
      };
      return {
        onRequest(request) {
          const delay = request.createRequest && memory.delayOf("watch", "large");
          if (delay === undefined) return serve(request);
          let isOver = false;
          const abandon = delay.start(call.deadlineMs, (refusal) => {
            // If the member is stopping, end the stream instead of refusing the watch: clients give up on a refused
            // watch, but resume a stream that has ended.
            if (refusal?.code === grpcCodes.unavailable) {
              call.end(refusal);
              return close();
            }
            const wasPaused = abandonWait !== undefined;
            [isOver, abandonWait] = [true, undefined];
            serve(request, refusal && formatStatus(etcdError("memoryLimit")));
            if (wasPaused && !stream.paused) call.resumeReading();
          });
          if (isOver) return;
          abandonWait = abandon;
          call.pauseReading();
        },
        onCancel: close,
      };
    }),
  };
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

/**
 * Ends a stream when its caller may no longer read one of its watches. The status is `unavailable`, so that the client
 * logs in again and resumes the others. Call `track` once the stream has a watch, and `release` when it ends.
 */
function watchAccessOf(
  { callers }: V3Router,
  { auth }: V3Member,
  { call, stream, close }: { call: StreamCall; stream: WatchStream; close(): void },
): { track(): void; release(): void } {
  let read: OpenRead | undefined;

  const end = () => {
    const reason = read?.login.username === "" ? "authentication was enabled" : "access was revoked";
    close();
    call.end({ code: grpcCodes.unavailable, message: `etcdserver: ${reason}, log in and watch again` });
  };

  const track = () => {
    if (read !== undefined) return;
    read = { login: callers.loginOf(call), ranges: () => stream.ranges(), end };
    auth.openReads.add(read);
  };

  // An anonymous stream ends with `auth enable` even if it has no watch, because it could never create one.
  if (!callers.isEnabled) track();
  return { track, release: () => read && auth.openReads.delete(read) };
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
