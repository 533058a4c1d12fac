/**
 * In-process calls of the v3 API on behalf of a client, used by the Lock and Election services and by the JSON gateway.
 * They run through the same checks and handlers as calls from the network.
 */
import {
  type EtcdError,
  errorCodeOfText,
  etcdError,
  type GrpcCode,
  type MethodInfo,
  requestMetadata,
} from "@etcd-ts/proto";
import type { GrpcStatus } from "@etcd-ts/wire";
import type { V3Handlers } from "./call-gate.ts";
import type { Caller } from "./caller.ts";
import { LocalStream } from "./local-stream.ts";
import { LocalUnaryCall } from "./local-unary-call.ts";
import { observeCall } from "./observed-call.ts";

/** Thrown when an in-process call ends with a status that corresponds to no `EtcdError`. */
export class LocalCallError extends Error {
  override readonly name = "LocalCallError";
  readonly status: GrpcStatus;

  constructor(status: GrpcStatus) {
    super(status.message);
    this.status = status;
  }
}

/** Calls the handlers of a `CallGate` in-process. The handlers may be registered after this object is created. */
export class LocalCalls {
  readonly #handlers: V3Handlers;

  constructor(handlers: V3Handlers) {
    this.#handlers = handlers;
  }

  /** Makes a unary call and resolves to its response; rejects with an `EtcdError` or a `LocalCallError`. */
  async call<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Request,
    caller: Caller,
  ): Promise<Response> {
    const handler = this.#handlers.unary.get(method.path);
    if (handler === undefined) throw unimplemented(method.path);

    const { path } = method;
    const message = method.request.encode(request);
    const ended = observeCall(path, caller);
    caller.observed?.observer.onMessageReceived(path);

    const response = await new Promise<Uint8Array>((resolve, reject) => {
      const done = (outcome: Uint8Array | GrpcStatus) => {
        const isResponse = outcome instanceof Uint8Array;
        if (isResponse) caller.observed?.observer.onMessageSent(path);
        const { observedAs, streamedBytes } = call;
        const answerBytes = isResponse ? (streamedBytes ?? outcome.length) : 0;
        ended(isResponse ? 0 : outcome.code, { message, answerBytes, observedAs });
        if (isResponse) resolve(outcome);
        else reject(errorOfStatus(outcome));
      };
      const call = new LocalUnaryCall({ path, message, caller }, done);
      handler(call);
    });
    return method.response.decode(response, { messagesMax: Number.POSITIVE_INFINITY });
  }

  /** Opens a streaming call. An error status is thrown from the iteration over its responses. */
  open<Request, Response>(method: MethodInfo<Request, Response>, caller: Caller): LocalStream<Request, Response> {
    const handler = this.#handlers.stream.get(method.path);
    if (handler === undefined) throw unimplemented(method.path);
    const onEnd = observeCall(method.path, caller);
    const stream = new LocalStream(method, { caller, errorOf: errorOfStatus, onEnd });
    handler(stream.call);
    return stream;
  }
}

function unimplemented(path: string): LocalCallError {
  const [service, method] = path.slice(1).split("/");
  return new LocalCallError({ code: 12, message: `unknown method ${method} for service ${service}` });
}

/** Converts a status to an `EtcdError` if its message is in the error table, and otherwise to a `LocalCallError`. */
function errorOfStatus(status: GrpcStatus): EtcdError | LocalCallError {
  // An `EtcdError` would lose the trailer.
  if (status.metadata?.get(requestMetadata.outcome) !== undefined) return new LocalCallError(status);

  const code = errorCodeOfText(status.message);
  return code === undefined ? new LocalCallError(status) : etcdError(code, { grpc: status.code as GrpcCode });
}
