/**
 * Passes v2, 0.x and operational HTTP requests to `Admission`. JSON gateway requests go through the v3 call gate
 * instead.
 */
import { type GrpcCode, gatewayStatusOf, grpcCodes, type RequestKind } from "@etcd-ts/proto";
import type { ClientTraffic } from "../../features/limits/index.ts";
import { type Admission, type ClientRequest, clientAddressOf, isDelay, type Refusal } from "../../member/index.ts";
import type { HttpHandler, HttpRequest, HttpResponse } from "../../ports/index.ts";
import {
  certificateNameOf,
  decodePath,
  failureBody,
  isGetOrHead,
  isStream,
  jsonResponse,
  messageResponse,
  parseForm,
  type RouteRule,
  retryAfterHeader,
  routeRuleOf,
} from "../http/index.ts";
import { waitFor } from "./wait-for.ts";

/** The dependencies of `withAdmission`, including the route rules and a way to identify a request's user. */
export interface HttpAdmissionParts {
  readonly admission: Admission;
  readonly watches: ClientTraffic["watches"];
  readonly rules: readonly RouteRule[];
  /** Whether a SPIFFE ID in a client certificate takes the place of its common name. */
  readonly usesSpiffe?: boolean | undefined;
  /** Returns the request's user name if it can be verified without hashing a password, and otherwise "". */
  userOf(request: HttpRequest): string;
}

const keyRoutes: ReadonlySet<string> = new Set(["/v2/keys", "/v1/keys", "/mod/v2/lock", "/mod/v2/leader"]);

/**
 * Wraps a handler so that `Admission` checks each request first and sees its response. Paths must be decodable and
 * canonical.
 */
export function withAdmission(handler: HttpHandler, parts: HttpAdmissionParts): HttpHandler {
  const { admission, rules, userOf } = parts;
  return (http) => {
    const route = routeRuleOf(rules, decodePath(http.path) ?? http.path);
    if (route.read === "v3") return handler(http);
    const commonName = certificateNameOf(http, parts.usesSpiffe);
    const client = { user: userOf(http), commonName, address: clientAddressOf(http.remoteAddress) };
    const method = `${http.method} ${route.path}`;
    const kind = kindOf(http, route);
    const request = { api: "http" as const, method, kind, client, isNested: false, message: undefined, http };
    const verdict = admission.admit(request);
    const finish = (response: HttpResponse, refusal?: Refusal) => {
      // Look up the user again: on the first request with a password, the user is known only after the handler has
      // verified it.
      if (request.client.user === "") request.client = { ...client, user: userOf(http) };
      const { body } = response;
      const responseBytes = isStream(body) ? (response.estimatedBytes ?? 0) : body.length;
      const { code, message } = refusal ?? { code: grpcCodes.ok, message: "" };
      const recorded = admission.finish(request, { code, message, responseBytes, http: response });
      if (kind === "watch") return countedAsWatch(response, { request, http, ...parts });
      // Never replace a streamed response with an error, because the stream would not be closed.
      if (recorded === undefined || isStream(body) || response.status >= 300) return response;
      return recorded.then((failure) => (failure === undefined ? response : refusalResponse(failure, route)));
    };
    const serve = (refusal: Refusal | undefined) => {
      if (refusal !== undefined) return finish(refusalResponse(refusal, route), refusal);
      const fail = (error: unknown): never => {
        void admission.finish(request, { code: grpcCodes.unknown, message: String(error), responseBytes: 0 });
        throw error;
      };
      let answer: ReturnType<HttpHandler>;
      try {
        answer = handler(http);
      } catch (error) {
        return fail(error);
      }
      return answer instanceof Promise ? answer.then(finish, fail) : finish(answer);
    };
    return verdict !== undefined && isDelay(verdict) ? waitFor(verdict, http).then(serve) : serve(verdict);
  };
}

/** Counts a long poll as an open watch until its response body ends or its client disconnects. */
function countedAsWatch(
  response: HttpResponse,
  { request, http, watches }: Pick<HttpAdmissionParts, "watches"> & { request: ClientRequest; http: HttpRequest },
): HttpResponse {
  const { body } = response;
  if (!isStream(body) || http.signal.aborted) return response;
  const { client } = request;
  const release = () => {
    http.signal.removeEventListener("abort", release);
    watches.set(request, { client, count: 0 });
  };
  watches.set(request, { client, count: 1 });
  http.signal.addEventListener("abort", release, { once: true });
  const pieces = body[Symbol.asyncIterator]();
  const releaseAtEnd = (piece: IteratorResult<Uint8Array>) => {
    if (piece.done === true) release();
    return piece;
  };
  const counted: AsyncIterator<Uint8Array> = {
    next: () => pieces.next().then(releaseAtEnd),
    return: async () => releaseAtEnd((await pieces.return?.()) ?? { done: true, value: undefined }),
  };
  return { ...response, body: { [Symbol.asyncIterator]: () => counted } };
}

function kindOf(http: HttpRequest, route: RouteRule): RequestKind {
  const isGet = isGetOrHead(http);
  if (route.path === "/v1/watch") return "watch";
  if (route.path === "/v2/migration/snapshot") return "read";
  if (keyRoutes.has(route.path)) return isGet ? kindOfGet(http) : "write";
  const rule = isGet ? route.read : route.write;
  if (rule === "public") return "health";
  return rule === "cluster" && (isGet || route.effect === "reads") ? "status" : "admin";
}

function kindOfGet(http: HttpRequest): RequestKind {
  if (http.query === "") return "read";
  const form = parseForm(http);
  const isSet = (name: string) => /^(1|t|true)$/i.test(form.values.get(name) ?? "");
  return isSet("wait") && !isSet("quorum") ? "watch" : "read";
}

/**
 * Returns the HTTP response for a refusal. On key routes it has v2 error code 300 (server failure), because v2 clients
 * require a code.
 */
function refusalResponse({ code, message, retryAfterMs }: Refusal, route: RouteRule): HttpResponse {
  const status = gatewayStatusOf(code as GrpcCode);
  const headers = retryAfterHeader(retryAfterMs);
  if (route.hasErrorCodes !== true) return messageResponse(status, message, headers);
  return jsonResponse(status, failureBody({ code: 300, cause: "", index: 0 }, message), headers);
}
