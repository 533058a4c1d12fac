/** Brings the requests of the v2 and 0.x APIs and of the operational endpoints to `Admission`. The JSON gateway's pass the v3 gate. */
import { type GrpcCode, gatewayStatusOf, grpcCodes } from "@etcd-ts/proto";
import {
  type Admission,
  type ClientRequest,
  clientAddressOf,
  type Refusal,
  type RequestKind,
} from "../../member/index.ts";
import type { HttpHandler, HttpRequest, HttpResponse } from "../../ports/index.ts";
import {
  decodePath,
  failureBody,
  jsonAnswer,
  messageAnswer,
  parseForm,
  type RouteRule,
  retryAfterHeader,
  routeRuleOf,
} from "../http/index.ts";

/** The admission point, the routes, and the users whose credentials have been verified. */
export interface HttpAdmissionParts {
  readonly admission: Pick<Admission, "admit" | "finish">;
  readonly rules: readonly RouteRule[];
  /** Returns the user of a request if that needs no password hash to be computed, and otherwise "". */
  userOf(request: HttpRequest): string;
}

const keyRoutes: ReadonlySet<string> = new Set(["/v2/keys", "/v1/keys", "/mod/v2/lock", "/mod/v2/leader"]);

/** Returns a handler that runs the checks first and reports every response. Paths must arrive decodable and clean. */
export function withAdmission(handler: HttpHandler, { admission, rules, userOf }: HttpAdmissionParts): HttpHandler {
  return (http) => {
    const route = routeRuleOf(rules, decodePath(http.path) ?? http.path);
    if (route.read === "v3") return handler(http);
    const commonName = http.tls?.clientCommonName ?? "";
    const client = { user: userOf(http), commonName, address: clientAddressOf(http.remoteAddress) };
    const [method, kind] = [`${http.method} ${route.path}`, kindOf(http, route)];
    const request: ClientRequest = { api: "http", method, kind, client, isNested: false, message: undefined, http };
    const refusal = admission.admit(request);
    const finish = (response: HttpResponse) => {
      // The first request with a password is identified only now that the password has been verified.
      client.user ||= userOf(http);
      const { body } = response;
      const responseBytes = typeof body === "string" || body instanceof Uint8Array ? body.length : 0;
      const { code, message } = refusal ?? { code: grpcCodes.ok, message: "" };
      const recorded = admission.finish(request, { code, message, responseBytes, http: response });
      // A stream that was replaced would never be closed.
      const isWhole = typeof body === "string" || body instanceof Uint8Array;
      if (recorded === undefined || !isWhole || response.status >= 300) return response;
      return recorded.then((failure) => (failure === undefined ? response : refusalAnswer(failure, route)));
    };
    const answer = refusal === undefined ? handler(http) : refusalAnswer(refusal, route);
    if (!(answer instanceof Promise)) return finish(answer);
    return answer.then(finish, (error: unknown) => {
      void admission.finish(request, { code: grpcCodes.unknown, message: String(error), responseBytes: 0 });
      throw error;
    });
  };
}

function kindOf(http: HttpRequest, route: RouteRule): RequestKind {
  const isGet = http.method === "GET" || http.method === "HEAD";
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

/** Key routes respond with a numbered error, which v2 clients require; 300 is their code for a failure of the server. */
function refusalAnswer({ code, message, retryAfterMs }: Refusal, route: RouteRule): HttpResponse {
  const status = gatewayStatusOf(code as GrpcCode);
  const headers = retryAfterHeader(retryAfterMs);
  if (route.hasErrorCodes !== true) return messageAnswer(status, message, headers);
  return jsonAnswer(status, failureBody({ code: 300, cause: "", index: 0 }, message), headers);
}
