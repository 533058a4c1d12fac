/**
 * Serves the streaming calls of the v3 API: decodes each message and passes it to the call's handler. A message that
 * cannot be decoded ends the call with the error text of Go's gRPC server.
 */
import type { MethodInfo } from "@etcd-ts/proto";
import type { StreamCall } from "@etcd-ts/wire";
import { statusOf } from "./fail-call.ts";
import type { Handler } from "./unary.ts";

/** Handles one streaming call. All methods run on the event loop, in order of arrival. */
export interface StreamHandler<Request> {
  onRequest(request: Request): void;
  /** Called when the client half-closes. If absent, the call stays open. */
  onHalfClose?(): void;
  /** Called when the call is cancelled, its deadline passes, its connection is lost, or `onRequest` throws. */
  onCancel?(): void;
}

/** Returns the handler of a streaming method; `open` is called for each call. */
export function streaming<Request, Response>(
  open: (call: StreamCall) => StreamHandler<Request>,
): Handler<MethodInfo<Request, Response> & { readonly kind: "serverStream" | "bidi" }> {
  return (router, method) =>
    router.gate.stream(method.path, (call) => {
      const handler = open(call);
      call.onMessage((message) => {
        try {
          handler.onRequest(method.request.decode(message));
        } catch (error) {
          handler.onCancel?.();
          call.end(statusOf(error));
        }
      });
      call.onHalfClose(() => handler.onHalfClose?.());
      call.onCancel(() => handler.onCancel?.());
    });
}
