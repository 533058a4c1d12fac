/**
 * Builds HTTP responses in the formats of Go's HTTP library and of the APIs before v3: plain-text errors, JSON, and
 * errors with an `errorCode`.
 */
import { v2Errors } from "@etcd-ts/proto";
import { quote } from "../../lib/go-json.ts";
import type { HttpRequest, HttpResponse } from "../../ports/index.ts";
import type { V2Failure } from "../../state/v2/index.ts";

/** Returns an error as plain text, in the form of Go's HTTP library. */
export function plainError(status: number, text: string, headers: Readonly<Record<string, string>> = {}): HttpResponse {
  return {
    status,
    headers: { ...headers, "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" },
    body: `${text}\n`,
  };
}

/** Returns the 404 response for an unknown path. */
export function pageNotFound(): HttpResponse {
  return plainError(404, "404 page not found");
}

/** Returns a 405 response with an `Allow` header if `method` is not in `allowed`; otherwise undefined. */
export function refuseMethod(method: string, allowed: readonly string[]): HttpResponse | undefined {
  if (allowed.includes(method)) return undefined;
  return plainError(405, "Method Not Allowed", { Allow: allowed.join(",") });
}

/** Returns a response whose body is already encoded as JSON. */
export function jsonResponse(
  status: number,
  body: string,
  headers: Readonly<Record<string, string>> = {},
): HttpResponse {
  return { status, headers: { ...headers, "Content-Type": "application/json" }, body };
}

/** Returns a JSON response with a message, in the format of the members and auth APIs. */
export function messageResponse(
  status: number,
  message: string,
  headers: Readonly<Record<string, string>> = {},
): HttpResponse {
  return jsonResponse(status, `{"message":${quote(message)}}`, headers);
}

/** Returns the body of a v2 error with its error code. An empty cause is omitted. */
export function failureBody(
  { code, cause, index }: Pick<V2Failure, "code" | "cause" | "index">,
  message: string,
): string {
  const causeField = cause === "" ? "" : `,"cause":${quote(cause)}`;
  return `{"errorCode":${code},"message":${quote(message)}${causeField},"index":${index}}\n`;
}

/** Returns a v2 error response in the format of etcd 2.0 and later. */
export function failureResponse(failure: V2Failure, headers: Readonly<Record<string, string>>): HttpResponse {
  const { message, http } = v2Errors[failure.code];
  return jsonResponse(http, failureBody(failure, message), { ...headers, "X-Etcd-Index": String(failure.index) });
}

/** Returns the `Retry-After` header for a delay, rounded up to whole seconds; no header without a delay. */
export function retryAfterHeader(delayMs: number | undefined): Record<string, string> {
  return delayMs === undefined ? {} : { "Retry-After": String(Math.max(1, Math.ceil(delayMs / 1000))) };
}

/** Returns whether the request's method only reads: GET or HEAD. */
export function isGetOrHead({ method }: Pick<HttpRequest, "method">): boolean {
  return method === "GET" || method === "HEAD";
}

/** Returns whether a response's body arrives in pieces. */
export function isStream(body: HttpResponse["body"]): body is AsyncIterable<Uint8Array> {
  return typeof body !== "string" && !(body instanceof Uint8Array);
}
