/**
 * Describes requests of the v2 and 0.x APIs for the audit log. Query strings, bodies and the causes of errors are left
 * out, because they may contain the values of keys.
 */
import { decodeText, grpcCodes } from "@etcd-ts/proto";
import type { ClientRequest, RequestResult } from "../../member/index.ts";
import type { HttpRequest, HttpResponse } from "../../ports/index.ts";
import { unescapedBytes } from "../http/index.ts";
import type { AuditEvent, AuditKey } from "./audit-event.ts";
import { keyText } from "./key-text.ts";

/**
 * Maximum length of the response body prefix that is searched for the fields to log. In a response, those fields
 * precede any key's value.
 */
const bodyStartMax = 8_192;
const insufficientCredentials = "110";

/** Returns whether a request failed because its client is not authenticated or lacks a permission. */
export function isDeniedHttp({ http }: RequestResult): boolean {
  if (http === undefined || http.status < 400) return false;
  return http.status === 401 || errorCodeOf(http) === insufficientCredentials;
}

/** Returns the audit event of a v2 or 0.x request. */
export function describeHttp(
  request: ClientRequest & { readonly http: HttpRequest },
  result: RequestResult,
): AuditEvent {
  const { kind, method, http } = request;
  const event = outcomeOf(result);
  const path = pathText(http.path);
  if (kind !== "write" && kind !== "read" && kind !== "watch") return { ...event, args: { path } };

  const route = method.slice(method.indexOf(" ") + 1);
  const change: AuditKey["op"] = http.method === "DELETE" ? "delete" : "put";
  const op = kind === "write" ? change : kind === "read" ? "get" : "watch";
  const index = Number(result.http?.headers["X-Etcd-Index"]);
  const created = http.method === "POST" && route === "/v2/keys" ? createdNameOf(result.http) : undefined;
  const key = path.slice(route.length) || "/";
  event.keys = [{ op, key: created === undefined ? key : `${key.replace(/\/$/, "")}/${created}` }];
  return event.result === "ok" && Number.isInteger(index) ? { ...event, index } : event;
}

function outcomeOf(result: RequestResult): AuditEvent {
  const { http, code, message } = result;
  if (http === undefined) return { result: "error", error: "internal error" };
  const { status } = http;
  if (status < 400) return { result: status < 300 ? "ok" : "redirected", status };
  const errorCode = errorCodeOf(http);
  const error =
    code !== grpcCodes.ok ? message : errorCode === undefined ? `HTTP ${status}` : `error code ${errorCode}`;
  return { result: isDeniedHttp(result) ? "denied" : "error", error, status };
}

/**
 * Returns a URL path as text for the audit log. Percent escapes are decoded byte by byte, so the path need not be valid
 * UTF-8.
 */
function pathText(path: string): string {
  return keyText(unescapedBytes(path));
}

function errorCodeOf(response: HttpResponse): string | undefined {
  return /^\{"errorCode":(\d+)/.exec(startOf(response))?.[1];
}

/** Returns the name that the server chose for an in-order key. */
function createdNameOf(response: HttpResponse | undefined): string | undefined {
  return response && /^\{"action":"create",(?:"node":\{)?"key":"(?:[^"\\]|\\.)*\/(\d+)"/.exec(startOf(response))?.[1];
}

function startOf({ body }: HttpResponse): string {
  if (typeof body === "string") return body.slice(0, bodyStartMax);
  return body instanceof Uint8Array ? decodeText(body.subarray(0, bodyStartMax)) : "";
}
