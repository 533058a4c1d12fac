/**
 * Decides how a member or the proxy ends a running watch that has failed, so that the program gets an error. A
 * compaction is not such a failure: every library reports it.
 *
 * The protocol's way is a `canceled` response with a reason. Go's clientv3 closes the watch's channel on that response
 * and drops the reason, and python-etcd3 ignores the response. Both report a failed stream, and clientv3 also reports a
 * watch that is refused at its creation.
 */
import { etcdError, formatStatus, type GrpcCode, grpcCodes } from "./errors/index.ts";
import { type CallMetadata, isGoClient, usesGrpcGo } from "./go-client.ts";

/** The failure of a watch that the client has seen created. */
export interface WatchFailure {
  /** The `cancel_reason` that describes the failure. */
  readonly reason: string;
  /** Whether the stream has other running watches. */
  readonly hasOthers: boolean;
}

/** The gRPC status that ends a watch stream. */
export interface WatchStreamStatus {
  readonly code: GrpcCode;
  readonly message: string;
}

/** The steps that end a failed watch. */
export type WatchEnding =
  /** Send a `canceled` response. The stream stays open. */
  | { readonly kind: "cancel" }
  /** Send a `canceled` response, then end the stream. */
  | { readonly kind: "cancelAndEnd"; readonly status: WatchStreamStatus }
  /** End the stream. The client creates all of its watches again, and the failed one is then refused. */
  | { readonly kind: "resume"; readonly status: WatchStreamStatus }
  /** End the stream. All of its watches report the status. */
  | { readonly kind: "end"; readonly status: WatchStreamStatus };

const denial = formatStatus(etcdError("permissionDenied"));

/** Returns how to end a failed watch on a stream with this metadata. */
export function watchEndingOf(metadata: CallMetadata, { reason, hasOthers }: WatchFailure): WatchEnding {
  // `unavailable` lets a client repeat a create request that is still in flight.
  const retry = { code: grpcCodes.unavailable, message: `etcdserver: a watch was cancelled: ${reason}` };

  // Without clientv3's metadata, grpc-go may be an old clientv3, or a generated stub that never resumes.
  const mayDropReason = hasOthers ? isGoClient(metadata) : usesGrpcGo(metadata);
  if (!mayDropReason) return hasOthers ? { kind: "cancel" } : { kind: "cancelAndEnd", status: retry };

  // Only a denial is found again at the creation. After any other failure, a resumed watch would fail in a loop or skip
  // events.
  if (reason === denial) return { kind: "resume", status: retry };
  return { kind: "end", status: { code: grpcCodes.failedPrecondition, message: reason } };
}
