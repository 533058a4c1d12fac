/**
 * Serves methods that are implemented by further v3 calls on the client's behalf (Lock and Election). As in etcd, etcd
 * errors from those inner calls are returned with the status Unknown, except for a cancellation or a passed deadline.
 */
import { DecodeError, EtcdError, grpcCodes } from "@etcd-ts/proto";
import type { GrpcStatus, ServerCall } from "@etcd-ts/wire";
import type { Caller } from "./caller.ts";
import { LocalCallError } from "./local-calls.ts";
import type { UnaryHandler } from "./unary.ts";

/**
 * Wraps an async function as a unary handler. `handle` receives a `Caller` for making further calls on the client's
 * behalf.
 */
export function forCaller<Request, Response>(
  handle: (request: Request, caller: Caller) => Promise<NoInfer<Response>>,
): UnaryHandler<Request, Response> {
  return (router, method) =>
    router.gate.unary(method.path, (call) => {
      const request = method.request.decode(call.message);
      const gone = new AbortController();
      call.onCancel(() => gone.abort());
      handle(request, callerOf(call, gone.signal))
        .then((response) => call.reply(method.response.encode(response)))
        .catch((error: unknown) => {
          const status = statusForCaller(error);
          if (status.code === grpcCodes.internal) {
            router.log.error("request failed unexpectedly", { method: method.path, error: String(error) });
          }
          call.fail(status);
        });
    });
}

/**
 * Returns a `Caller` with the identity of this call, for nested in-process calls. Aborting `signal` cancels the nested
 * calls.
 */
export function callerOf({ metadata, peer, path }: ServerCall, signal: AbortSignal): Caller {
  return { metadata, peer: { ...peer, isNested: true, outerMethod: path }, signal };
}

/** Converts the error of a nested in-process call to the gRPC status that the client receives. */
export function statusForCaller(error: unknown): GrpcStatus {
  if (error instanceof LocalCallError) return error.status;
  if (error instanceof EtcdError) {
    const isOfGrpc = error.code === "contextCanceled" || error.code === "contextDeadlineExceeded";
    return { code: isOfGrpc ? error.grpc : grpcCodes.unknown, message: error.text };
  }
  return { code: grpcCodes.internal, message: error instanceof DecodeError ? error.message : "internal error" };
}
