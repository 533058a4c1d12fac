/**
 * Forwards calls to a member with the caller's token and deadline. The messages are either passed on unchanged or
 * translated. The caller gets the member's response or error.
 */
import { type CallOptions, type EtcdClient, EtcdError } from "@etcd-ts/client";
import { grpcCodes, type MessageType, type MethodInfo, methodRulesOf, requestMetadata, services } from "@etcd-ts/proto";
import { messageOf } from "@etcd-ts/server";
import {
  type GrpcServer,
  type GrpcStatus,
  Metadata,
  type ServerCall,
  type StreamCall,
  type UnaryCall,
  type WireClock,
} from "@etcd-ts/wire";
import type { Identities } from "./identities.ts";

/** A pass-through codec that does not decode messages. */
const asTheyAre: MessageType<Uint8Array> = {
  typeName: "bytes",
  fields: [],
  create: (bytes) => bytes as Uint8Array,
  encode: (bytes) => bytes,
  sizeOf: (bytes) => bytes.length,
  encodeInto: (bytes, buffer, offset) => {
    buffer.set(bytes, offset);
    return offset + bytes.length;
  },
  decode: (bytes) => bytes,
};

/** Returns a method whose messages are not decoded. */
function rawMethod({
  path,
  kind,
}: Pick<MethodInfo<never, never>, "path" | "kind">): MethodInfo<Uint8Array, Uint8Array> {
  return { path, kind, request: asTheyAre, response: asTheyAre, gatewayPaths: [] };
}

/**
 * Returns the options of the upstream call: the client's deadline and leader requirement, and a signal that aborts if
 * the client cancels.
 */
export function optionsOf(
  call: ServerCall,
  clock: WireClock,
): { signal: AbortSignal; timeoutMs?: number; requireLeader: boolean } {
  const gone = new AbortController();
  call.onCancel(() => gone.abort());
  const requireLeader = call.metadata.get("hasleader") === "true";
  if (call.deadlineMs === undefined) return { signal: gone.signal, requireLeader };
  return { signal: gone.signal, requireLeader, timeoutMs: Math.max(1, call.deadlineMs - clock.nowMs()) };
}

/** Returns the client's own request ID and log position, under which the proxy then resends the write. */
function ownNameOf({ path, metadata }: ServerCall): Record<string, string> | undefined {
  const id = metadata.get(requestMetadata.id);
  const position = metadata.get(requestMetadata.position);
  if ((id ?? position) === undefined || methodRulesOf(path).takesRequestId !== true) return undefined;

  // The member reports whichever of the two is missing.
  return { [requestMetadata.id]: id ?? "", [requestMetadata.position]: position ?? "" };
}

/** Converts an error to a status, so that the client sees the member's own error. */
export function statusOf(error: unknown): GrpcStatus {
  if (!(error instanceof EtcdError)) return { code: grpcCodes.internal, message: messageOf(error) };
  const { grpc: code, message, retryAfterMs, isFinal } = error;
  if (isFinal) return { code, message, metadata: Metadata.of([[requestMetadata.outcome, "final"]]) };
  if (retryAfterMs === undefined) return { code, message };
  return { code, message, metadata: Metadata.of([["grpc-retry-pushback-ms", String(retryAfterMs)]]) };
}

/** The dependencies of forwarding: the server that receives calls, the upstream clients, and the clock. */
export interface ForwardParts {
  readonly server: GrpcServer;
  readonly identities: Identities;
  readonly clock: WireClock;
}

/**
 * Registers a handler for a unary method. Each call gets the response that `run` resolves to, or the error that it
 * rejects with.
 */
export function serveUnary<Request, Response>(
  server: GrpcServer,
  method: MethodInfo<Request, Response>,
  run: (request: Request, call: UnaryCall) => Promise<Response>,
): void {
  const respond = async (call: UnaryCall): Promise<Uint8Array> =>
    method.response.encode(await run(method.request.decode(call.message), call));
  server.unary(method.path, (call) => {
    respond(call).then(
      (message) => call.reply(message),
      (error: unknown) => call.fail(statusOf(error)),
    );
  });
}

/**
 * A method, with optional functions that rewrite its requests (`outward`) and responses (`inward`). Either function may
 * throw.
 */
export interface Translation<Request, Response> {
  readonly method: MethodInfo<Request, Response>;
  readonly outward?: (request: Request) => Request;
  readonly inward?: (response: Response) => Response;
}

const same = <Message>(message: Message): Message => message;

/** Forwards the calls of a unary method without decoding them. */
export function forwardUnary(parts: ForwardParts, method: Pick<MethodInfo<never, never>, "path" | "kind">): void {
  translateUnary(parts, { method: rawMethod(method) });
}

/** Forwards logins unchanged, and reports those that succeed to `Identities`. */
export function forwardLogins({ server, identities, clock }: ForwardParts): void {
  const { Authenticate } = services.Auth;
  const method = rawMethod(Authenticate);

  serveUnary(server, method, async (request, call) => {
    const response = await identities.of(call.metadata).client.call(method, request, optionsOf(call, clock));
    const { name: username, password } = Authenticate.request.decode(request);
    identities.recordLogin(Authenticate.response.decode(response).token, { username, password });
    return response;
  });
}

/** Forwards the calls of a server-streaming method without decoding them. */
export function forwardStream(parts: ForwardParts, method: Pick<MethodInfo<never, never>, "path" | "kind">): void {
  translateStream(parts, { method: rawMethod(method) });
}

/**
 * Registers a handler that forwards the calls of a unary method, and rewrites their messages with `outward` and
 * `inward`.
 */
export function translateUnary<Request, Response>(
  { server, identities, clock }: ForwardParts,
  { method, outward = same, inward = same }: Translation<Request, Response>,
): void {
  serveUnary(server, method, async (request, call) => {
    const { client } = identities.of(call.metadata);
    const options = { ...optionsOf(call, clock), metadata: ownNameOf(call) };
    return inward(await client.call(method, outward(request), options));
  });
}

/**
 * Registers a handler that forwards the calls of a server-streaming method, and rewrites their messages with `outward`
 * and `inward`.
 */
export function translateStream<Request, Response>(
  { server, identities, clock }: ForwardParts,
  { method, outward = same, inward = same }: Translation<Request, Response>,
): void {
  server.stream(method.path, (call: StreamCall) => {
    const { client } = identities.of(call.metadata);
    let isAsked = false;
    call.onMessage((message) => {
      if (isAsked) return;

      isAsked = true;
      const options = optionsOf(call, clock);
      async function* responses(): AsyncGenerator<Uint8Array> {
        const request = outward(method.request.decode(message));
        for await (const response of readStream(client, { method, request, options }))
          yield method.response.encode(inward(response));
      }
      void copy(responses(), { call, signal: options.signal });
    });
  });
}

/**
 * Yields the responses to a server-streaming call, all of which are read-only. Until the first response, a member that
 * is unavailable is replaced by the next one.
 */
async function* readStream<Request, Response>(
  client: EtcdClient,
  { method, request, options }: { method: MethodInfo<Request, Response>; request: Request; options: CallOptions },
): AsyncGenerator<Response> {
  for (let spareCount = client.endpoints.length - 1; ; spareCount--) {
    const stream = client.stream(method, options);
    void stream.send(request);
    stream.finish();

    try {
      for await (const response of stream) {
        spareCount = 0;
        yield response;
      }
      return;
    } catch (error) {
      if (spareCount === 0 || statusOf(error).code !== grpcCodes.unavailable) throw error;
    }
  }
}

async function copy(
  stream: AsyncIterable<Uint8Array>,
  { call, signal }: { readonly call: StreamCall; readonly signal: AbortSignal },
): Promise<void> {
  let goOn = (): void => {};
  call.onWritable(() => goOn());
  signal.addEventListener("abort", () => goOn());

  try {
    for await (const message of stream) {
      const hasRoom = call.send(message);
      if (signal.aborted) return;
      if (!hasRoom) await new Promise<void>((resolve) => (goOn = resolve));
    }
    call.end();
  } catch (error) {
    call.end(statusOf(error));
  }
}
