/**
 * The handlers of the v3 API. `unary` decodes the request, runs a function, and encodes its response or error. The hot
 * paths (`kv.ts`, `range.ts`) do their own decoding and encoding.
 */
import { type MethodInfo, type ResponseHeader, type ServiceName, services } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import type { Logger } from "../../ports/index.ts";
import type { CallGate } from "./call-gate.ts";
import type { Callers } from "./callers.ts";
import { failCall } from "./fail-call.ts";
import type { V3Member } from "./v3-member.ts";

/** The callback by which a handler responds. It is called once, with either the error or the response. */
export type Reply<Response> = (error: Error | undefined, response?: Response) => void;

/**
 * Wraps a reply callback so that it completes the response header. The response of an applied request has only the
 * revision in its header.
 */
export function completed<Response extends { header: ResponseHeader | undefined }>(
  member: V3Member,
  reply: Reply<Response>,
): Reply<Response> {
  return (error, response) => {
    if (response !== undefined) response.header = member.header(response.header?.revision ?? 0);
    reply(error, response);
  };
}

/** The router for handlers that do no authorization themselves. */
export interface OpenRouter {
  /** Registers handlers and checks every call before its handler runs. */
  readonly gate: Pick<CallGate, "unary" | "stream">;
  readonly log: Logger;
}

/** The router for handlers that also authorize their callers. */
export interface V3Router extends OpenRouter {
  /** Identifies and authorizes the caller of a call. */
  readonly callers: Callers;
}

/** A function that registers the implementation of a method with a router. */
export type Handler<Method> = (router: OpenRouter, method: Method) => void;

/** The handler of a unary method with the given request and response types. */
export type UnaryHandler<Request, Response> = Handler<MethodInfo<Request, Response> & { readonly kind: "unary" }>;

type Services = typeof services;

/** One handler for each method of a service, so that a method without one is a compile error. */
export type Handlers<Service extends ServiceName> = {
  readonly [Name in keyof Services[Service]]: Handler<Services[Service][Name]>;
};

/** Registers all handlers of a service. */
export function registerService<Service extends ServiceName>(
  router: OpenRouter,
  { service, handlers }: { readonly service: Service; readonly handlers: Handlers<Service> },
): void {
  for (const name in handlers) handlers[name](router, services[service][name]);
}

/** Returns a unary handler that receives a decoded request and replies with a message. */
export function unary<Request, Response>(
  handle: (request: Request, reply: Reply<Response>, call: UnaryCall) => void,
): UnaryHandler<Request, Response> {
  return (router, method) =>
    router.gate.unary(method.path, (call) => {
      const reply: Reply<Response> = (error, response) => {
        if (error === undefined && response !== undefined) call.reply(method.response.encode(response));
        else failCall(router, call, error);
      };
      handle(method.request.decode(call.message), reply, call);
    });
}

/** Returns a unary handler that replies with the result of `handle`, or fails with the error that it throws. */
export function answering<Request, Response>(
  handle: (request: Request, call: UnaryCall) => Promise<NoInfer<Response>>,
): UnaryHandler<Request, Response> {
  return unary(
    (request, reply, call) => void handle(request, call).then((response) => reply(undefined, response), reply),
  );
}

/** Returns the outcome of an operation, or throws it if it is an error. */
export function orThrow<Outcome>(outcome: Outcome | Error): Outcome {
  if (outcome instanceof Error) throw outcome;
  return outcome;
}

/** Returns a unary handler that does its own decoding and encoding. */
export function undecoded(
  handle: (call: UnaryCall) => void,
): Handler<{ readonly path: string; readonly kind: "unary" }> {
  return (router, { path }) => router.gate.unary(path, handle);
}
