/** Uncacheable JSON responses, and errors in the gateway's format. */
import { encodeText } from "@etcd-ts/proto";
import type { HttpResponse } from "../../ports/index.ts";

const headers = {
  "Content-Type": "application/json",
  "Cache-Control": "no-store",
  "X-Content-Type-Options": "nosniff",
  "Cross-Origin-Resource-Policy": "same-origin",
} as const;

/** Returns a JSON response for a value, or for JSON that is already encoded. */
export function jsonResponse(value: object): HttpResponse {
  return { status: 200, headers, body: value instanceof Uint8Array ? value : JSON.stringify(value) };
}

/** Returns a streaming response with one line `{"result": …}` per value, as the gateway writes streams. */
export function jsonLines(values: AsyncIterable<object>): HttpResponse {
  const lines = async function* () {
    for await (const result of values) yield encodeText(`${JSON.stringify({ result })}\n`);
  };
  return { status: 200, headers, body: lines() };
}

/** Returns a JSON error response that contains a gRPC status code and a human-readable message. */
export function errorResponse(status: number, message: string, code: number): HttpResponse {
  return { status, headers, body: JSON.stringify({ error: message, message, code }) };
}
