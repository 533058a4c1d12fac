/**
 * Maps errors to the gRPC statuses of the v3 API.
 *
 * A request that cannot be decoded gets the message of Go's gRPC server. An `EtcdError` keeps its code and exact text.
 * A lack of disk space, file descriptors or memory is Unknown with the cause, as in etcd. Any other error is logged and
 * returned as Internal without details.
 */
import { DecodeError, EtcdError, grpcCodes } from "@etcd-ts/proto";
import { type GrpcStatus, Metadata } from "@etcd-ts/wire";
import { messageWithShortage, shortageOf } from "../../lib/shortage.ts";
import type { Refusal } from "../../member/index.ts";
import type { Logger } from "../../ports/index.ts";

/** A call that can be failed. */
export interface Failing {
  readonly path: string;
  fail(status: { code: number; message: string }): void;
}

/** Ends a call with the gRPC status that corresponds to the error. */
export function failCall({ log }: { readonly log: Logger }, call: Failing, error: unknown): void {
  const status = statusOf(error);
  if (status.code === grpcCodes.internal && !(error instanceof DecodeError)) {
    log.error("request failed unexpectedly", { method: call.path, error: String(error) });
  } else if (shortageOf(error) !== undefined) {
    log.warn("request failed for lack of a resource", { method: call.path, error: status.message });
  }
  call.fail(status);
}

/** Runs the asynchronous continuation of a call, and fails the call if it throws. */
export function guard(router: { readonly log: Logger }, call: Failing, run: () => void): void {
  try {
    run();
  } catch (error) {
    failCall(router, call, error);
  }
}

/** Returns the gRPC status for an error. */
export function statusOf(error: unknown): { code: number; message: string } {
  if (error instanceof EtcdError) return { code: error.grpc, message: error.text };
  if (error instanceof DecodeError) {
    return { code: grpcCodes.internal, message: `grpc: error unmarshalling request: ${error.message}` };
  }
  if (shortageOf(error) !== undefined) return { code: grpcCodes.unknown, message: messageWithShortage(error) };
  return { code: grpcCodes.internal, message: "internal error" };
}

/** The trailer in which a gRPC server tells clients how long to wait before a retry (gRFC A6). */
const retryTrailer = "grpc-retry-pushback-ms";

/** Returns the gRPC status for a `Refusal`, with its retry delay as a trailer. */
export function statusOfRefusal({ code, message, retryAfterMs }: Refusal): GrpcStatus {
  if (retryAfterMs === undefined) return { code, message };
  return { code, message, metadata: Metadata.of([[retryTrailer, String(Math.ceil(retryAfterMs))]]) };
}

/** Returns the retry delay that `statusOfRefusal` put in a status, if any. */
export function retryDelayOf({ metadata }: GrpcStatus): number | undefined {
  const delay = metadata?.get(retryTrailer);
  return delay === undefined ? undefined : Number(delay);
}
